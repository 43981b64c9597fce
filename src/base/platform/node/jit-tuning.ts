/**
 * Makes V8 optimize functions sooner. A process does that only once it has such work, because the compilers would cost an idle one 10 MB.
 */
import { setFlagsFromString } from 'node:v8';
import type { Workload } from '../platform.js';

const pendingFlags = new Map<Workload, readonly string[]>([
  // Most functions of a write run only once for a batch. V8's defaults are 400 and 500 calls.
  ['writes', ['--invocation-count-for-maglev=100', '--minimum-invocations-after-ic-update=100']],
  // A script runs hundreds of functions a few times each. With V8's 3000 calls a job queue would run slower code, and keep the compiler
  // busy, for its first tens of thousands of jobs.
  ['scripts', ['--invocation-count-for-turbofan=600']],
]);

export function optimizeEarly(workload: Workload): void {
  const flags = pendingFlags.get(workload);
  if (flags === undefined) return;
  pendingFlags.delete(workload);
  for (const flag of flags) setFlagsFromString(flag);
}
