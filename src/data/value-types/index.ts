/** The types of values by their codes. */
import type { EncodingLimits } from '../keyspace/encoding-limits.js';
import type { Entry } from '../keyspace/entry.js';
import { DetachedValue, HAS_EXTENSION, type TypeCode, type Value } from '../keyspace/value.js';
import type { Extension } from '../rdb/dialect.js';
import { unknownCode, unsupported } from '../rdb/errors.js';
import { ValueTypeCode } from '../rdb/format.js';
import type { RdbInput } from '../rdb/input.js';
import { HASH } from './hash/type.js';
import { LIST } from './list/type.js';

import { SET } from './set/type.js';

import { SORTED_SET } from './sorted-set/type.js';

import { STREAM } from './stream/type.js';
import { STRING } from './string/type.js';
import type { LoadStep, ValueType, FastLoader } from './value-type.js';

const TYPES: readonly ValueType[] = [STRING, LIST, SET, SORTED_SET, HASH, STREAM];

const BY_CODE: ValueType[] = [];
const BY_RDB_TYPE = new Map<number, { readonly code: TypeCode; readonly load: (value: Value) => LoadStep }>();
/** The fast loaders, indexed by the type's code in snapshots. */
const FAST_LOADERS = Array.from({ length: 512 }, (): { code: TypeCode; load: FastLoader } | null => null);
for (const type of TYPES) {
  for (const [rdbType, load] of Object.entries(type.fastLoaders))
    FAST_LOADERS[Number(rdbType)] = { code: type.code, load };
  BY_CODE[type.code] = type;
  for (const [rdbType, load] of Object.entries(type.loaders))
    BY_RDB_TYPE.set(Number(rdbType), { code: type.code, load });
}

/** The type of a value that exists. */
export function typeOf(value: Value): ValueType {
  return BY_CODE[value.type];
}

export function extensionOf(value: Value): Extension | null {
  return (value.variant & HAS_EXTENSION) === 0 ? null : typeOf(value).extension(value);
}

/** The commands that give a key its current value and expire time, whatever it was before. */
export function* commandsOfKey(entry: Entry): Iterable<readonly string[]> {
  const { key, expiresAtMs } = entry;
  yield ['DEL', key];
  if (entry.exists) yield* typeOf(entry).commands(key, entry);
  if (expiresAtMs !== null) yield ['PEXPIREAT', key, String(expiresAtMs)];
}

/** Short commands that create a value under a key that does not exist. A value that can change between them must be frozen. */
export function piecesOf(key: string, value: Value): Iterable<readonly string[]> {
  const type = typeOf(value);
  return (type.pieces ?? type.commands)(key, value);
}

/**
 * A value that is being read from a snapshot or a payload. It is a class, because V8 would soon allocate an object literal in the old
 * generation.
 */
export class Load {
  constructor(
    readonly value: DetachedValue,
    readonly step: LoadStep,
  ) {}
}

/** See {@link FastLoader}. The value has no block of its own. If the result is false, nothing was read. */
export function loadFast(rdbType: ValueTypeCode, value: DetachedValue, input: RdbInput): boolean {
  const loader = FAST_LOADERS[rdbType];
  if (loader === null) return false;
  const { mark } = input;
  value.type = loader.code;
  value.variant = 0;
  if (loader.load(value, input)) return true;
  input.rewind(mark);
  return false;
}

/** Throws MalformedPart for a type byte that does not exist or is not supported. */
export function beginLoad(rdbType: ValueTypeCode, version: number, limits: EncodingLimits): Load {
  const loader = BY_RDB_TYPE.get(rdbType);
  if (loader !== undefined) {
    const value = new DetachedValue(loader.code, limits);
    return new Load(value, loader.load(value));
  }
  if (rdbType === ValueTypeCode.ModulePreRelease)
    return unsupported('The value belongs to a module of a Redis pre-release');
  return unknownCode(rdbType & 0xff, version);
}

/** Whether writing the value takes more than a fraction of a millisecond, so that it is frozen and written in steps. */
export function needsSteps(value: Value): boolean {
  return value.sizeBytes > 64 * 1024 || value.size > 2048;
}
