/** Compares two DUMP payloads by their content, whatever their encodings and versions. Pure. */
import { DEFAULT_ENCODING_LIMITS } from '../../../data/keyspace/encoding-limits.js';
import { freePostponedBlocks } from '../../../data/keyspace/store/blocks.js';
import { NEVER } from '../../../data/keyspace/store/time-queue.js';
import type { Value } from '../../../data/keyspace/value.js';
import { FOOTER_BYTES } from '../../../data/rdb/format.js';
import { Hash } from '../../../data/value-types/hash/hash.js';
import { typeOf } from '../../../data/value-types/index.js';
import { decodeDumpPayload } from '../../../engine/persistence/rdb/dump-payload.js';
import type { DumpedKey } from '../source/key-reading.js';

export type DifferenceKind = 'missing' | 'extra' | 'type' | 'value' | 'expiry';

interface Content {
  readonly type: string;
  /** In a canonical form and order. */
  readonly items: readonly string[];
}

/**
 * The words that count of the commands that rebuild a stream. Redis does not replicate the rest exactly: delivery times and
 * counts, read counters, and consumers without pending entries.
 */
const STREAM_WORDS: Readonly<Record<string, number | undefined>> = {
  XADD: Infinity,
  XSETID: 3,
  XGROUP: 5,
  XCLAIM: 6,
  XNACK: 7,
  XCFGSET: 6,
};
/** A read may change the cached cardinality of a HyperLogLog. */
const HYPERLOGLOG_CACHE = /^(HYLL[^]{4})[^]{8}/;

/** Null if the key is equal on both sides. */
export function differenceOf(
  nowMs: number,
  source: DumpedKey | null,
  target: DumpedKey | null,
): DifferenceKind | null {
  if (source?.payload.slice(0, -FOOTER_BYTES) !== target?.payload.slice(0, -FOOTER_BYTES)) {
    const [wanted, found] = [source, target].map((dump) => dump && contentOf(nowMs, dump.payload));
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
  return Number(source?.expiresAt ?? 0) === Number(target?.expiresAt ?? 0) ? null : 'expiry';
}

/** Null for a hash whose fields have all expired. */
function contentOf(nowMs: number, payload: string): Content | null {
  const decoded = decodeDumpPayload(Buffer.from(payload, 'latin1'), DEFAULT_ENCODING_LIMITS, false);
  if (!decoded.ok) return { type: 'unsupported', items: [payload] };
  const value = decoded.content;
  try {
    const type = typeOf(value).name;
    const items = [...(type === 'hash' ? liveFieldsOf(value, nowMs) : itemsOf(value))];
    return items.length === 0 ? null : { type, items: type === 'list' ? items : items.sort() };
  } finally {
    value.free();
    while (freePostponedBlocks(Infinity));
  }
}

function* itemsOf(value: Value): Iterable<string> {
  const { name, commands } = typeOf(value);
  for (const words of commands('', value)) {
    if (name === 'stream') {
      const count = words[1] === 'CREATECONSUMER' ? undefined : STREAM_WORDS[words[0]];
      if (count !== undefined) yield JSON.stringify(words.slice(0, count));
    } else if (name === 'zset') {
      // A listpack stores the score -0 as 0.
      for (let at = 2; at < words.length; at += 2)
        yield `${words[at] === '-0' ? '0' : words[at]} ${words[at + 1]}`;
    } else if (name === 'string') yield words[2].replace(HYPERLOGLOG_CACHE, '$1');
    else yield* words.slice(2);
  }
}

function* liveFieldsOf(value: Value, nowMs: number): Iterable<string> {
  for (const fields = new Hash(value); fields.next();) {
    const { bytes, fieldStart, fieldEnd, valueStart, valueEnd, expiresAtMs } = fields;
    if (expiresAtMs !== NEVER && expiresAtMs <= nowMs) continue;
    const field = bytes.latin1Slice(fieldStart, fieldEnd);
    yield `${expiresAtMs} ${field.length} ${field}${bytes.latin1Slice(valueStart, valueEnd)}`;
  }
}
