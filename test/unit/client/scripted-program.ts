/** Programs on virtual machines with scripted replies. */
import type { HostAndPort } from '../../../src/client/address.js';
import type { Connection } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { Decoded, RequestDecoder } from '../../../src/base/resp/request-decoder.js';
import { Request } from '../../../src/base/resp/request.js';

export const SERVER_PORT = 6379;

/** The reply of a scripted program in RESP; null for no reply. */
export type Answer = (args: readonly string[], connection: Connection) => string | null;

export const UNKNOWN_COMMAND = '-ERR unknown command\r\n';

/** A program with scripted replies. */
export class ScriptedProgram {
  readonly connections = new Set<Connection>();
  /** The names of the received commands, in order. */
  readonly received: string[] = [];
  private readonly channels = new WeakMap<Connection, readonly string[]>();

  constructor(
    readonly process: VirtualProcess,
    readonly port: number,
    answer: Answer,
  ) {
    process.network.listen(
      { host: '0.0.0.0', port },
      {},
      (connection) => this.serve(connection, answer),
      (error) => {
        if (error !== null) throw error;
      },
    );
  }

  get address(): HostAndPort {
    return { host: this.process.host.address, port: this.port };
  }

  get subscribers(): Connection[] {
    return this.process.isAlive ? [...this.connections].filter((each) => this.channels.has(each)) : [];
  }

  /** Returns the reply to SUBSCRIBE. */
  subscribe(channels: readonly string[], connection: Connection): string {
    this.channels.set(connection, channels);
    return channels
      .map((channel, index) => `*3\r\n${bulk('subscribe')}${bulk(channel)}:${index + 1}\r\n`)
      .join('');
  }

  publish(channel: string, payload: string): void {
    for (const connection of this.subscribers) {
      if (!this.channels.get(connection)!.includes(channel)) continue;
      connection.write(Buffer.from(bulks('message', channel, payload), 'latin1'));
    }
  }

  /** The reply to PING. */
  pong(connection: Connection): string {
    return this.channels.has(connection) ? bulks('pong', '') : '+PONG\r\n';
  }

  private serve(connection: Connection, answer: Answer): void {
    const decoder = new RequestDecoder();
    const request = new Request();
    this.connections.add(connection);
    connection.handler = {
      onConnect: () => undefined,
      onData: (chunk) => {
        decoder.feed(chunk);
        for (;;) {
          const decoded = decoder.next(request);
          if (decoded === Decoded.Empty) continue;
          if (decoded !== Decoded.Command) break;
          this.received.push(request.texts().join(' '));
          const reply = answer(request.texts(), connection);
          if (reply !== null) connection.write(Buffer.from(reply, 'latin1'));
        }
        decoder.retain();
      },
      onDrain: () => undefined,
      onEnd: () => connection.end(),
      onClose: () => this.connections.delete(connection),
    };
  }
}

/** A data server with a role, an optional password and further scripted replies. */
export class ScriptedServer {
  role: 'master' | 'slave' = 'master';
  password: string | null = null;
  readonly program: ScriptedProgram;
  private readonly authenticated = new WeakSet<Connection>();

  constructor(
    readonly process: VirtualProcess,
    private readonly answerMore: Answer = () => UNKNOWN_COMMAND,
  ) {
    this.program = new ScriptedProgram(process, SERVER_PORT, (args, connection) =>
      this.answer(args, connection),
    );
  }

  get address(): HostAndPort {
    return this.program.address;
  }

  /** The number of connected clients. */
  get clientCount(): number {
    return this.program.connections.size;
  }

  private answer(args: readonly string[], connection: Connection): string | null {
    const [command] = args;
    if (command === 'AUTH') {
      if (args.at(-1) !== this.password) return '-WRONGPASS invalid username-password pair\r\n';
      this.authenticated.add(connection);
      return '+OK\r\n';
    }
    if (this.password !== null && !this.authenticated.has(connection))
      return '-NOAUTH Authentication required.\r\n';
    if (command === 'PING') return this.program.pong(connection);
    if (command === 'ROLE') return this.role === 'master' ? bulks('master', '0') : bulks('slave', 'x', '1');
    return this.answerMore(args, connection);
  }
}

export function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

export function bulks(...texts: string[]): string {
  return `*${texts.length}\r\n${texts.map(bulk).join('')}`;
}
