/** Follows one connection of the user's program: pairs its commands with their replies, adds the markers, and removes their replies. */
import { argumentsOf, CommandScanner } from '../../../../proxy/framing/command-scanner.js';
import { isErrorReply, ReplyScanner, ReplyType } from '../../../../proxy/framing/reply-scanner.js';
import { toLowerAscii } from '../../../../base/resp/ascii.js';
import type { Tap } from '../../../topologies/fault-network.js';
import { hasChangedNothing, type CommandFact } from './command-facts.js';
import { Frames } from './frames.js';
import type { Traffic, Write } from './traffic.js';

/** The other end of a connection. */
export interface Endpoint {
  /** Null for a proxy in front of several shards. */
  readonly shard: number | null;
  /** `host:port` of the server that answers now. */
  server(): string;
}

type Pending =
  | { readonly kind: 'marker'; readonly write: Write }
  | {
      readonly kind: 'command';
      readonly args: readonly string[];
      readonly sentMs: number;
      readonly isRead: boolean;
      readonly write: Write | null;
    };

/** After these a command may have no reply or several. */
const ENDS_PAIRING = /^([ps]?(un)?subscribe|monitor|p?sync|client reply)( |$)/;
/** Enough to find the name, the first key and the options. */
const READ_ARGUMENTS = 16;
const NO_REPLY = { kind: 'failed', error: 'NO_REPLY' } as const;

export class ConnectionTap implements Tap {
  private readonly commands = new Frames(new CommandScanner());
  private readonly replies = new Frames(new ReplyScanner());
  private pending: Pending[] = [];
  /** The commands since MULTI; null outside a transaction. */
  private queued: CommandFact[] | null = null;
  private database = 0;
  private isPaired = true;
  private isClosed = false;

  constructor(
    private readonly traffic: Traffic,
    private readonly endpoint: Endpoint,
  ) {}

  fromClient(bytes: Buffer): Buffer {
    const { frames, invalid } = this.commands.feed(bytes);
    return Buffer.concat([...frames.flatMap((frame) => [frame, ...this.markerAfter(frame)]), invalid]);
  }

  toClient(bytes: Buffer): Buffer {
    if (this.isClosed) return bytes;
    const { frames, invalid } = this.replies.feed(bytes);
    return Buffer.concat([...frames.filter((frame) => this.takeReply(frame)), invalid]);
  }

  close(): void {
    this.failUnanswered(Infinity);
    this.pending = [];
    this.isClosed = true;
  }

  /** Counts the commands that were sent before this time and have no reply as failed. */
  failUnanswered(beforeMs: number): void {
    for (const each of this.pending) {
      if (each.kind === 'command' && each.sentMs < beforeMs && (each.isRead || each.write !== null))
        this.traffic.finish(each.write, each.sentMs, NO_REPLY);
    }
  }

  /** Takes note of a command. Returns its marker if it has one. */
  private markerAfter(frame: Buffer): Buffer[] {
    const { traffic } = this;
    const args = argumentsOf(frame, READ_ARGUMENTS);
    if (args.length === 0) return [];
    if (ENDS_PAIRING.test(toLowerAscii(args.slice(0, 2).join(' ')))) this.isPaired = false;
    const { kind, key } = this.operationOf(args);
    if (!this.isPaired) {
      if (kind === 'write') traffic.unobservedWrites++;
      return [];
    }
    const shard = this.endpoint.shard ?? (key === null ? null : traffic.source.shardOf(key));
    const write = kind === 'write' ? traffic.beginWrite(shard, this.database) : null;
    this.pending.push({
      kind: 'command',
      args,
      sentMs: traffic.source.nowMs(),
      isRead: kind === 'read',
      write,
    });
    if (write === null || shard === null) return [];
    this.pending.push({ kind: 'marker', write });
    const words = ['SETBIT', traffic.markerKeys[shard], String(write.number), '1'];
    return [
      Buffer.from(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`),
    ];
  }

  /** A transaction is one operation, at its EXEC. */
  private operationOf(args: readonly string[]): CommandFact {
    const name = toLowerAscii(args[0]);
    const fact = this.traffic.source.facts.of(args);
    const { queued } = this;
    if (name === 'select') this.database = Number(args[1]) || 0;
    else if (name === 'reset') this.database = 0;
    if (queued === null) {
      if (name === 'multi') this.queued = [];
      return fact;
    }
    if (name === 'exec' || name === 'discard' || name === 'reset') this.queued = null;
    else queued.push(fact);
    const main = queued.find(({ kind }) => kind === 'write') ?? queued.find(({ kind }) => kind === 'read');
    return (name === 'exec' ? main : undefined) ?? { kind: null, key: null };
  }

  /** @returns whether the program gets the reply */
  private takeReply(reply: Buffer): boolean {
    const { traffic, endpoint } = this;
    const type: ReplyType = reply[0];
    const pending = type === ReplyType.Push ? undefined : this.pending.shift();
    const error = isErrorReply(reply) ? codeOf(reply) : null;
    if (pending?.kind === 'marker') {
      pending.write.isMarked = error === null;
      return false;
    }
    if (error !== null) traffic.countError(error);
    if (pending === undefined) return true;
    const { args, sentMs, isRead, write } = pending;
    if (error === null) {
      const name = toLowerAscii(args[0]);
      if (name === 'flushall' || name === 'swapdb' || name === 'flushdb')
        traffic.forget(endpoint.shard, name === 'flushdb' ? (write?.database ?? null) : null);
      else if (write !== null) write.mayBeLost = !hasChangedNothing(args, reply);
    }
    if (isRead || write !== null) {
      const acknowledged = { kind: 'acknowledged', server: endpoint.server(), isStale: false } as const;
      traffic.finish(write, sentMs, error === null ? acknowledged : { kind: 'failed', error });
    }
    return true;
  }
}

/** The first word of an error. A script may return any text as one. */
function codeOf(reply: Buffer): string {
  return /^(?:-|!\d+\r\n)([A-Z_]+)\s/.exec(reply.latin1Slice(0, Math.min(reply.length, 64)))?.[1] ?? 'ERR';
}
