/** A client that shows exactly what arrives on a connection: each reply, message and error in its order. */
import { connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { encodeRequest, parseReply, type TestReply } from './resp.js';

export const CLOSED = 'the connection is closed';

export class RawClient {
  readonly socket: Socket;
  private unparsed = Buffer.alloc(0);
  private readonly arrived: TestReply[] = [];
  private isClosed = false;
  private wake: () => void = () => undefined;

  /** The connection ends with the test. */
  constructor(port: number, host = '127.0.0.1') {
    this.socket = connect(port, host)
      .on('data', (chunk) => this.receive(chunk))
      .on('error', () => this.socket.destroy())
      .on('close', () => {
        this.isClosed = true;
        this.wake();
      });
    onTestFinished(() => void this.socket.destroy());
  }

  /** Sends commands, whose words are separated by spaces, in one write. */
  send(...commands: readonly (string | readonly string[])[]): void {
    const words = commands.map((command) => (typeof command === 'string' ? command.split(' ') : command));
    this.socket.write(Buffer.concat(words.map(encodeRequest)));
  }

  /** The next reply, or {@link CLOSED}. */
  async next(): Promise<TestReply> {
    while (this.arrived.length === 0 && !this.isClosed) await new Promise<void>((wake) => (this.wake = wake));
    return this.arrived.length === 0 ? CLOSED : this.arrived.shift()!;
  }

  async take(count: number): Promise<TestReply[]> {
    const replies: TestReply[] = [];
    while (replies.length < count) replies.push(await this.next());
    return replies;
  }

  call(command: string | readonly string[]): Promise<TestReply> {
    this.send(command);
    return this.next();
  }

  pipeline(...commands: readonly (string | readonly string[])[]): Promise<TestReply[]> {
    this.send(...commands);
    return this.take(commands.length);
  }

  private receive(chunk: Buffer): void {
    this.unparsed = Buffer.concat([this.unparsed, chunk]);
    let at = 0;
    for (
      let parsed = parseReply(this.unparsed, at);
      parsed !== null;
      parsed = parseReply(this.unparsed, at)
    ) {
      this.arrived.push(parsed.value);
      at = parsed.end;
    }
    this.unparsed = this.unparsed.subarray(at);
    this.wake();
  }
}
