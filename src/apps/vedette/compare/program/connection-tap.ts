/**
 * Follows one connection of the user's program: pairs its commands with their replies, adds the markers, and removes their replies.
 *
 * The reply to a write is held back until that of its marker has arrived. If the server dies between the two, the program has no
 * acknowledgement, so each acknowledged write has a marker that can be checked.
 */
import { argumentsOf, CommandScanner } from '../../../../proxy/framing/command-scanner.js';
import { isErrorReply, ReplyScanner, ReplyType } from '../../../../proxy/framing/reply-scanner.js';
import { toLowerAscii, toUpperAscii } from '../../../../base/resp/ascii.js';
import { encodeCommand } from '../../../../base/resp/command-writer.js';
import type { Tap } from '../../../topologies/fault-network.js';
import { activitiesOf, NO_REPLY, type Link, type Outcome, type PendingCommand } from '../trial/operations.js';
import {
  hasChangedNothing,
  isIdempotent,
  nameOf,
  prefixOf,
  type CommandFact,
  type CommandMetadata,
} from './command-metadata.js';
import { RespSplitter } from './resp-splitter.js';
import type { RecordedTraffic, Write } from './recorded-traffic.js';

/** The other end of a connection. */
export interface Endpoint extends Pick<Link, 'server' | 'member'> {
  /** Null for a proxy in front of several shards. */
  readonly shard: number | null;
}

/** A command, or a whole transaction. */
interface Request extends CommandFact {
  readonly command: string;
  /** The bytes by which a retry of this request is recognized; empty if running it twice is harmless. */
  readonly unrepeatable: readonly Buffer[];
}

interface Pending {
  readonly args: readonly string[];
  readonly request: Request;
  readonly shard: number | null;
  readonly sentMs: number;
  readonly write: Write | null;
  /** In RESP3 the reply to a subscription is a push. */
  readonly isSubscription: boolean;
  /** Only for the tap's own reading of the count of changes: the list that gets the reply instead of the program. */
  readonly counts?: number[];
}

const SUBSCRIPTION = /^[ps]?(un)?subscribe( |$)/;
const CONFIRMATION = /^[>*]3\r\n\$\d+\r\n([ps]?)(un)?subscribe\r\n(?:\$\d+\r\n(.*))?/;
const NO_WORK: Request = { command: '', unrepeatable: [], kind: null, key: null };
const READ_CHANGE_COUNT = encodeCommand(['INFO', 'persistence']);
const CHANGE_COUNT = /^rdb_changes_since_last_save:(\d+)/m;
/** After these commands, a request may have no reply or several. The same holds after a subscription in RESP2. */
const ENDS_PAIRING = /^(monitor|p?sync|client reply)( |$)/;
const LOOK_UP = /^(sentinel (get-\w+-addr-by-name|masters?|primary|primaries)|cluster (slots|shards|nodes))$/;
const ANNOUNCES_ADDRESSES = ['CLUSTER', 'INFO', 'ROLE'];
/** These errors are part of the protocol: the client retries the command. */
const REDIRECTIONS = ['MOVED', 'ASK', 'NOSCRIPT'];
/** The number of arguments to parse, which is enough to find the name, the first key and the options. */
const READ_ARGUMENTS = 16;
const READ_REPLY_BYTES = 64;

export class ConnectionTap implements Tap {
  private readonly commands = new RespSplitter(new CommandScanner());
  private readonly replies = new RespSplitter(new ReplyScanner());
  private readonly pending: Pending[] = [];
  /** The reply to the first pending write, and the pushes behind it. */
  private held: Buffer[] = [];
  /** The commands since MULTI; null outside a transaction. */
  private queued: Request[] | null = null;
  private readonly subscriptions = new Map<string, PendingCommand>();
  private database = 0;
  private library = { name: '', version: '' };
  private hasPushes = false;
  private isPaired = true;
  private hasWorked = false;
  private closedMs: number | null = null;
  private readonly id: number;
  private readonly openedMs: number;

  constructor(
    private readonly traffic: RecordedTraffic,
    private readonly facts: CommandMetadata,
    private readonly endpoint: Endpoint,
  ) {
    this.id = traffic.connectionCount++;
    this.openedMs = traffic.source.nowMs();
  }

  fromClient(bytes: Buffer): Buffer {
    const { frames, invalid } = this.commands.feed(bytes);
    return Buffer.concat([...frames.flatMap((frame) => this.handleCommand(frame)), invalid]);
  }

  toClient(bytes: Buffer): Buffer {
    const { frames, invalid } = this.replies.feed(bytes);
    return Buffer.concat([...frames.flatMap((frame) => this.handleReply(this.translated(frame))), invalid]);
  }

  close(): void {
    this.failPending(Infinity);
    this.closedMs ??= this.traffic.source.nowMs();
  }

  get awaitsReplies(): boolean {
    return this.pending.some(({ counts }) => counts !== undefined);
  }

  get link(): Link {
    const { id, openedMs, closedMs, hasWorked } = this;
    const pending = [...this.subscriptions.values()];
    for (const { request, shard, sentMs } of closedMs === null ? this.pending : []) {
      const { kind, command, key, isBlocking = false } = request;
      if (kind !== null) pending.push({ kind, command, keyPrefix: prefixOf(key), isBlocking, shard, sentMs });
    }
    return { ...this.endpoint, id, openedMs, closedMs, hasWorked, pending };
  }

  /** Counts the commands that were sent before this time and have no reply as failed. */
  failPending(beforeMs: number): void {
    if (this.closedMs !== null) return;
    const outcome = { kind: 'failed', error: NO_REPLY, server: this.endpoint.server } as const;
    for (const each of this.pending.filter(({ sentMs }) => sentMs < beforeMs)) {
      if (each.write?.digest) this.traffic.unanswered.add(each.write.digest);
      this.finish(each, outcome);
    }
  }

  /** Records a command. Returns it with the commands that the tap adds. */
  private handleCommand(frame: Buffer): Buffer[] {
    const { traffic, database } = this;
    const { source } = traffic;
    const args = argumentsOf(frame, READ_ARGUMENTS);
    if (args.length === 0) return [frame];
    const start = toLowerAscii(args.slice(0, 2).join(' ').slice(0, READ_REPLY_BYTES));
    const isSubscription = SUBSCRIPTION.test(start);
    if (ENDS_PAIRING.test(start) || (isSubscription && !this.hasPushes)) this.isPaired = false;
    if (LOOK_UP.test(start)) traffic.lookUps.push({ server: this.endpoint.server, atMs: source.nowMs() });
    else if (start === 'client setinfo') this.recordLibrary(args);
    else if (/^hello [23]$/.test(start)) this.hasPushes = start.endsWith('3');
    const request = this.requestOf(args, frame);
    const { kind, key, command, unrepeatable } = request;
    this.hasWorked ||= kind !== null;
    if (!this.isPaired) {
      if (kind === 'write') traffic.unpairedWrites++;
      return [frame];
    }
    const shard = this.endpoint.shard ?? (key === null ? null : source.shardOf(key));
    const digest = unrepeatable.length === 0 ? null : source.digestOf(Buffer.concat(unrepeatable));
    const activity = activitiesOf({ command, keyPrefix: prefixOf(key) }).at(-1)!;
    const write = kind === 'write' ? traffic.beginWrite({ shard, database, activity, digest }) : null;
    const pending = { args, request, shard, sentMs: source.nowMs(), write, isSubscription };
    this.pending.push(pending);
    if (write === null || shard === null) return [frame];
    const marker = encodeCommand(['SETBIT', traffic.markerKeys[shard], String(write.number), '1']);
    // A reading before EXEC would join the transaction, and a proxy of several shards may ask another server.
    const canCount = start !== 'exec' && this.endpoint.shard !== null && request.isBlocking !== true;
    if (!canCount || !traffic.unanswered.has(digest)) return [frame, marker];
    const reading = { ...pending, request: NO_WORK, write: null, counts: write.changeCounts };
    this.pending.splice(-1, 1, reading, pending, reading);
    return [READ_CHANGE_COUNT, frame, marker, READ_CHANGE_COUNT];
  }

  /** Returns whether the reply confirms the start or the end of a subscription. */
  private recordSubscription(reply: Buffer): boolean {
    if (!CONFIRMATION.test(startOf(reply))) return false;
    const [, family, isEnd, channel = ''] = CONFIRMATION.exec(reply.latin1Slice())!;
    const { server, shard } = this.endpoint;
    const [command, sentMs] = [`${toUpperAscii(family)}SUBSCRIBE`, this.traffic.source.nowMs()];
    const work = { kind: 'subscribe', command, keyPrefix: prefixOf(channel), shard } as const;
    if (isEnd) this.subscriptions.delete(`${family} ${channel}`);
    else if (server !== 'sentinel' && this.closedMs === null) {
      this.hasWorked = true;
      this.subscriptions.set(`${family} ${channel}`, { ...work, sentMs, isBlocking: true });
      const outcome = { kind: 'acknowledged', server, isStale: false } as const;
      this.traffic.finish({ ...work, number: 0, connection: this.id, dueMs: sentMs, outcome });
    }
    return true;
  }

  private recordLibrary([, , field = '', value = '']: readonly string[]): void {
    const text = value.slice(0, READ_REPLY_BYTES);
    this.library = { ...this.library, [toLowerAscii(field) === 'lib-name' ? 'name' : 'version']: text };
    const { name, version } = this.library;
    const { libraries } = this.traffic;
    if (name !== '' && (version !== '' || !libraries.has(name))) libraries.set(name, this.library);
  }

  /** A transaction counts as one operation, which is recorded at its EXEC. */
  private requestOf(args: readonly string[], frame: Buffer): Request {
    const { queued } = this;
    const name = toLowerAscii(args[0]);
    const fact = this.facts.of(args);
    const command = nameOf(args, (script) => this.traffic.source.digestOf(script));
    // A client may repeat an EVALSHA as an EVAL.
    const bytes = /^eval(sha)?$/.test(name)
      ? Buffer.from([command, ...argumentsOf(frame).slice(2)].join('\0'), 'latin1')
      : frame;
    const unrepeatable = fact.kind === 'write' && !isIdempotent(args) ? [bytes] : [];
    const request = { command, unrepeatable, ...fact };
    if (name === 'select') this.database = Number(args[1]) || 0;
    else if (name === 'reset') this.database = 0;
    if (queued === null) {
      if (name === 'multi') this.queued = [];
      return request;
    }
    if (name === 'exec' || name === 'discard' || name === 'reset') this.queued = null;
    else queued.push(request);
    const main = queued.find(({ kind }) => kind === 'write') ?? queued.find(({ kind }) => kind !== null);
    if (name !== 'exec' || main === undefined) return { ...NO_WORK, command };
    return { ...main, unrepeatable: queued.flatMap(({ unrepeatable }) => unrepeatable) };
  }

  /** Values are left alone, even if they contain the address of a member. */
  private translated(reply: Buffer): Buffer {
    const { source } = this.traffic;
    const hasAddresses =
      this.endpoint.server === 'sentinel' ||
      isErrorReply(reply) ||
      ANNOUNCES_ADDRESSES.includes(this.pending[0]?.request.command);
    return source.translate && hasAddresses
      ? Buffer.from(source.translate(reply.latin1Slice()), 'latin1')
      : reply;
  }

  /** @returns the replies that the program gets now */
  private handleReply(reply: Buffer): Buffer[] {
    const [first] = this.pending;
    const type: ReplyType = reply[0];
    if (type === ReplyType.Push) {
      if (this.recordSubscription(reply) && first?.isSubscription === true) this.pending.shift();
      if (this.held.length === 0) return [reply];
      this.held.push(reply);
      return [];
    }
    if (first === undefined) this.recordSubscription(reply);
    if (first?.counts !== undefined) {
      this.pending.shift();
      first.counts.push(Number(CHANGE_COUNT.exec(reply.latin1Slice())?.[1]));
      return [];
    }
    if (first?.write && first.shard !== null) {
      if (this.held.length === 0) {
        this.held.push(reply);
        return [];
      }
      first.write.isMarked = !isErrorReply(reply);
    }
    const passed = this.held.length === 0 ? [reply] : this.held.splice(0);
    this.recordReply(this.pending.shift(), passed[0]);
    return passed;
  }

  private recordReply(pending: Pending | undefined, reply: Buffer): void {
    // The program does not get a reply that comes after the close.
    if (this.closedMs !== null) return;
    const { traffic } = this;
    const { server, shard } = this.endpoint;
    const error = isErrorReply(reply) ? codeOf(reply) : null;
    // Errors from sentinels are not counted, because a client tries commands that a server may not know, and sentinels refuse most of them.
    if (error !== null && server !== 'sentinel') traffic.countError(error);
    if (pending === undefined) return;
    const { args, write } = pending;
    const name = toLowerAscii(args[0]);
    if (write !== null) write.reply = error === null ? 'success' : 'error';
    if (error !== null) {
      if (name === 'hello') this.hasPushes = false;
      const kind = REDIRECTIONS.includes(error) ? 'redirected' : 'failed';
      return this.finish(pending, { kind, error, server });
    }
    if (write?.digest) traffic.unanswered.delete(write.digest);
    if (name === 'flushall' || name === 'swapdb' || name === 'flushdb')
      traffic.forget(shard, name === 'flushdb' ? (write?.database ?? null) : null);
    else if (write !== null) write.mayBeLost = !hasChangedNothing(args, reply);
    this.finish(pending, { kind: 'acknowledged', server, isStale: false });
  }

  private finish({ request: { kind, command, key }, write, shard, sentMs }: Pending, outcome: Outcome): void {
    if (kind === null) return;
    const work = { kind, command, keyPrefix: prefixOf(key), shard };
    this.traffic.finish({ ...work, number: write?.number ?? 0, connection: this.id, dueMs: sentMs, outcome });
  }
}

function startOf(reply: Buffer): string {
  return reply.latin1Slice(0, Math.min(reply.length, READ_REPLY_BYTES));
}

/** The first word of an error. A script may return any text as one. */
function codeOf(reply: Buffer): string {
  return /^(?:-|!\d+\r\n)([A-Z_]+)\s/.exec(startOf(reply))?.[1] ?? 'ERR';
}
