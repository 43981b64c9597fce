/** The pipeline of a restore to one master. The first error among the replies to its writes ends it. */
import type { Timer, Timers } from '../../../base/platform/platform.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { infoFields, type InfoFields } from '../../../client/info.js';
import type { WireConnection } from '../../../client/wire/wire-connection.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { CommandWriter, encodeCommand } from '../../../base/resp/command-writer.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { SECTIONS_REFUSED, type SourceConnections, type Args } from '../taking/source-connections.js';
import { RestoreError } from './errors.js';

/** These errors end when a failover, a start or a slot move is over. */
const TRANSIENT_ERROR =
  /^(READONLY|MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING|MASTERDOWN|NOTLEADING|NOREPLICAS|UNCONFIRMED|UNBLOCKED|RESTORING)\b/;

/** The interval of keep-alive PINGs, which is below one second, the shortest `timeout` of a server. */
export const HEARTBEAT_MS = 400;

export class TargetLink {
  /** The caller adds to {@link commandCount} for each command that it writes here. */
  readonly output = new CommandWriter(4 * 1024 * 1024);
  commandCount = 0;
  /** Sees the reply to each write, with the number of its command. An error for which it returns true does not end the link. */
  acceptsReply: ((reply: WireReply, number: number) => boolean) | null = null;
  private replyCount = 0;
  /** The replies to the commands from this number on are returned to the caller, and may be errors. */
  private firstQueryNumber = Infinity;
  private responses: WireReply[] = [];
  private failure: RestoreError | null = null;
  private heartbeat: Timer | null = null;
  private isPinging = false;
  private acceptsSections = true;
  private wake = (): void => undefined;

  private constructor(
    readonly name: string,
    private readonly connection: WireConnection,
  ) {
    connection.onDrain(() => this.wake());
    this.readReplies().catch(({ message }: Error) =>
      this.end(new RestoreError('UNAVAILABLE', `${name}: ${message}`)),
    );
  }

  /** @throws BackupError */
  static async open(servers: SourceConnections, address: HostAndPort): Promise<TargetLink> {
    return await servers.openDedicated(
      address,
      (connection) => new TargetLink(formatAddress(address), connection),
    );
  }

  /** Sends PING while the link is idle, so that the server's `timeout` does not close it. */
  keepAlive(timers: Timers): void {
    this.heartbeat ??= timers.every(HEARTBEAT_MS, () => {
      if (this.isPinging || this.failure !== null || this.replyCount !== this.commandCount) return;
      this.isPinging = true;
      this.connection.write(encodeCommand(['PING']));
    });
  }

  /** Adds a command whose reply is only checked for an error. */
  send(args: Args): void {
    this.output.words(args);
    this.commandCount++;
  }

  /** Sends the collected commands, and resolves when more may be collected. */
  async flush(): Promise<void> {
    const { output, connection } = this;
    if (output.length > 0) connection.write(output.buffer.subarray(0, output.length));
    await this.until(() => connection.unsentBytes === 0);
    output.clear();
  }

  /** Resolves to the replies, which may be errors. By then all earlier commands have succeeded. */
  async requestAll(commands: readonly Args[]): Promise<WireReply[]> {
    [this.firstQueryNumber, this.responses] = [this.commandCount, []];
    for (const args of commands) this.send(args);
    await this.flush();
    await this.until(() => this.replyCount === this.commandCount);
    this.firstQueryNumber = Infinity;
    return this.responses;
  }

  async request(args: Args): Promise<WireReply> {
    return (await this.requestAll([args]))[0];
  }

  /** Like {@link request}, but an error reply rejects. */
  async call(...args: Args): Promise<WireReply> {
    const reply = await this.request(args);
    if (reply.type === 'error') throw this.refusal(reply.text, args[0]);
    return reply;
  }

  /** A server that refuses the sections returns its default ones. */
  async info(...sections: Args): Promise<InfoFields> {
    if (this.acceptsSections) {
      const reply = await this.request(['INFO', ...sections]);
      if (reply.type !== 'error') return infoFields(textOf(reply));
      if (!SECTIONS_REFUSED.test(reply.text)) throw this.refusal(reply.text, 'INFO');
      this.acceptsSections = false;
    }
    return infoFields(textOf(await this.call('INFO')));
  }

  refusal(text: string, subject: string): RestoreError {
    const code = TRANSIENT_ERROR.test(text) ? 'UNAVAILABLE' : 'REFUSED';
    return new RestoreError(code, `${this.name} refuses ${subject}: ${textFromBytes(text)}`);
  }

  close(): void {
    this.end(new RestoreError('UNAVAILABLE', `${this.name}: the connection is closed`));
  }

  private async until(condition: () => boolean): Promise<void> {
    while (this.failure === null && !condition()) {
      this.connection.silence.start();
      await new Promise<void>((resolve) => (this.wake = resolve));
      this.connection.silence.stop();
    }
    if (this.failure !== null) throw this.failure;
  }

  private async readReplies(): Promise<void> {
    for (;;) {
      const reply = await this.connection.readMessage();
      if (this.isPinging) this.isPinging = false;
      else if (this.replyCount++ >= this.firstQueryNumber) this.responses.push(reply);
      else if (this.acceptsReply?.(reply, this.replyCount - 1) !== true && reply.type === 'error')
        return this.end(this.refusal(reply.text, 'a write'));
      if (this.replyCount === this.commandCount) this.wake();
    }
  }

  private end(failure: RestoreError): void {
    this.failure ??= failure;
    this.heartbeat?.cancel();
    this.connection.close();
    this.wake();
  }
}

/** The text of a string or an error, or the digits of an integer; empty for other replies. */
export function textOf(reply: WireReply | undefined): string {
  if (reply === undefined) return '';
  return 'text' in reply ? reply.text : 'digits' in reply ? reply.digits : '';
}

/** The elements of an array; none for other replies. */
export function itemsOf(reply: WireReply | undefined): readonly WireReply[] {
  return reply?.type === 'array' ? reply.items : [];
}
