/** Receives a snapshot from a server, no faster than it is stored. */
import { transferSnapshot } from '../../../client/wire/snapshot-transfer.js';
import type { Timer } from '../../../base/platform/platform.js';
import { BackupError } from '../errors.js';
import type { Position } from '../format/types.js';
import { openFollowerLink } from './backup-replication-link.js';
import type { ServerState } from './server-state.js';
import { sourceError, type SourceConnections } from './source-connections.js';

/** The timeout for a stalled storage. It is limited because a replica may share the snapshot, and a stock server holds a fork for it. */
const STALL_LIMIT_MS = 120_000;

export interface Download {
  readonly position: Position;
  readonly bytes: AsyncIterable<Buffer>;
  /** The caller must always close the download. */
  close(): void;
}

/**
 * Resolves when the server has begun the snapshot.
 * @throws BackupError
 */
export async function beginDownload(
  servers: SourceConnections,
  server: ServerState,
  signal: AbortSignal,
): Promise<Download> {
  const { connection } = await openFollowerLink(servers, server, 'snapshot');
  let waiting: { bytes: Buffer; done: (error: null) => void }[] = [];
  let position: Position | null = null;
  let end: BackupError | 'complete' | null = null;
  let stall: Timer | null = null;
  let wake = (): void => undefined;
  const changed = (): Promise<void> => new Promise((resolve) => (wake = resolve));
  const finish = (outcome: BackupError | 'complete'): void => {
    end ??= outcome;
    stall?.cancel();
    signal.removeEventListener('abort', close);
    connection.close();
    wake();
  };
  const close = (): void => finish(sourceError(server.address, 'the backup was interrupted'));
  signal.addEventListener('abort', close);
  if (signal.aborted) close();

  const write = (bytes: Buffer, done: (error: null) => void): void => {
    waiting.push({ bytes, done });
    wake();
  };
  const onPsyncReply = (line: string): void => {
    const [, replid, offset] = /^\+FULLRESYNC (\w+) (\d{1,16})$/.exec(line) ?? [];
    if (replid === undefined) return finish(sourceError(server.address, `it answers PSYNC with ${line}`));
    position = { replid, offset: Number(offset) };
    wake();
  };
  transferSnapshot(
    connection,
    ['PSYNC', '?', '-1'],
    { write },
    { onPsyncReply, onFrame: () => undefined },
  ).then(
    () => finish('complete'),
    (error: Error) => finish(sourceError(server.address, `the snapshot failed: ${error.message}`)),
  );

  async function* bytes(): AsyncIterable<Buffer> {
    while (end !== 'complete') {
      if (end !== null) throw end;
      if (waiting.length === 0) {
        await changed();
        continue;
      }
      const received = waiting;
      waiting = [];
      stall = servers.platform.timers.after(STALL_LIMIT_MS, () =>
        finish(new BackupError('PLACE', `The storage accepted no data for ${STALL_LIMIT_MS / 1000} s.`)),
      );
      yield received.length === 1 ? received[0].bytes : Buffer.concat(received.map((chunk) => chunk.bytes));
      stall.cancel();
      for (const { done } of received) done(null);
    }
  }

  while (position === null && end === null) await changed();
  if (position !== null) return { position, bytes: bytes(), close };
  throw end === 'complete'
    ? sourceError(server.address, 'it reports no replication offset for its snapshot')
    : end;
}
