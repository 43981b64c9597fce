/**
 * Acts as a replica on a connection: drops the snapshot and prints every command of the replication stream as CSV.
 * Used for `--replica`, and for SYNC and PSYNC as commands.
 */
import type { Timers } from '../../base/platform/platform.js';
import type { Terminal } from '../../base/platform/terminal.js';
import { isWord, textFromBytes } from '../../base/resp/ascii.js';
import { ConnectionLost, type WireConnection } from '../../client/wire/wire-connection.js';
import { CliError } from './errors.js';
import { formatReply } from './reply-format.js';
import { SnapshotError, transferSnapshot } from '../../client/wire/snapshot-transfer.js';

/** After a snapshot over the socket, the master starts the stream only when the replica has acknowledged it. */
const ACKNOWLEDGE_EVERY_MS = 1000;

export interface ReplicationStreamPrinter {
  readonly terminal: Terminal;
  readonly timers: Timers;
}

/**
 * Prints the stream until the connection is lost.
 * @returns the reason for the loss
 * @throws CliError when the master refuses, or when the connection is lost during the snapshot
 */
export async function showStream(
  { terminal, timers }: ReplicationStreamPrinter,
  connection: WireConnection,
  command: readonly string[],
): Promise<string> {
  const print = (text: string): void => terminal.writeError(`${text}\n`);
  // redis-cli 7.0 prints the first text for SYNC, 7.2 the second one for PSYNC.
  let kind = isWord(command[0]!, 'sync') ? 'SYNC' : 'Full resync';
  let snapshot;
  try {
    const target = { write: (_: Buffer, done: (error: null) => void) => done(null) };
    snapshot = await transferSnapshot(connection, command, target, {
      onPsyncReply: (line) => {
        print(`PSYNC replied ${line}`);
        if (!line.startsWith('+CONTINUE')) return;
        kind = 'Partial resync';
        print(`${kind} with master...`);
      },
      onFrame: (frame) => {
        const what =
          frame.kind === 'mark'
            ? 'bytes of bulk transfer until EOF marker...'
            : `${frame.bytes} bytes of bulk transfer...`;
        print(`${kind} with master, discarding ${what}`);
      },
    });
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw new CliError(
      error.kind === 'refused'
        ? `SYNC with master failed: ${textFromBytes(error.message)}`
        : `Error reading RDB payload while ${kind}ing`,
    );
  }
  const hasMark = snapshot?.frame.kind === 'mark';
  const size = hasMark ? ` after ${snapshot!.sizeBytes} bytes` : '';
  print(`${kind} done${size}. Logging commands from master.`);
  const stopAcknowledging = hasMark ? acknowledge(timers, connection, print) : () => undefined;
  try {
    for (;;) {
      const streamed = await connection.readMessage();
      stopAcknowledging();
      terminal.write(formatReply(streamed, { mode: 'csv', elementDelimiter: '', replyDelimiter: '' }));
    }
  } catch (error) {
    if (error instanceof ConnectionLost) return error.message;
    throw error;
  } finally {
    stopAcknowledging();
  }
}

/**
 * Sends acknowledgements until the stream starts, because the master may not know yet that the snapshot is complete.
 * The master does not reply to them.
 */
function acknowledge(timers: Timers, connection: WireConnection, print: (text: string) => void): () => void {
  print('sending REPLCONF ACK 0');
  const send = (): void => connection.send(['REPLCONF', 'ACK', '0']);
  send();
  const timer = timers.every(ACKNOWLEDGE_EVERY_MS, send);
  return () => timer.cancel();
}
