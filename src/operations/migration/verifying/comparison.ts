/** Compares two DUMP payloads by their content, whatever their encodings and versions. Pure. */
import type { Hashing } from '../../../base/platform/platform.js';
import { DEFAULT_ENCODING_LIMITS } from '../../../data/keyspace/encoding-limits.js';
import { freePostponedBlocks } from '../../../data/keyspace/store/blocks.js';
import { NEVER } from '../../../data/keyspace/store/time-queue.js';
import type { Value } from '../../../data/keyspace/value.js';
import { FOOTER_BYTES } from '../../../data/rdb/format.js';
import { Digest } from '../../../data/value-types/digest.js';
import { Hash } from '../../../data/value-types/hash/hash.js';
import { typeOf } from '../../../data/value-types/index.js';
import { decodeDumpPayload } from '../../../engine/persistence/rdb/dump-payload.js';
import type { DumpedKey } from '../source/key-reading.js';

export type DifferenceKind = 'missing' | 'extra' | 'type' | 'value' | 'expiry';

interface Content {
  readonly type: string;
  readonly digest: string;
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
  hash: Hashing,
  nowMs: number,
  source: DumpedKey | null,
  target: DumpedKey | null,
): DifferenceKind | null {
  if (source?.payload.slice(0, -FOOTER_BYTES) !== target?.payload.slice(0, -FOOTER_BYTES)) {
    const [wanted, found] = [source, target].map((dump) => dump && contentOf(hash, nowMs, dump.payload));
    if (wanted === null) return found === null ? null : 'extra';
    if (found === null) return 'missing';
    if (wanted.type !== found.type) return 'type';
    if (wanted.digest !== found.digest) return 'value';
  }
  return source?.expiresAt === target?.expiresAt ? null : 'expiry';
}

/** Null for a hash whose fields have all expired. */
function contentOf(hash: Hashing, nowMs: number, payload: string): Content | null {
  const decoded = decodeDumpPayload(Buffer.from(payload, 'latin1'), DEFAULT_ENCODING_LIMITS, false);
  if (!decoded.ok) return { type: 'unsupported', digest: payload };
  const value = decoded.content;
  const [type, digest] = [typeOf(value), new Digest(hash)];
  try {
    if (type.name === 'hash') {
      if (foldFields(value, nowMs, digest) === 0) return null;
    } else if (type.name === 'stream') {
      for (const words of type.commands('', value)) {
        const count = words[1] === 'CREATECONSUMER' ? undefined : STREAM_WORDS[words[0]];
        if (count !== undefined) digest.fold(JSON.stringify(words.slice(0, count)));
      }
    } else if (type.name === 'string') {
      for (const words of type.commands('', value)) digest.mix(words[2].replace(HYPERLOGLOG_CACHE, '$1'));
    } else type.digest(value, digest);
    return { type: type.name, digest: digest.toBytes() };
  } finally {
    value.free();
    while (freePostponedBlocks(Infinity));
  }
}

/** Returns the number of fields that have not expired. */
function foldFields(value: Value, nowMs: number, digest: Digest): number {
  let count = 0;
  for (const fields = new Hash(value); fields.next();) {
    const { bytes, fieldStart, fieldEnd, valueStart, valueEnd, expiresAtMs } = fields;
    if (expiresAtMs !== NEVER && expiresAtMs <= nowMs) continue;
    digest.fold(
      `${expiresAtMs} ${fieldEnd - fieldStart} ${bytes.latin1Slice(fieldStart, fieldEnd)}${bytes.latin1Slice(valueStart, valueEnd)}`,
    );
    count++;
  }
  return count;
}
