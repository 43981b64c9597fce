/**
 * Reads values from one server without hurting it. Unsent replies count against its `maxmemory`, so those in flight are bounded by
 * its free memory, and a value above that bound is read in pieces. Estimates choose the sizes, but a server that might evict is only
 * asked for a value or a piece that is known to fit.
 */
import type { Platform } from '../../../base/platform/platform.js';
import { quoteBytes } from '../../../base/resp/ascii.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { infoFields } from '../../../client/info.js';
import { itemsOf, textOf, type TargetLink } from '../../backup/restoring/target-link.js';
import type { Args } from '../../backup/taking/source-connections.js';
import { formatBytes } from '../../../base/text/format.js';
import { countedBytes } from '../checking/target-memory-capacity.js';
import { DENIAL } from '../checking/denied-command-probes.js';
import { refuse } from '../errors.js';
import { boundedCommand, isScriptDenied, withheldBytes } from './reply-size-limit.js';
import { EvictionGuard } from './eviction-guard.js';
import { isOldRedis } from './legacy-redis-versions.js';
import { isPieceType, LENGTH_COMMANDS, readPieces } from './chunked-value-reader.js';

export const MAX_REPLY_BYTES = 4 * 1024 * 1024;
/** The smallest reply budget. A server has a buffer of this size for each client anyway. */
const MIN_REPLY_BYTES = 16 * 1024;
/** The share of the server's free memory that replies may use. Its own clients need the rest. */
const SHARE_OF_FREE_MEMORY = 0.25;
/** An element up to this size is read even from a full server, like those that its own clients read. */
const SMALL_ELEMENT_BYTES = 64 * 1024;
/** Only DUMP has all details of a stream, so a stream is read in pieces only if it has to be. */
const MAX_STREAM_DUMP_BYTES = 256 * 1024 * 1024;
const SIZE_SAMPLES = 10_000;
/** MEMORY USAGE counts the compressed size of a list, and LZF shrinks nothing by more than this. */
const MAX_COMPRESSION_RATIO = 100;
/** The assumed size of an element at a server that refuses MEMORY USAGE. */
const ASSUMED_ELEMENT_BYTES = 1024;

interface Expiry {
  /** Unix time in milliseconds, as digits; `-1` for none. */
  readonly expiresAt: string;
  /** The server has reported only the remaining time, so `expiresAt` is slightly late. */
  readonly isExpiryInexact?: boolean;
}

/** The value is a DUMP payload, or the commands that rebuild it. */
export type DumpedKey = Expiry &
  ({ readonly payload: string } | { readonly type: string; readonly commands: readonly string[][] });

export function bytesOf(dump: DumpedKey): number {
  if ('payload' in dump) return dump.payload.length;
  return dump.commands.reduce(
    (sum, args) => args.slice(2).reduce((bytes, arg) => bytes + arg.length, sum),
    0,
  );
}

export function restoreCommands(key: string, dump: DumpedKey): Args[] {
  const { expiresAt } = dump;
  if ('payload' in dump)
    return [['RESTORE', key, expiresAt === '-1' ? '0' : expiresAt, dump.payload, 'REPLACE', 'ABSTTL']];
  return [['UNLINK', key], ...dump.commands, ...(expiresAt === '-1' ? [] : [['PEXPIREAT', key, expiresAt]])];
}

/** The largest reply that a server with this much free memory can give without evicting keys. */
export function maxUnsplitReplyBytes(freeBytes: number): number {
  return Math.max(SMALL_ELEMENT_BYTES, Math.floor(freeBytes * SHARE_OF_FREE_MEMORY));
}

export class ValueReader {
  isOldRedis = false;
  private hasDump = true;
  private expiryCommand: 'PEXPIRETIME' | 'PTTL' = 'PEXPIRETIME';
  private freeBytes = Infinity;
  private usedBytes = 0;
  private evicts = false;
  private compressesLists = false;
  /** The server disconnects a client with more unsent replies. */
  private clientLimitBytes = Infinity;

  private readonly evictions: EvictionGuard;

  constructor(
    readonly link: TargetLink,
    private readonly clock: Platform['clock'],
    allowsEviction: boolean,
  ) {
    this.evictions = new EvictionGuard(link.name, allowsEviction);
  }

  /** The bound for the replies in flight. */
  get budgetBytes(): number {
    return Math.max(MIN_REPLY_BYTES, Math.min(MAX_REPLY_BYTES, this.roomBytes));
  }

  private get roomBytes(): number {
    return Math.floor(Math.min(this.freeBytes, this.clientLimitBytes) * SHARE_OF_FREE_MEMORY);
  }

  /** The bound for a reply that cannot be split, on a server that evicts. */
  private get maxUnsplitBytes(): number {
    return maxUnsplitReplyBytes(this.freeBytes);
  }

  /** Whether some value may be too large for a server that evicts. */
  private get isAtRisk(): boolean {
    return (
      this.evicts &&
      this.usedBytes * (this.compressesLists ? MAX_COMPRESSION_RATIO : 1) > this.maxUnsplitBytes
    );
  }

  async open(): Promise<void> {
    // Use CLIENT NO-TOUCH, because reading every key would disturb the eviction order. Redis 7.0 lacks it; managed services lack CONFIG.
    const [, server, ...configs] = await this.link.requestAll([
      ['CLIENT', 'NO-TOUCH', 'ON'],
      ['INFO', 'server'],
      ['CONFIG', 'GET', 'client-output-buffer-limit'],
      ['CONFIG', 'GET', 'maxmemory-clients'],
    ]);
    this.isOldRedis = isOldRedis(infoFields(textOf(server)));
    for (const value of configs.flatMap(itemsOf).map(textOf))
      for (const digits of /^(?:normal (\d+) (\d+) .*|(\d+))$/.exec(value)?.slice(1) ?? [])
        this.clientLimitBytes = Math.min(this.clientLimitBytes, Number(digits) || Infinity);
    await this.measure();
    if (!this.evicts) return;
    const [, depth] = itemsOf(await this.link.request(['CONFIG', 'GET', 'list-compress-depth'])).map(textOf);
    this.compressesLists = Number(depth) > 0;
    await this.watchEvictions();
  }

  /** Resolves to the number of keys that the server has evicted since {@link open}. Rejects if it was not evicting before. */
  async watchEvictions(): Promise<number> {
    if (this.evicts) await this.measure();
    return this.evictions.evictedKeys;
  }

  private async measure(): Promise<void> {
    const info = await this.link.info('memory', 'migration', ...(this.evicts ? ['stats'] : []));
    const limitBytes = info.has('migration_phase') ? 0 : Number(info.get('maxmemory'));
    this.usedBytes = countedBytes(info);
    this.freeBytes = limitBytes > 0 ? Math.max(0, limitBytes - this.usedBytes) : Infinity;
    this.evicts = limitBytes > 0 && info.get('maxmemory_policy') !== 'noeviction';
    if (info.has('evicted_keys')) this.evictions.observe(Number(info.get('evicted_keys')), this.freeBytes);
  }

  /** The result is null for a key that does not exist. */
  async read(database: number, keys: readonly string[]): Promise<(DumpedKey | null)[]> {
    if (keys.length === 0) return [];
    await this.measure();
    const sizes = await this.sizesOf(database, keys);
    const dumps: (DumpedKey | null)[] = [];
    for (let [start, end] = [0, 1]; start < keys.length; start = end++) {
      for (let bytes = sizes[start]; end < keys.length && bytes + sizes[end] <= this.budgetBytes;)
        bytes += sizes[end++];
      if (sizes[start] > this.budgetBytes)
        dumps.push(await this.readLarge(database, keys[start], sizes[start]));
      else for (const dump of await this.dump(database, keys.slice(start, end))) dumps.push(dump);
    }
    return dumps;
  }

  /** @param isMeasured a server at risk measures the names first, if it runs scripts */
  async scan(database: number, cursor: string, maxCount: number, isMeasured: boolean): Promise<WireReply> {
    const argsFor = (count: number): Args => ['SCAN', cursor, 'COUNT', String(count)];
    for (let count = maxCount; isMeasured && this.isAtRisk; count = Math.ceil(count / 4)) {
      const command = boundedCommand([], argsFor(count), this.maxUnsplitBytes, this.isOldRedis);
      const [reply] = await this.request(database, [command]);
      if (reply.type === 'error') break;
      const bytes = withheldBytes(reply);
      if (bytes === null) return reply;
      if (count === 1) this.refuseTooLarge('the name of a key', bytes);
    }
    return (await this.call(database, [argsFor(maxCount)]))[0];
  }

  /** Rejects for an error reply. */
  async call(database: number, commands: readonly Args[]): Promise<WireReply[]> {
    const replies = await this.request(database, commands);
    for (const [index, reply] of replies.entries())
      if (reply.type === 'error') throw this.link.refusal(reply.text, commands[index][0]);
    return replies;
  }

  private async request(database: number, commands: readonly Args[]): Promise<WireReply[]> {
    if (commands.length === 0) return [];
    if (database === 0) return await this.link.requestAll(commands);
    const replies = await this.link.requestAll([['SELECT', String(database)], ...commands, ['SELECT', '0']]);
    if (replies[0].type === 'error') throw this.link.refusal(replies[0].text, 'SELECT');
    return replies.slice(1, -1);
  }

  private async dump(database: number, keys: readonly string[]): Promise<(DumpedKey | null)[]> {
    if (!this.hasDump) {
      const dumps: (DumpedKey | null)[] = [];
      for (const key of keys) dumps.push(await this.readLarge(database, key, ASSUMED_ELEMENT_BYTES));
      return dumps;
    }
    const { replies, expiries } = await this.requestWithExpiries(
      database,
      keys,
      keys.map((key) => ['DUMP', key]),
    );
    const error = replies.find(({ type }) => type === 'error');
    if (error !== undefined && !DENIAL.test(textOf(error))) throw this.link.refusal(textOf(error), 'DUMP');
    if (error !== undefined) {
      this.hasDump = false;
      return await this.dump(database, keys);
    }
    return replies.map(textOf).map((payload, index) => {
      const expiry = expiries[index];
      return payload === '' || expiry === null ? null : { payload, ...expiry };
    });
  }

  /** Sends the commands, and reads the expiry time of each key after them. That is null for a key that does not exist. */
  private async requestWithExpiries(
    database: number,
    keys: readonly string[],
    commands: readonly Args[],
  ): Promise<{ replies: WireReply[]; expiries: (Expiry | null)[] }> {
    const { expiryCommand } = this;
    const isRelative = expiryCommand === 'PTTL';
    const requests = [...keys.map((key) => [expiryCommand, key]), ...(isRelative ? [['TIME']] : [])];
    const replies = await this.request(database, [...commands, ...requests]);
    const responses = replies.splice(commands.length);
    // A service that refuses TIME leaves only the local clock.
    const [seconds, microseconds] = itemsOf(isRelative ? responses.pop() : undefined).map((item) =>
      Number(textOf(item)),
    );
    const nowMs = seconds === undefined ? this.clock.nowMs() : 1000 * seconds + microseconds / 1000;
    const error = responses.find(({ type }) => type === 'error');
    if (error !== undefined) {
      if (isRelative || !DENIAL.test(textOf(error))) throw this.link.refusal(textOf(error), expiryCommand);
      this.expiryCommand = 'PTTL';
      return await this.requestWithExpiries(database, keys, commands);
    }
    const expiries = responses.map(textOf).map((text) => {
      if (text === '-2') return null;
      if (text === '-1' || !isRelative) return { expiresAt: text };
      return { expiresAt: String(BigInt(text) + BigInt(Math.floor(nowMs))), isExpiryInexact: true };
    });
    return { replies, expiries };
  }

  /**
   * The sizes of values. On a server that might evict, a size within the budget is measured exactly, because that value is read in one
   * piece. Others are estimates.
   */
  private async sizesOf(database: number, keys: readonly string[]): Promise<number[]> {
    const usages = await this.request(
      database,
      keys.map((key) => usageCommand(key, SIZE_SAMPLES)),
    );
    const hasUsages = usages.every(({ type }) => type !== 'error');
    const shapes = hasUsages ? [] : await this.shapesOf(database, keys);
    const sizes = hasUsages
      ? usages.map((reply) => Number(textOf(reply)))
      : shapes.map(({ type, length }) => length * (type === 'string' ? 1 : ASSUMED_ELEMENT_BYTES));
    if (!this.isAtRisk) return sizes;
    // A value with fewer bytes than samples has been sampled completely.
    const isExact = (index: number): boolean =>
      hasUsages ? sizes[index] < SIZE_SAMPLES : ['string', 'none'].includes(shapes[index].type);
    const unsure = [...keys.keys()].filter((index) => sizes[index] <= this.budgetBytes && !isExact(index));
    const commands = unsure.map((index) =>
      hasUsages
        ? usageCommand(keys[index], 0)
        : boundedCommand([keys[index]], ['DUMP', keys[index]], 0, this.isOldRedis),
    );
    for (const [at, reply] of (await this.request(database, commands)).entries()) {
      if (isScriptDenied(reply)) this.refuseUnmeasured(keys[unsure[at]]);
      if (reply.type === 'error') throw this.link.refusal(reply.text, commands[at][0]);
      sizes[unsure[at]] = Number(textOf(reply));
    }
    return sizes;
  }

  private async shapesOf(
    database: number,
    keys: readonly string[],
  ): Promise<{ type: string; length: number }[]> {
    const types = (
      await this.call(
        database,
        keys.map((key) => ['TYPE', key]),
      )
    ).map(textOf);
    const lengths = await this.request(
      database,
      types.map((type, index) => [isPieceType(type) ? LENGTH_COMMANDS[type] : 'EXISTS', keys[index]]),
    );
    return types.map((type, index) => ({ type, length: Number(textOf(lengths[index])) || 0 }));
  }

  private async readLarge(database: number, key: string, estimatedBytes: number): Promise<DumpedKey | null> {
    const [{ type, length }] = await this.shapesOf(database, [key]);
    if (!isPieceType(type)) {
      if (type === 'none') return null;
      if (!this.hasDump)
        refuse(`${this.link.name} refuses DUMP, so the key ${quoteBytes(key)} cannot be read.`);
      if (this.evicts && estimatedBytes > this.maxUnsplitBytes)
        this.refuseTooLarge(`the key ${quoteBytes(key)}`, estimatedBytes);
      return (await this.dump(database, [key]))[0];
    }
    const maxBytes =
      this.isAtRisk && type !== 'string' ? await this.maxBytesOf(database, key, type, estimatedBytes) : 0;
    if (
      type === 'stream' &&
      this.hasDump &&
      Math.max(estimatedBytes, maxBytes) <= Math.min(this.roomBytes, MAX_STREAM_DUMP_BYTES)
    )
      return (await this.dump(database, [key]))[0];
    // A stream stores the field names that its entries share only once, so its size does not bound a piece.
    const fits = type === 'stream' ? !this.isAtRisk : maxBytes <= this.maxUnsplitBytes;
    const request = async (args: Args): Promise<WireReply> => (await this.request(database, [args]))[0];
    const commands = await readPieces(type, {
      key,
      budgetBytes: this.budgetBytes,
      elementBytes: estimatedBytes / Math.max(1, length),
      request,
      requestIfFits: fits ? request : (args) => this.requestWithin(database, key, args, this.budgetBytes),
      requestUnsplit: fits ? request : (args) => this.requestUnsplit(database, key, args),
      refusal: (text, name) => this.link.refusal(text, name),
    });
    const [expiry] = (await this.requestWithExpiries(database, [key], [])).expiries;
    return expiry && { type, commands, ...expiry };
  }

  /** An upper bound for any piece of a collection. Infinity if that is unknown, or not worth a pass over all elements. */
  private async maxBytesOf(
    database: number,
    key: string,
    type: string,
    estimatedBytes: number,
  ): Promise<number> {
    if (estimatedBytes > this.maxUnsplitBytes) return Infinity;
    const [usage] = await this.request(database, [usageCommand(key, 0)]);
    if (usage.type === 'error') return Infinity;
    return Number(textOf(usage)) * (type === 'list' && this.compressesLists ? MAX_COMPRESSION_RATIO : 1);
  }

  /** Sends a request, but resolves to the size of the reply instead if that exceeds the limit. */
  private async requestWithin(
    database: number,
    key: string,
    args: Args,
    limitBytes: number,
  ): Promise<WireReply | number> {
    const [reply] = await this.request(database, [boundedCommand([key], args, limitBytes, this.isOldRedis)]);
    if (isScriptDenied(reply)) this.refuseUnmeasured(key);
    // Measure the free memory again, because a large value takes long, and the server's clients use memory meanwhile.
    await this.measure();
    return withheldBytes(reply) ?? reply;
  }

  private async requestUnsplit(database: number, key: string, args: Args): Promise<WireReply> {
    const reply = await this.requestWithin(
      database,
      key,
      args,
      Math.min(this.maxUnsplitBytes, Number.MAX_SAFE_INTEGER),
    );
    return typeof reply === 'number' ? this.refuseTooLarge(`the key ${quoteBytes(key)}`, reply) : reply;
  }

  private refuseTooLarge(subject: string, bytes: number): never {
    refuse(
      `Reading ${subject} could make ${this.link.name} evict keys: a part of ${formatBytes(bytes)} cannot be split. ` +
        `That needs ${formatBytes(bytes / SHARE_OF_FREE_MEMORY)} of free memory, and ${formatBytes(this.freeBytes)} are free. Raise maxmemory there, and try again.`,
    );
  }

  private refuseUnmeasured(key: string): never {
    refuse(
      `Reading the key ${quoteBytes(key)} could make ${this.link.name} evict keys: ${formatBytes(this.freeBytes)} are free, ` +
        'and it refuses EVAL_RO, which measures the replies. Raise maxmemory there or allow EVAL_RO, and try again.',
    );
  }
}

/** @param samples 0 for all elements */
function usageCommand(key: string, samples: number): Args {
  return ['MEMORY', 'USAGE', key, 'SAMPLES', String(samples)];
}
