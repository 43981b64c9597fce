/**
 * The header of a HyperLogLog: `HYLL`, one byte for the encoding, three unused bytes, and the cached cardinality in eight
 * (little endian; the highest bit marks it as stale). RDB files and clients see all bytes, so the layout is that of Redis.
 */
import type { Value } from '../../../data/keyspace/value.js';
import { viewOf } from '../../../base/resp/buffer-operations.js';

export const HEADER_BYTES = 16;
export const INDEX_BITS = 14;
export const REGISTERS = 1 << INDEX_BITS;
/** The bits of a hash that determine a register's value. */
export const VALUE_BITS = 64 - INDEX_BITS;
export const DENSE_BYTES = (REGISTERS * 6) / 8;

/** `HYLL` as a big-endian word. */
const MAGIC = 0x48594c4c;
const ENCODING_AT = 4;
export const CARDINALITY_AT = 8;
const STALE_AT = 15;

export const enum Encoding {
  Dense,
  Sparse,
}

export function isHyperLogLog({ bytes, start, length }: Value): boolean {
  if (length < HEADER_BYTES || viewOf(bytes).getInt32(start) !== MAGIC) return false;
  const encoding: Encoding = bytes[start + ENCODING_AT];
  return (
    encoding === Encoding.Sparse || (encoding === Encoding.Dense && length === HEADER_BYTES + DENSE_BYTES)
  );
}

export function isSparse({ bytes, start }: Value): boolean {
  return (bytes[start + ENCODING_AT] as Encoding) === Encoding.Sparse;
}

/** Makes room for the registers, and returns its position. An empty value gets a header. */
export function setEncoding(value: Value, encoding: Encoding, registerBytes: number): number {
  const isNew = value.length === 0;
  value.resize(HEADER_BYTES + registerBytes, isNew ? 0 : HEADER_BYTES);
  const { bytes, start } = value;
  if (isNew) for (let i = 0; i < HEADER_BYTES; i += 4) viewOf(bytes).setInt32(start + i, i === 0 ? MAGIC : 0);
  bytes[start + ENCODING_AT] = encoding;
  return start + HEADER_BYTES;
}

export function isStale({ bytes, start }: Value): boolean {
  return bytes[start + STALE_AT] >= 0x80;
}

export function markStale({ bytes, start }: Value): void {
  bytes[start + STALE_AT] |= 0x80;
}

export function cachedCardinality({ bytes, start }: Value): number {
  const view = viewOf(bytes);
  return (
    view.getUint32(start + CARDINALITY_AT, true) + view.getUint32(start + CARDINALITY_AT + 4, true) * 2 ** 32
  );
}

export function cacheCardinality({ bytes, start }: Value, cardinality: number): void {
  viewOf(bytes).setUint32(start + CARDINALITY_AT, cardinality, true);
  viewOf(bytes).setUint32(start + CARDINALITY_AT + 4, cardinality / 2 ** 32, true);
}
