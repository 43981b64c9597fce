/** Hashes in snapshots. Redis and Valkey each have their own types for a hash with expire times. */
import { kernels, staged } from '../../kernels/workspace.js';
import { NEVER } from '../../keyspace/store/expiry-queue.js';
import { HAS_EXTENSION, type Value } from '../../keyspace/value.js';
import { readListpack, readZiplist, readZipmap } from '../../rdb/compact-encodings.js';
import type { PackedElement } from '../../rdb/compact-elements.js';
import { corrupt } from '../../rdb/errors.js';
import { ValueTypeCode } from '../../rdb/format.js';
import type { RdbInput } from '../../rdb/input.js';
import { isBorderLength, MIN_BORDER_BYTES } from '../../rdb/listpack-size.js';
import type { RdbOutput } from '../../rdb/output.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import {
  compact,
  distinct,
  fillPacked,
  limitForKernel,
  listElements,
  type CompactReader,
} from '../rdb-collection-loading.js';
import { NO_STEPS, type LoadStep, type Steps, type ValueType } from '../value-type.js';
import { HAD_TIMES, Hash, IS_TABLE, MAX_EXPIRE_TIME_MS } from './hash.js';
import { templateLoaders } from './rdb-template-loaders.js';

/** Valkey's time for a field that has none. Redis writes 0. */
const VALKEY_NEVER = -1;

const loadedField = new ByteRange();
const loadedValue = new ByteRange();

export function hasBorderElement(value: Value): boolean {
  if (value.sizeBytes < MIN_BORDER_BYTES) return false;
  for (const hash = new Hash(value); hash.next();) {
    if (isBorderLength(hash.fieldEnd - hash.fieldStart) || isBorderLength(hash.valueEnd - hash.valueStart))
      return true;
  }
  return false;
}

export function rdbType(value: Value, output: RdbOutput): ValueTypeCode {
  const { variant } = value;
  const isTable = (variant & IS_TABLE) !== 0 || hasBorderElement(value);
  if ((variant & HAS_EXTENSION) === 0) return isTable ? ValueTypeCode.Hash : ValueTypeCode.HashListpack;
  if (output.dialect === 'valkey') return ValueTypeCode.ValkeyHashWithExpiry;
  return isTable ? ValueTypeCode.HashMetadata : ValueTypeCode.HashListpackEx;
}

export function encode(value: Value, output: RdbOutput): Steps {
  const type = rdbType(value, output);
  if (type === ValueTypeCode.HashMetadata || type === ValueTypeCode.HashListpackEx)
    output.int64(new Hash(value).earliestMs);
  if (type !== ValueTypeCode.HashListpack && type !== ValueTypeCode.HashListpackEx)
    return encodePairs(new Hash(value), type, output);
  if (value.length >= MIN_BORDER_BYTES) encodeLongListpack(new Hash(value), output);
  else {
    const at = staged(value.bytes, value.start, value.length);
    const end = at + value.length;
    output.encodedListpack(
      type === ValueTypeCode.HashListpack ? kernels.encodeNamed(at, end) : kernels.encodeTimed(at, end),
    );
  }
  return NO_STEPS;
}

function encodeLongListpack(hash: Hash, output: RdbOutput): void {
  const { listpack } = output;
  while (hash.next()) {
    listpack.appendRange(hash.bytes, hash.fieldStart, hash.fieldEnd);
    listpack.appendRange(hash.bytes, hash.valueStart, hash.valueEnd);
    if (hash.hasTimes) listpack.appendInteger(finiteOr(hash.expiresAtMs, 0));
  }
  output.endListpack();
}

function* encodePairs(hash: Hash, type: ValueTypeCode, output: RdbOutput): Steps {
  const { earliestMs } = hash;
  output.lengthOf(hash.size);
  while (hash.next()) {
    if (type === ValueTypeCode.HashMetadata) output.lengthOf(finiteOr(hash.expiresAtMs - earliestMs + 1, 0));
    output.range(hash.bytes, hash.fieldStart, hash.fieldEnd);
    output.range(hash.bytes, hash.valueStart, hash.valueEnd);
    if (type === ValueTypeCode.ValkeyHashWithExpiry) output.int64(finiteOr(hash.expiresAtMs, VALKEY_NEVER));
    if (output.endsStep()) yield;
  }
}

function finiteOr(timeMs: number, none: number): number {
  return timeMs === NEVER ? none : timeMs;
}

/** Expired fields are loaded too. Active expiry deletes them, and thereby notifies the replicas. */
export const loaders: ValueType['loaders'] = {
  [ValueTypeCode.Hash]: (value) => loadPairs(value, (input, hash) => addPair(input, hash, NEVER)),
  [ValueTypeCode.HashListpack]: (value) => loadCompact(value, readListpack, 'Hash listpack', 2),
  [ValueTypeCode.HashZiplist]: (value) => loadCompact(value, readZiplist, 'Hash ziplist', 2),
  [ValueTypeCode.HashZipmap]: (value) => loadCompact(value, readZipmap, 'Zipmap', 2),
  [ValueTypeCode.HashMetadataPreRelease]: (value) => loadTimedPairs(value, 0),
  [ValueTypeCode.HashListpackExPreRelease]: loadTriples,
  [ValueTypeCode.HashMetadata]: (value) =>
    afterEarliest((earliestMs) => loadTimedPairs(value, earliestMs - 1)),
  [ValueTypeCode.HashListpackEx]: (value) => afterEarliest(() => loadTriples(value)),
  [ValueTypeCode.ValkeyHashWithExpiry]: (value) => loadPairs(value, addValkeyPair),
  ...templateLoaders,
};

export const fastLoaders: ValueType['fastLoaders'] = {
  [ValueTypeCode.HashListpack]: loadListpack,
  [ValueTypeCode.HashListpackEx]: loadTimedListpack,
};

function afterEarliest(load: (earliestMs: number) => LoadStep): LoadStep {
  let step: LoadStep | null = null;
  return (input) => {
    if (step !== null) return step(input);
    step = load(input.int64());
    return false;
  };
}

function loadPairs(value: Value, readPair: (input: RdbInput, hash: Hash) => boolean): LoadStep {
  const hash = new Hash(value);
  return distinct(
    value,
    (count) => hash.expect(count),
    (input) => readPair(input, hash),
    'Duplicate hash fields detected',
  );
}

function addPair(input: RdbInput, hash: Hash, atMs: number): boolean {
  return add(hash, input.range(loadedField), input.range(loadedValue), atMs);
}

function loadTimedPairs(value: Value, baseMs: number): LoadStep {
  return loadPairs(value, (input, hash) => {
    const distanceMs = input.lengthOf();
    return addPair(input, hash, distanceMs === 0 ? NEVER : checked(baseMs + distanceMs));
  });
}

/** Valkey allows later times than Redis. They lie more than 2000 years ahead. */
function addValkeyPair(input: RdbInput, hash: Hash): boolean {
  input.range(loadedField);
  input.range(loadedValue);
  const atMs = input.int64();
  return add(
    hash,
    loadedField,
    loadedValue,
    atMs === VALKEY_NEVER ? NEVER : checked(Math.min(atMs, MAX_EXPIRE_TIME_MS)),
  );
}

function loadTriples(value: Value): LoadStep {
  value.setVariant(HAD_TIMES);
  return loadCompact(value, readListpack, 'Hash listpack', 3);
}

function loadCompact(value: Value, read: CompactReader, name: string, stride: 2 | 3): LoadStep {
  const hash = new Hash(value);
  return compact(value, read, name, stride, (elements, i) => {
    const atMs = stride === 2 || elements.at(i + 2) === 0 ? NEVER : checked(elements.at(i + 2));
    add(hash, elements.range(i, loadedField), elements.range(i + 1, loadedValue), atMs, true);
  });
}

function loadListpack(value: Value, input: RdbInput): boolean {
  const { hashMaxListpackEntries, hashMaxListpackValue } = value.limits;
  const elements = listElements(input.blob());
  if (elements <= 0 || elements % 2 !== 0 || elements >> 1 > hashMaxListpackEntries) return false;
  return fillPacked(
    value,
    kernels.packNamed(elements, 2, limitForKernel(hashMaxListpackValue)),
    elements >> 1,
    input,
  );
}

function loadTimedListpack(value: Value, input: RdbInput): boolean {
  const { hashMaxListpackEntries, hashMaxListpackValue } = value.limits;
  // Skips the stored earliest time, which follows from the fields.
  input.skip(8);
  const elements = listElements(input.blob());
  if (elements <= 0 || elements % 3 !== 0 || elements > 3 * hashMaxListpackEntries) return false;
  value.setVariant(HAD_TIMES | HAS_EXTENSION);
  const length = kernels.packTimed(elements, limitForKernel(hashMaxListpackValue), MAX_EXPIRE_TIME_MS);
  return fillPacked(value, length, (elements / 3) | 0, input);
}

/** The formats of Redis have room for 48 bits, although its commands allow 46. */
function checked(atMs: PackedElement): number {
  if (typeof atMs !== 'number' || atMs < 0 || atMs >= 2 ** 48)
    return corrupt('Invalid expire time of a hash field');
  return Math.min(Math.max(atMs, 1), MAX_EXPIRE_TIME_MS);
}

function add(hash: Hash, field: ByteRange, value: ByteRange, atMs: number, isMissing = false): boolean {
  const isNew = isMissing
    ? hash.set(field.bytes, field.start, field.end, value.bytes, value.start, value.end, true)
    : hash.load(field, value);
  if (atMs !== NEVER) hash.setExpiry(atMs, true);
  field.clear();
  value.clear();
  return isNew;
}
