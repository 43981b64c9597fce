/** Writes a value with its type byte, as snapshots and DUMP payloads have it. */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Value } from '../../../data/keyspace/value.js';
import type { RdbOutput } from '../../../data/rdb/output.js';
import { typeOf } from '../../../data/value-types/index.js';
import { NO_STEPS, type Steps } from '../../../data/value-types/value-type.js';

/** An entry gives its key without making a text of it. */
export type WrittenKey = string | Entry;

/**
 * Writes the type and the key immediately, and returns the steps that write the value.
 * @param key null for a payload
 */
export function beginValue(output: RdbOutput, key: WrittenKey | null, value: Value): Steps {
  const type = typeOf(value);
  output.byte(type.rdbType(value, output));
  if (typeof key === 'string') output.string(key);
  else if (key?.hasKeyRange === true) output.range(key.keyBytes, key.keyStart, key.keyStart + key.keyLength);
  else if (key !== null) output.string(key.key);
  return type.encode(value, output);
}

export function runToEnd(steps: Steps): void {
  if (steps !== NO_STEPS) while (steps.next().done !== true);
}
