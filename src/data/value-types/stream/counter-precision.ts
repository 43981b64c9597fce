/** The counters of streams are doubles. Clients can set them to any 64-bit integer, which is rounded beyond 2^53. */
import { INT64_MAX } from '../../../base/resp/numbers.js';

/** The counter as a 64-bit integer for a reply or a file. A double rounds the maximum 64-bit integer up. */
export function exactCounter(counter: number): bigint {
  return counter < 2 ** 63 ? BigInt(counter) : INT64_MAX;
}
