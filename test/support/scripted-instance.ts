/**
 * A scripted server or sentinel on a virtual machine: it records the commands that it receives and sends the replies
 * that the test defines.
 */
import type { Connection, ConnectionHandler } from '../../src/base/platform/platform.js';
import type { VirtualProcess, VirtualWorld } from '../../src/base/platform/virtual/index.js';
import { Decoded, RequestDecoder } from '../../src/base/resp/request-decoder.js';
import { Request } from '../../src/base/resp/request.js';

/** A received command. */
export interface Received {
  readonly atMs: number;
  readonly connection: number;
  readonly args: readonly string[];
}

/** Returns the RESP reply to a command; null for no reply. */
export type Script = (args: readonly string[]) => string | null;

export function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

export class ScriptedInstance {
  readonly received: Received[] = [];
  readonly process: VirtualProcess;
  private readonly connections: Connection[] = [];

  constructor(
    private readonly world: VirtualWorld,
    readonly name: string,
    port: number,
    public script: Script,
  ) {
    this.process = world.createProcess(name);
    this.process.network.listen(
      { host: '0.0.0.0', port },
      {},
      (connection) => this.accept(connection),
      (error) => {
        if (error !== null) throw error;
      },
    );
  }

  get host(): string {
    return this.process.host.address;
  }

  /** The received commands with that name, in order. */
  commands(name: string): Received[] {
    return this.received.filter(({ args }) => args[0] === name);
  }

  /** Sends a message on every subscribed connection. */
  publish(channel: string, payload: string): void {
    const message = `*3\r\n${bulk('message')}${bulk(channel)}${bulk(payload)}`;
    for (const { connection } of this.commands('SUBSCRIBE')) {
      this.connections[connection].write(Buffer.from(message, 'latin1'));
    }
  }

  private accept(connection: Connection): void {
    const number = this.connections.push(connection) - 1;
    const decoder = new RequestDecoder();
    const request = new Request();
    const handler: ConnectionHandler = {
      onConnect: () => undefined,
      onDrain: () => undefined,
      onEnd: () => connection.end(),
      onClose: () => undefined,
      onData: (chunk) => {
        decoder.feed(chunk);
        while (decoder.next(request) === Decoded.Command) this.take(connection, number, request.texts());
        decoder.retain();
      },
    };
    connection.handler = handler;
  }

  private take(connection: Connection, number: number, args: readonly string[]): void {
    this.received.push({ atMs: this.world.nowMs, connection: number, args: [...args] });
    const reply = this.script(args);
    if (reply !== null) connection.write(Buffer.from(reply, 'latin1'));
  }
}

/** The replies of a healthy server to a sentinel. `info` returns the text of INFO. */
export function serverScript(info: () => string): Script {
  return ([name, second]) => {
    switch (name) {
      case 'PING':
        return '+PONG\r\n';
      case 'INFO':
        return bulk(info());
      case 'PUBLISH':
        return ':1\r\n';
      case 'SUBSCRIBE':
        return `*3\r\n${bulk('subscribe')}${bulk(second)}:1\r\n`;
      case 'EXEC':
        return '*4\r\n+OK\r\n+OK\r\n:0\r\n:0\r\n';
      default:
        return '+OK\r\n';
    }
  };
}

export function masterInfo(...replicas: readonly string[]): string {
  const lines = replicas.map((host, i) => `slave${i}:ip=${host},port=6379,state=online,offset=1,lag=0`);
  return [
    '# Replication',
    'run_id:' + 'a'.repeat(40),
    'role:master',
    ...lines,
    'master_repl_offset:1',
    '',
  ].join('\r\n');
}
