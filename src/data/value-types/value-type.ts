/** The descriptor of a value type: all that code outside of the type's commands needs to know about it. */
import type { TypeCode, Value } from '../keyspace/value.js';
import type { Extension } from '../rdb/dialect.js';
import type { ValueTypeCode } from '../rdb/format.js';
import type { RdbInput } from '../rdb/input.js';
import type { RdbOutput } from '../rdb/output.js';
import type { Digest } from './digest.js';

export type TypeName = 'string' | 'list' | 'set' | 'zset' | 'hash' | 'stream';

/** Work that pauses whenever {@link RdbOutput.endsStep} says so. */
export type Steps = Generator<void, void>;

/** The empty steps of a value that was written in one go. Creating a generator costs more than writing a small value. */
export const NO_STEPS: Steps = (function* () {})();

/**
 * Reads the next piece of a value, and returns true when the value is complete. It reads a whole piece before it changes
 * anything, because the input may end in the middle, and the step then runs again.
 */
export type LoadStep = (input: RdbInput) => boolean;

/**
 * Reads a typical small value in one call, without creating an object. Returns false, and leaves the value empty, for a value that needs
 * its {@link LoadStep}s, including a corrupt one.
 */
export type FastLoader = (value: Value, input: RdbInput) => boolean;

export interface ValueType<Handle = unknown> {
  readonly code: TypeCode;
  /** The reply of TYPE. */
  readonly name: TypeName;
  /** Makes the object through which commands use a value; see {@link handleOf}. */
  readonly open: (value: Value) => Handle;
  /** The reply of OBJECT ENCODING: the encoding that the value would have in Redis. */
  readonly encoding: (value: Value) => string;
  /** The number of allocations that Redis would free. */
  readonly freeEffort: (value: Value) => number;
  /** Adds the content to a digest, as Redis's DEBUG DIGEST does. */
  readonly digest: (value: Value, digest: Digest) => void;
  /** The newest extension of the RDB format that a value with the variant HAS_EXTENSION needs. */
  readonly extension: (value: Value) => Extension | null;
  /** Whether Redis and Valkey versions disagree on the listpack form of one of the elements; see `isBorderLength`. */
  readonly hasBorderElement: (value: Value) => boolean;
  /** The type byte of {@link encode}. */
  readonly rdbType: (value: Value, output: RdbOutput) => ValueTypeCode;
  /**
   * Writes the value without type and key, immediately or in the returned steps. A value that can change between the steps must be frozen.
   */
  readonly encode: (value: Value, output: RdbOutput) => Steps;
  /** For each form in snapshots: fills an empty value. The checks are Redis's, such as that for duplicates. */
  readonly loaders: Readonly<Partial<Record<ValueTypeCode, (value: Value) => LoadStep>>>;
  readonly fastLoaders: Readonly<Partial<Record<ValueTypeCode, FastLoader>>>;
  /** The commands that Redis writes for a key with `aof-use-rdb-preamble no`. */
  readonly commands: (key: string, value: Value) => Iterable<readonly string[]>;
  /** The commands that send a value in pieces, if {@link commands} are too long for that or lose a part of it. */
  readonly pieces?: (key: string, value: Value) => Iterable<readonly string[]>;
}

/**
 * The handle of a value of this type. It is made once for each Value object, and an entry is reused for other keys, so a handle keeps
 * nothing but the position of its last lookup.
 */
export function handleOf<Handle>(value: Value, type: ValueType<Handle>): Handle {
  const handles = (value.handles ??= [null, null, null, null, null, null, null]);
  return (handles[type.code] ??= type.open(value)) as Handle;
}

/** AOF_REWRITE_ITEMS_PER_CMD in Redis. */
const ITEMS_PER_COMMAND = 64;

/** A quarter of the lowest `proto-max-bulk-len` and `client-query-buffer-limit`. */
export const MAX_PIECE_BYTES = 256 * 1024;

/** Commands with up to 64 items each. Only a single item exceeds the size of a piece. @param next gives the arguments of the next item */
export function* inGroups(head: readonly string[], count: number, next: () => string[]): Iterable<string[]> {
  let [args, itemCount, sizeBytes] = [[...head], 0, 0];
  for (let index = 0; index < count; index++) {
    const item = next();
    const itemBytes = item.reduce((sum, { length }) => sum + length, 0);
    if (itemCount === ITEMS_PER_COMMAND || (itemCount > 0 && sizeBytes + itemBytes > MAX_PIECE_BYTES)) {
      yield args;
      [args, itemCount, sizeBytes] = [[...head], 0, 0];
    }
    for (const word of item) args.push(word);
    itemCount++;
    sizeBytes += itemBytes;
  }
  if (itemCount > 0) yield args;
}
