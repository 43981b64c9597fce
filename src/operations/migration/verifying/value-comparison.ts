/** Compares two values by their content, whatever their encodings and versions. Pure. */
import { DEFAULT_ENCODING_LIMITS } from '../../../data/keyspace/encoding-limits.js';
import { freePostponedBlocks } from '../../../data/keyspace/store/block-allocator.js';
import { NEVER } from '../../../data/keyspace/store/expiry-queue.js';
import type { Value } from '../../../data/keyspace/value.js';
import { FOOTER_BYTES } from '../../../data/rdb/format.js';
import { Hash } from '../../../data/value-types/hash/hash.js';
import { typeOf } from '../../../data/value-types/index.js';
import { decodeDumpPayload } from '../../../engine/persistence/rdb/dump-payload.js';
import type { DumpedKey } from '../source/value-reader.js';

export type DifferenceKind = 'missing' | 'extra' | 'type' | 'value' | 'expiry';

interface Content {
  readonly type: string;
  /** The value's elements in a canonical form and order. */
  readonly items: readonly string[];
}

/**
 * How many arguments are compared of each command that rebuilds a stream. Redis does not replicate the rest exactly: delivery times and
 * counts, read counters, and consumers without pending entries.
 */
const STREAM_COMPARED_ARGS: Readonly<Record<string, number | undefined>> = {
  XADD: Infinity,
  XSETID: 3,
  XGROUP: 5,
  XCLAIM: 6,
  XNACK: 7,
  XCFGSET: 6,
};
/** A read may change the cached cardinality of a HyperLogLog. */
const HYPERLOGLOG_CACHE = /^(HYLL[^]{4})[^]{8}/;

/** The time that may pass between PTTL and the reading of the clock. */
const EXPIRY_TOLERANCE_MS = 1000;

/**
 * How a key differs between the two sides; null if it is equal.
 * @param mayExpireLater the target has applied relative times with a delay
 */
export function differenceOf(
  nowMs: number,
  source: DumpedKey | null,
  target: DumpedKey | null,
  mayExpireLater = false,
): DifferenceKind | null {
  const [first, second] = [source, target].map(bodyOf);
  if (first !== second || first === undefined) {
    // A stream that was read in pieces lacks the settings of its producers.
    const isCompared = (item: string): boolean =>
      (first !== undefined && second !== undefined) || !item.startsWith('["XCFGSET"');
    const [wanted, found] = [source, target].map((dump) => {
      const content = dump && contentOf(nowMs, dump);
      return content?.type === 'stream'
        ? { type: 'stream', items: content.items.filter(isCompared) }
        : content;
    });
    if (wanted === null) return found === null ? null : 'extra';
    if (found === null) return 'missing';
    if (wanted.type !== found.type) return 'type';
    if (
      wanted.items.length !== found.items.length ||
      wanted.items.some((item, at) => item !== found.items[at])
    )
      return 'value';
  }
  // Vedette rounds times above 2^53 ms to a double.
  const delayMs = Number(target?.expiresAt ?? 0) - Number(source?.expiresAt ?? 0);
  if (source?.isExpiryInexact !== true || target?.expiresAt === '-1') return delayMs === 0 ? null : 'expiry';
  return delayMs >= -EXPIRY_TOLERANCE_MS && (mayExpireLater || delayMs <= EXPIRY_TOLERANCE_MS)
    ? null
    : 'expiry';
}

/** The body of a DUMP payload; undefined for a value that was read in pieces. */
function bodyOf(dump: DumpedKey | null): string | null | undefined {
  return dump === null ? null : 'payload' in dump ? dump.payload.slice(0, -FOOTER_BYTES) : undefined;
}

/** Null for a hash whose fields have all expired. */
function contentOf(nowMs: number, dump: DumpedKey): Content | null {
  if ('commands' in dump) {
    const { type, commands } = dump;
    return canonical(type, type === 'hash' ? liveFieldsIn(commands, nowMs) : itemsIn(type, commands));
  }
  const decoded = decodeDumpPayload(Buffer.from(dump.payload, 'latin1'), DEFAULT_ENCODING_LIMITS, false);
  if (!decoded.ok) return { type: 'unsupported', items: [dump.payload] };
  const value = decoded.content;
  try {
    const { name, commands } = typeOf(value);
    return canonical(name, name === 'hash' ? liveFieldsOf(value, nowMs) : itemsIn(name, commands('', value)));
  } finally {
    value.free();
    while (freePostponedBlocks(Infinity));
  }
}

/** Sorts the elements and removes duplicates, which a scan may return. */
function canonical(type: string, found: Iterable<string>): Content | null {
  const all = [...found];
  const items = type === 'list' ? all : all.sort().filter((item, at) => item !== all[at - 1]);
  return items.length === 0 ? null : { type, items };
}

function* itemsIn(type: string, commands: Iterable<readonly string[]>): Iterable<string> {
  for (const args of commands) {
    if (type === 'stream') {
      const count = args[1] === 'CREATECONSUMER' ? undefined : STREAM_COMPARED_ARGS[args[0]];
      const keyIndex = args[0] === 'XGROUP' ? 2 : 1;
      if (count !== undefined) yield JSON.stringify(args.slice(0, count).toSpliced(keyIndex, 1));
    } else if (type === 'zset') {
      // Servers format scores differently, and a listpack stores -0 as 0.
      for (let at = 2; at < args.length; at += 2)
        yield `${Number(args[at].replace('inf', 'Infinity'))} ${args[at + 1]}`;
    } else if (type === 'string') yield args[2].replace(HYPERLOGLOG_CACHE, '$1');
    else yield* args.slice(2);
  }
}

function* liveFieldsIn(commands: readonly (readonly string[])[], nowMs: number): Iterable<string> {
  const expiries = new Map(
    commands.filter(([name]) => name === 'HPEXPIREAT').map((args) => [args[5], Number(args[2])]),
  );
  for (const args of commands.filter(([name]) => name === 'HMSET')) {
    for (let at = 2; at < args.length; at += 2) {
      const expiresAtMs = expiries.get(args[at]) ?? NEVER;
      if (expiresAtMs === NEVER || expiresAtMs > nowMs) yield fieldItem(expiresAtMs, args[at], args[at + 1]);
    }
  }
}

function fieldItem(expiresAtMs: number, field: string, value: string): string {
  return `${expiresAtMs} ${field.length} ${field}${value}`;
}

function* liveFieldsOf(value: Value, nowMs: number): Iterable<string> {
  for (const fields = new Hash(value); fields.next();) {
    const { bytes, fieldStart, fieldEnd, valueStart, valueEnd, expiresAtMs } = fields;
    if (expiresAtMs !== NEVER && expiresAtMs <= nowMs) continue;
    yield fieldItem(
      expiresAtMs,
      bytes.latin1Slice(fieldStart, fieldEnd),
      bytes.latin1Slice(valueStart, valueEnd),
    );
  }
}
