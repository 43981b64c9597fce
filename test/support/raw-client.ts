/** A client that shows exactly what arrives on a connection: each reply, message and error in its order. */
import { connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { encodeRequest, parseReply, type TestReply } from './resp.js';

export const CLOSED = 'the connection is closed';

type Word = string | number;
/** The arguments of a command, or a text in which spaces separate them. */
type Command = string | readonly Word[];

export class RawClient {
  readonly socket: Socket;
  private unparsed = Buffer.alloc(0);
  private wake: () => void = () => undefined;

  /** @param to a port, to which a connection is open until the test ends; or a socket, which the caller closes */
  constructor(to: number | Socket, host = '127.0.0.1') {
    this.socket = (typeof to === 'number' ? connect(to, host) : to)
      .setNoDelay(true)
      .on('data', (chunk: Buffer) => {
        this.unparsed = Buffer.concat([this.unparsed, chunk]);
        this.wake();
      })
      .on('error', () => this.close())
      .on('close', () => this.wake());
    if (typeof to === 'number') onTestFinished(() => this.close());
  }

  /** Sends commands in one write. */
  send(...commands: readonly Command[]): void {
    const args = commands.map((command) => (typeof command === 'string' ? command.split(' ') : command));
    this.socket.write(Buffer.concat(args.map(encodeRequest)));
  }

  /** The next reply, or {@link CLOSED}. */
  async next(): Promise<TestReply> {
    return (await this.read()).value;
  }

  async take(count: number): Promise<TestReply[]> {
    const replies: TestReply[] = [];
    while (replies.length < count) replies.push(await this.next());
    return replies;
  }

  /** Runs one command, which is given as one value or argument by argument. */
  call(...args: readonly Word[] | readonly [Command]): Promise<TestReply> {
    this.send(args.length === 1 && typeof args[0] !== 'number' ? args[0] : args.flat());
    return this.next();
  }

  pipeline(...commands: readonly Command[]): Promise<TestReply[]> {
    this.send(...commands);
    return this.take(commands.length);
  }

  /** Like {@link pipeline}, but returns the bytes of each reply. Rejects if the connection is closed. */
  async bytesOf(commands: readonly Command[]): Promise<Buffer[]> {
    this.send(...commands);
    const replies: Buffer[] = [];
    while (replies.length < commands.length) {
      const { bytes } = await this.read();
      if (bytes === null) throw new Error(CLOSED);
      replies.push(bytes);
    }
    return replies;
  }

  close(): void {
    this.socket.destroy();
  }

  private async read(): Promise<{ value: TestReply; bytes: Buffer | null }> {
    for (;;) {
      const reply = parseReply(this.unparsed);
      if (reply !== null) {
        const bytes = this.unparsed.subarray(0, reply.end);
        this.unparsed = this.unparsed.subarray(reply.end);
        return { value: reply.value, bytes };
      }
      if (this.socket.destroyed) return { value: CLOSED, bytes: null };
      await new Promise<void>((wake) => (this.wake = wake));
    }
  }
}
