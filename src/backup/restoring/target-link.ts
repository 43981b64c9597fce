/**
 * The connection to one master. Commands are collected in a buffer and sent without waiting for their replies. The first error
 * among these replies ends the link.
 */
import { SilenceLimit } from '../../client/wire/silence-limit.js';
import { formatAddress, type HostAndPort } from '../../client/address.js';
import type { ClientPlatform } from '../../client/connection.js';
import type { Credentials } from '../../client/credentials.js';
import type { Connection } from '../../platform/platform.js';
import { systemErrorText } from '../../platform/system-errors.js';
import { TlsError } from '../../platform/tls.js';
import { textFromBytes } from '../../resp/ascii.js';
import { CommandWriter } from '../../resp/command-writer.js';
import { ReplyReader, type WireReply } from '../../resp/reply-reader.js';
import { RestoreError } from './errors.js';

/** FUNCTION RESTORE and a large payload keep a master busy for some time. */
const SILENCE_LIMIT_MS = 60_000;
const CONNECT_LIMIT_MS = 5000;
/** These errors end when a failover, a start or the move of a slot is over. */
const PASSING_ERROR =
  /^(READONLY|MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING|MASTERDOWN|NOTLEADING|NOREPLICAS|UNCONFIRMED|UNBLOCKED)\b/;

interface Question {
  /** The number of commands before it. */
  readonly index: number;
  readonly resolve: (reply: WireReply) => void;
}

export class TargetLink {
  readonly name: string;
  /** The caller adds to {@link commandCount} for each command that it writes here. */
  readonly output = new CommandWriter(4 * 1024 * 1024);
  commandCount = 0;
  private readonly connection: Connection;
  private readonly reader = new ReplyReader();
  private readonly silence: SilenceLimit;
  private readonly connecting: SilenceLimit;
  private isConnected = false;
  private replyCount = 0;
  private question: Question | null = null;
  private failure: RestoreError | null = null;
  private wake: (() => void) | null = null;

  private constructor({ network, timers }: ClientPlatform, address: HostAndPort) {
    this.name = formatAddress(address);
    const onSilence = (): void => this.lose('it does not answer');
    this.silence = new SilenceLimit(timers, SILENCE_LIMIT_MS, onSilence);
    this.connecting = new SilenceLimit(timers, CONNECT_LIMIT_MS, onSilence);
    this.connecting.start();
    this.connection = network.connect(
      address,
      {},
      {
        onConnect: () => {
          this.connecting.stop();
          this.isConnected = true;
          this.wake?.();
        },
        onData: (chunk) => this.readReplies(chunk),
        onDrain: () => this.wake?.(),
        onEnd: () => this.lose('it has closed the connection'),
        onClose: (error) => {
          if (error === null) this.lose('it has closed the connection');
          else this.lose(error instanceof TlsError ? error.message : systemErrorText(error));
        },
      },
    );
  }

  /** @throws RestoreError */
  static async open(platform: ClientPlatform, address: HostAndPort, login: Credentials): Promise<TargetLink> {
    const link = new TargetLink(platform, address);
    await link.until(() => link.isConnected);
    const { username, password } = login;
    if (password === undefined) return link;
    const reply = await link.ask(['AUTH', ...(username === undefined ? [] : [username]), password]);
    // A server without a password refuses AUTH, and serves the client all the same.
    if (reply.type === 'error' && !reply.text.includes('without any password configured'))
      throw link.end(link.refusal(reply.text, 'the login'));
    return link;
  }

  /** Adds a command whose reply is only checked for an error. */
  send(words: readonly string[]): void {
    this.output.words(words);
    this.commandCount++;
  }

  /** Sends the collected commands, and resolves when more may be collected. @throws RestoreError */
  async flush(): Promise<void> {
    const { output, connection } = this;
    if (output.length > 0 && this.failure === null)
      connection.write(output.buffer.subarray(0, output.length));
    await this.until(() => connection.bufferedBytes === 0);
    output.clear();
  }

  /** Resolves to the reply, which may be an error. All earlier commands have succeeded then. @throws RestoreError */
  async ask(words: readonly string[]): Promise<WireReply> {
    const replies: WireReply[] = [];
    this.question = { index: this.commandCount, resolve: (reply) => replies.push(reply) };
    this.send(words);
    await this.flush();
    await this.until(() => replies.length > 0);
    return replies[0];
  }

  /** As {@link ask}, but an error reply rejects. */
  async call(...words: readonly string[]): Promise<WireReply> {
    const reply = await this.ask(words);
    if (reply.type === 'error') throw this.refusal(reply.text, words[0]);
    return reply;
  }

  /** The error for an error reply. */
  refusal(text: string, subject: string): RestoreError {
    const code = PASSING_ERROR.test(text) ? 'UNAVAILABLE' : 'REFUSED';
    return new RestoreError(code, `${this.name} refuses ${subject}: ${textFromBytes(text)}`);
  }

  close(): void {
    this.lose('the connection is closed');
  }

  private async until(condition: () => boolean): Promise<void> {
    while (this.failure === null && !condition()) {
      this.silence.start();
      await new Promise<void>((resolve) => (this.wake = resolve));
      this.silence.stop();
    }
    if (this.failure !== null) throw this.failure;
  }

  private readReplies(chunk: Buffer): void {
    const { reader } = this;
    reader.feed(chunk);
    for (let reply = reader.next(); reply !== null; reply = reader.next()) {
      if (this.replyCount++ === this.question?.index) this.question.resolve(reply);
      else if (reply.type === 'error') this.end(this.refusal(reply.text, 'a write'));
    }
    if (reader.problem !== null) this.end(new RestoreError('REFUSED', `${this.name}: ${reader.problem}`));
    this.wake?.();
  }

  private lose(reason: string): void {
    this.end(new RestoreError('UNAVAILABLE', `${this.name}: ${reason}`));
  }

  private end(failure: RestoreError): RestoreError {
    if (this.failure !== null) return this.failure;
    this.failure = failure;
    this.connecting.stop();
    this.connection.destroy();
    this.wake?.();
    return failure;
  }
}

/** The text of a string or the digits of an integer; empty for other replies. */
export function textOf(reply: WireReply | undefined): string {
  if (reply === undefined) return '';
  return 'text' in reply ? reply.text : 'digits' in reply ? reply.digits : '';
}

/** The elements of an array; none for other replies. */
export function itemsOf(reply: WireReply | undefined): readonly WireReply[] {
  return reply?.type === 'array' ? reply.items : [];
}
