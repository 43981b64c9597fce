/** The checks before a restore changes anything: the dataset is intact, and the masters can hold it. */
import { minOf } from '../../../base/platform/arrays.js';
import { keyCountIn, keyCountsIn, type InfoFields } from '../../../client/info.js';
import { FENCE } from '../../../instance/administration/unsafe-config-values.js';
import { counted, formatBytes } from '../../../base/text/format.js';
import { withFooter } from '../../../engine/persistence/rdb/dump-payload.js';
import { NEWEST_CLASSIC_VERSION, VALKEY_VERSION } from '../../../data/rdb/dialect.js';
import { DEFAULT_RDB_VERSION, ValueTypeCode } from '../../../data/rdb/format.js';
import { quoteBytes } from '../../../base/resp/ascii.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import { keySlot, slotOfRange } from '../../../base/resp/key-slot.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { SlotSet } from '../../../cluster/view/slots.js';
import type { Args } from '../taking/source-connections.js';
import { ValueConversion, isForeign, withValue } from '../../../engine/persistence/rdb/value-conversion.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import type { Dataset } from './dataset.js';
import { Contents, walk, type Selection, type Visitor } from '../format/snapshot-walk.js';
import type { RawEntry } from '../../../engine/persistence/rdb/entry-scanner.js';
import { RestoreError, unfit } from './errors.js';
import { isLongString, payloadOf, sentBytesOf } from './key-sender.js';
import { checkLosses } from './data-loss-check.js';
import { MemoryEstimate } from './memory-estimate.js';
import type { RestoreObserver, RestoreRequest } from './request.js';
import { SOME_KEY, unusedKey } from './target-permissions.js';
import { itemsOf, textOf, type TargetLink } from './target-link.js';
import type { Master, TargetMasters } from './target-masters.js';

const SHARED_VERSIONS = [DEFAULT_RDB_VERSION, NEWEST_CLASSIC_VERSION, VALKEY_VERSION];
const REDIS_VERSIONS = [12, 13, 14];
/** The Redis releases that introduced each RDB version. */
const REDIS_RELEASES = [
  [7, 10],
  [7.2, 11],
  [7.4, 12],
  [8.6, 13],
  [8.8, 14],
];
const EMPTY_STRING = Buffer.from([ValueTypeCode.String, 0]);
const SCAN_COUNT = '5000';
const MAX_MEASURED_KEYS = 1000;
/** No server has a lower `proto-max-bulk-len`. */
const MIN_BULK_LIMIT_BYTES = 1024 * 1024;
const PROBE_ARGUMENT_BYTES = 64;
const PROBE_LIFETIME_MS = 60_000;

/** Counts keys by the power of two of their remaining time, so its memory does not grow with them. */
class Lifetimes {
  private readonly counts = new Float64Array(33);

  constructor(private readonly startMs: number) {}

  /** @param expiresAtMs -1 for never */
  add(expiresAtMs: number): void {
    this.counts[this.classOf(expiresAtMs === -1 ? Infinity : expiresAtMs)]++;
  }

  /** A lower bound for the number of keys that have not expired at this time. */
  keysAt(timeMs: number): number {
    return this.counts.subarray(Math.min(this.classOf(timeMs), 31) + 1).reduce((a, b) => a + b);
  }

  private classOf(timeMs: number): number {
    return timeMs === Infinity
      ? 32
      : 32 - Math.clz32(Math.min(Math.max(0, timeMs - this.startMs) / 1000, 2 ** 30));
  }
}

interface SizeLimits {
  /** A longer argument is sent in pieces. */
  readonly argumentBytes: number;
  /** A collection with a longer payload is sent as commands. */
  readonly payloadBytes: number;
}

export class TargetRequirements {
  readonly contents = new Contents();
  readonly memory = new MemoryEstimate();
  /** The first key of each foreign type, with its payload. */
  readonly samples = new Map<string, { readonly key: string; readonly payload: string }>();
  /** An example of each command, by its name. */
  readonly commands = new Map<string, Args>();
  /** The longest argument that can be sent in pieces, and the longest one that cannot. */
  maxSplittableBytes = 0;
  peakPayloadBytes = 0;
  /** The longest string that is sent in pieces. A server limits its length like that of an argument. */
  maxJoinedBytes = 0;
  readonly lifetimes: Lifetimes;
  readonly conversion: ValueConversion;

  /** @param versions see {@link acceptedVersions} */
  constructor(
    versions: readonly number[],
    private readonly isCluster: boolean,
    nowMs: number,
    targetName?: string,
    maxPayloadBytes?: number,
    readonly maxArgumentBytes = Infinity,
  ) {
    this.lifetimes = new Lifetimes(nowMs);
    this.conversion = new ValueConversion(versions, unfit, targetName, maxPayloadBytes);
  }

  add(entry: RawEntry): void {
    const { conversion, samples } = this;
    this.memory.add(this.isCluster ? slotOfRange(entry.key.bytes, entry.key.start, entry.key.end) : 0, entry);
    if (isLongString(entry, this.maxArgumentBytes)) {
      this.lifetimes.add(entry.expiresAtMs);
      return this.addArgument(entry.stringBytes);
    }
    if (!conversion.isAcceptedAsIs(entry)) return this.addConverted(entry);
    this.lifetimes.add(entry.expiresAtMs);
    this.peakPayloadBytes = Math.max(this.peakPayloadBytes, sentBytesOf(entry));
    if (!isForeign(entry.type)) return;
    const type = entry.type === ValueTypeCode.Array ? 'array' : entry.moduleName;
    if (samples.has(type)) return;
    const { bytes, start, end } = payloadOf(entry, new ByteRange());
    samples.set(type, { key: entry.keyText, payload: bytes.latin1Slice(start, end) });
  }

  addCommand(...args: Args): void {
    this.commands.set(args[0], args);
  }

  private addArgument(bytes: number): void {
    if (bytes > this.maxSplittableBytes) this.maxSplittableBytes = bytes;
    if (bytes > this.maxArgumentBytes) this.addCommand('EVAL', 'return', '1', SOME_KEY);
  }

  private addConverted(entry: RawEntry): void {
    const { keyText } = entry;
    if (entry.type === ValueTypeCode.String)
      this.maxJoinedBytes = Math.max(this.maxJoinedBytes, entry.stringBytes);
    this.conversion.convert(entry, {
      onPayload: (payload) => this.addArgument(payload.length),
      onCommands: (commands) => {
        this.addCommand('UNLINK', SOME_KEY);
        if (entry.expiresAtMs !== -1) this.addCommand('PEXPIREAT', SOME_KEY, '1');
        for (const args of commands) {
          for (const arg of args) this.addArgument(arg.length);
          if (this.commands.has(args[0])) continue;
          this.commands.set(
            args[0],
            args.map((arg, at) =>
              at > 0 && arg === keyText ? SOME_KEY : arg.slice(0, PROBE_ARGUMENT_BYTES),
            ),
          );
        }
      },
    });
  }
}

/** Reads the entire dataset, and refuses a corrupt or incomplete one. */
export async function checkDataset(
  request: RestoreRequest,
  observer: RestoreObserver,
  dataset: Dataset,
  selection: Selection,
  onEntry: Visitor['onEntry'],
  contents = new Contents(),
): Promise<Contents> {
  const { silence } = dataset;
  if (silence?.isAcceptable === false && request.allowsIncomplete !== true)
    throw new RestoreError(
      'SOURCE',
      `${silence.text} Choose another point in time or other --slots, or add --allow-incomplete to restore it anyway.`,
    );
  if (silence !== undefined) observer.onWarning(silence.text);
  await walk(
    dataset,
    selection,
    { onEntry, afterChunk: () => observer.onProgress(contents, null) },
    contents,
  );
  checkLosses(request, observer, dataset, contents);
  if (!contents.hasChecksums) await walk(dataset, selection, { onEntry: decode });
  if (!contents.hasMarker || request.allowsIncomplete === true) return contents;
  throw new RestoreError(
    'SOURCE',
    `this backup was taken during an incomplete restore (the key ${MARKER_KEY} marks it), so keys may ` +
      'be missing. Choose a point in time before or after that restore; vedette backups lists them. Add ' +
      '--allow-incomplete to restore it anyway.',
  );
}

/** Checks that a master can hold the types, the databases and the longest value. */
export async function checkMaster(
  master: Master,
  {
    contents,
    samples,
    maxSplittableBytes,
    peakPayloadBytes,
    maxJoinedBytes,
    maxArgumentBytes,
  }: TargetRequirements,
): Promise<void> {
  const { link, slot } = master;
  if (slot === -1) return;
  for (const [type, { key, payload }] of samples) {
    if (await accepts(master, payload)) continue;
    unfit(
      `the key ${quoteBytes(key)} has the type ${type}, which ${link.name} cannot hold. At the source, delete or convert the keys of that type, and take another backup`,
    );
  }
  for (const database of [...contents.databases].filter((index) => index > 0)) {
    const [reply] = await link.requestAll([
      ['SELECT', String(database)],
      ['SELECT', '0'],
    ]);
    if (reply.type === 'error')
      unfit(`the backup has keys in database ${database}, and ${link.refusal(reply.text, 'it').message}`);
  }
  const maxBytes = Math.max(maxSplittableBytes, peakPayloadBytes);
  if (maxBytes > MIN_BULK_LIMIT_BYTES)
    await checkLength(link, maxBytes, maxArgumentBytes === Infinity ? maxBytes : peakPayloadBytes);
  if (
    maxJoinedBytes > 0 &&
    maxJoinedBytes > ((await settingOf(link, 'proto-max-bulk-len')) || MAX_STRING_BYTES)
  )
    unfit(
      `the backup has a string of ${formatBytes(maxJoinedBytes)}, which exceeds proto-max-bulk-len of ${link.name}`,
    );
}

/** Proves by a write that a master can get it acknowledged. A durable master without a quorum passes all other checks. */
export async function checkWritable({ link, slot }: Master): Promise<void> {
  // This invalid command gets the same refusals as the flush, which is all that a master without slots receives.
  const key = slot === -1 ? null : unusedKey(slot);
  const reply = await link.request(
    key === null ? ['FLUSHALL', '?'] : ['SET', key, '', 'PX', String(PROBE_LIFETIME_MS)],
  );
  // A full server still deletes keys.
  if (reply.type === 'error' && !/^(OOM|ERR syntax)/.test(reply.text))
    throw link.refusal(reply.text, 'a write');
  if (key !== null) await link.call('DEL', key);
}

/** The masters' size limits, as far as they reveal them. */
export async function sizeLimitsOf(masters: TargetMasters): Promise<SizeLimits> {
  const lowest = async (name: string): Promise<number> =>
    minOf((await masters.each(({ link }) => settingOf(link, name))).map((limit) => limit || Infinity));
  const argumentBytes = await lowest('proto-max-bulk-len');
  // The input buffer also holds the commands that follow.
  return {
    argumentBytes,
    payloadBytes: Math.min(argumentBytes, (await lowest('client-query-buffer-limit')) / 2),
  };
}

/** A numeric setting of a server; 0 if it does not reveal it. */
async function settingOf(link: TargetLink, name: string): Promise<number> {
  return Number(textOf(itemsOf(await link.request(['CONFIG', 'GET', name])).at(1)));
}

/** @param unsplitBytes the longest argument that cannot be sent in pieces */
async function checkLength(link: TargetLink, bytes: number, unsplitBytes: number): Promise<void> {
  const refuse = (reason: string) => unfit(`the backup has a value of ${formatBytes(bytes)}, and ${reason}`);
  for (const name of ['proto-max-bulk-len', 'client-query-buffer-limit']) {
    const limitBytes = await settingOf(link, name);
    const neededBytes = name === 'proto-max-bulk-len' ? unsplitBytes : bytes;
    if (limitBytes > 0 && limitBytes < neededBytes)
      refuse(`${name} of ${link.name} is ${formatBytes(limitBytes)}`);
    if (limitBytes > 0) continue;
    // Probe the limit, because hosted servers deny CONFIG. A server closes the connection after an argument that is too long, and PING
    // takes only one.
    await link
      .request(['PING', 'x'.repeat(bytes), ''])
      .then(() => link.call('PING'))
      .catch(() => refuse(`${link.name} does not accept an argument of that size`));
    return;
  }
}

/** @param pattern the keys that the restore deletes or overwrites; null for all */
export async function checkMemory(
  masters: TargetMasters,
  { memory }: TargetRequirements,
  pattern: string | null,
): Promise<void> {
  await masters.each((master) =>
    checkRoom(
      master,
      keyBytesAt(masters, master, memory),
      pattern === null ? null : () => bytesOfKeys(master.link, pattern),
    ),
  );
}

export function keyBytesAt(masters: TargetMasters, master: Master, memory: MemoryEstimate): number {
  return memory.bytesAt(master.info, (slot) => masters.all[masters.indexBySlot[slot]] === master);
}

/** @param freedBytes the memory of the keys that are deleted first; null if all are */
export async function checkRoom(
  { link, info }: Master,
  keyBytes: number,
  freedBytes: (() => Promise<number> | number) | null,
): Promise<void> {
  const number = (field: string): number => Number(info.get(field) ?? 0);
  const [limit, limitBytes] =
    number('maxmemory') > 0
      ? ['maxmemory', number('maxmemory')]
      : ['the memory', number('total_system_memory')];
  if (keyBytes === 0 || limitBytes === 0) return;
  const backlogBytes = number('repl_backlog_active') * Math.min(number('repl_backlog_size'), keyBytes);
  const neededBytes = number('used_memory_startup') + backlogBytes + keyBytes;
  const existingBytes =
    number('used_memory_startup') + number('mem_replication_backlog') + number('mem_not_counted_for_evict');
  const otherBytes = freedBytes === null ? 0 : number('used_memory') - existingBytes - (await freedBytes());
  if (neededBytes + Math.max(0, otherBytes) <= limitBytes) return;
  const sizes = `${formatBytes(neededBytes + Math.max(0, otherBytes))} at ${link.name}, and ${limit} there is ${formatBytes(limitBytes)}`;
  unfit(`the data need about ${sizes}`);
}

/** Estimates the memory of the keys of a pattern from the first ones. */
export async function bytesOfKeys(link: TargetLink, pattern: string, slots?: SlotSet): Promise<number> {
  let [keyCount, measuredCount, measuredBytes] = [0, 0, 0];
  await scanKeys(
    link,
    pattern,
    async (keys) => {
      const measured = keys.slice(0, MAX_MEASURED_KEYS - measuredCount);
      for (const reply of await link.requestAll(measured.map((key) => ['MEMORY', 'USAGE', key])))
        measuredBytes += Number(textOf(reply)) || 0;
      measuredCount += measured.length;
      keyCount += keys.length;
    },
    slots,
  );
  return (measuredBytes * keyCount) / Math.max(1, measuredCount);
}

/**
 * Decodes a value to detect corruption inside it.
 * @throws MalformedPart
 */
export function decode(entry: RawEntry): void {
  if (!isForeign(entry.type)) withValue(entry, () => undefined);
}

/** The versions of payloads that all masters accept. The attempts also show that each master takes writes. */
export async function acceptedVersions(masters: TargetMasters): Promise<number[]> {
  const lists = await masters.each(async (master) => {
    if (master.slot === -1) return SHARED_VERSIONS.concat(REDIS_VERSIONS);
    await refuseFenced(master);
    // With `rdb-version-check relaxed` Valkey accepts the versions of Redis, but not their types.
    const candidates = SHARED_VERSIONS.concat(master.info.has('valkey_version') ? [] : REDIS_VERSIONS);
    const accepted: number[] = [];
    try {
      for (const version of candidates)
        if (await accepts(master, withFooter(EMPTY_STRING, version).latin1Slice())) accepted.push(version);
    } catch (error) {
      if (!isFull(error)) throw error;
      return versionsByName(master.info);
    }
    if (accepted.length === 0) unfit(`${master.link.name} is older than Redis 7.0`);
    return accepted;
  });
  return lists[0].filter((version) => lists.every((list) => list.includes(version)));
}

async function refuseFenced({ link, info }: Master): Promise<void> {
  if (!info.has('min_slaves_good_slaves')) return;
  if (textOf(itemsOf(await link.request(['CONFIG', 'GET', FENCE[0]])).at(1)) !== FENCE[1]) return;
  throw new RestoreError(
    'REFUSED',
    `${link.name} was fenced by a migration, with ${FENCE[0]} ${FENCE[1]}. \`vedette migrate rollback\` copies the data back and removes the fence. ` +
      `To restore a backup instead, first run \`vedette migrate unfence\`.`,
  );
}

/** Whether a master accepts a payload. With an expiry time in the past it decodes the payload, and stores nothing. */
async function accepts({ link, slot }: Master, payload: string): Promise<boolean> {
  const reply = await link.request(['RESTORE', unusedKey(slot), '1', payload, 'ABSTTL']);
  if (reply.type !== 'error') return true;
  if (/^ERR (DUMP payload|Bad data format)/.test(reply.text)) return false;
  throw link.refusal(reply.text, 'RESTORE');
}

/**
 * Derives the accepted versions from the server's release, because a full server refuses every RESTORE until the restore has emptied it.
 */
export function versionsByName(info: InfoFields): number[] {
  const release = Number.parseFloat(info.get('valkey_version') ?? info.get('redis_version') ?? '');
  if (info.has('vedette_version')) return SHARED_VERSIONS.concat(REDIS_VERSIONS);
  if (info.has('valkey_version')) return SHARED_VERSIONS.slice(0, release >= 9 ? 3 : 2);
  return REDIS_RELEASES.flatMap(([first, version]) => (release >= first ? version : []));
}

export function isFull(error: unknown): boolean {
  return error instanceof RestoreError && error.message.includes(': OOM ');
}

/** Calls back with the keys that match a pattern, while their database is selected. A key may come twice. */
export async function scanKeys(
  link: TargetLink,
  pattern: string,
  onKeys: (keys: string[]) => unknown,
  slots?: SlotSet,
): Promise<void> {
  let selected = 0;
  for (const database of keyCountsIn(await link.info('keyspace')).keys()) {
    if (database !== selected) link.send(['SELECT', String((selected = database))]);
    let cursor = '0';
    do {
      const [next, keys] = itemsOf(await link.call('SCAN', cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT));
      await onKeys(
        itemsOf(keys)
          .map(textOf)
          .filter((key) => key !== MARKER_KEY && (slots?.has(keySlot(key)) ?? true)),
      );
      cursor = textOf(next);
    } while (cursor !== '0');
  }
  if (selected !== 0) link.send(['SELECT', '0']);
  await link.call('PING');
}

export async function infoNumber(link: TargetLink, section: string, field: string): Promise<number> {
  return Number((await link.info(section)).get(field) ?? 0);
}

export async function refuseEvictions({ link, info }: Master): Promise<void> {
  const evicted = (await infoNumber(link, 'stats', 'evicted_keys')) - Number(info.get('evicted_keys'));
  if (evicted > 0)
    unfit(`${link.name} has evicted ${counted(evicted, 'key')}, because its maxmemory is too small`);
}

export async function countKeys(link: TargetLink): Promise<number> {
  return keyCountIn(await link.info('keyspace'));
}

export function countLibraries(link: TargetLink): Promise<number> {
  return infoNumber(link, 'memory', 'number_of_libraries');
}
