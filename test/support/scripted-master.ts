/** A master on the virtual network that sends what a test wants. */
import type { Connection } from '../../src/base/platform/platform.js';
import { PORT, type ReplicationWorld } from './replication-world.js';

export const REPLID = 'abcdef0123456789abcdef0123456789abcdef01';

/** A peer that completes the handshake and then sends the bytes that a test gives it. */
export class ScriptedMaster {
  readonly host: string;
  connections = 0;
  received = '';
  current: Connection | null = null;

  constructor(
    world: ReplicationWorld,
    /** The reply to PSYNC, by the number of the connection. */
    private readonly psyncReply: (attempt: number) => Buffer | string,
    name = 'scripted',
  ) {
    const process = world.world.createProcess(name);
    this.host = process.host.address;
    process.network.listen(
      { host: '0.0.0.0', port: PORT },
      {},
      (connection) => this.serve(connection),
      () => undefined,
    );
  }

  private serve(connection: Connection): void {
    this.connections++;
    this.current = connection;
    let input = '';
    connection.handler = {
      onConnect: () => undefined,
      onDrain: () => undefined,
      onEnd: () => connection.destroy(),
      onClose: () => undefined,
      onData: (chunk) => {
        input += chunk.latin1Slice();
        this.received += chunk.latin1Slice();
        for (const [word, reply] of [
          ['PING', '+PONG\r\n'],
          ['listening-port', '+OK\r\n'],
          ['capa\r\n$3\r\neof', '+OK\r\n'],
          ['dataset', '-ERR Unrecognized REPLCONF option: dataset\r\n'],
          ['INFO', '-NOPERM this user has no permissions to run the command\r\n'],
          ['PSYNC', null],
        ] as const) {
          const at = input.indexOf(word);
          if (at === -1) continue;
          input = input.slice(at + word.length);
          const text = reply ?? this.psyncReply(this.connections);
          connection.write(typeof text === 'string' ? Buffer.from(text, 'latin1') : text);
        }
      },
    };
  }
}

export function fullResync(payload: Buffer, framing: 'length' | 'mark', offset = 100): Buffer {
  const mark = 'e'.repeat(40);
  const head = `+FULLRESYNC ${REPLID} ${offset}\r\n`;
  return framing === 'length'
    ? Buffer.concat([Buffer.from(`${head}\n$${payload.length}\r\n`), payload])
    : Buffer.concat([Buffer.from(`${head}$EOF:${mark}\r\n`), payload, Buffer.from(mark)]);
}
