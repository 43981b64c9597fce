/** Writes a value with its type byte, as snapshots and DUMP payloads have it. */
import type { Value } from '../../keyspace/value.js';
import type { RdbOutput } from '../../rdb/output.js';
import { typeOf } from '../../value-types/index.js';
import type { Steps } from '../../value-types/value-type.js';

/**
 * Writes the type and the key at once, and returns the steps that write the value.
 * @param key null for a payload
 */
export function beginValue(output: RdbOutput, key: string | null, value: Value): Steps {
  const type = typeOf(value);
  output.byte(type.rdbType(value, output));
  if (key !== null) output.string(key);
  return type.encode(value, output);
}

export function runToEnd(steps: Steps): void {
  while (steps.next().done !== true);
}
