/**
 * Makes V8 optimize functions sooner. A script runs hundreds of functions a few times each. With V8's thresholds a job queue
 * would run slower code, and keep the compiler busy, for its first tens of thousands of jobs.
 */
import { setFlagsFromString } from 'node:v8';

/** V8's default thresholds are 67584 and 3000. */
const BY_BYTECODE = '--interrupt-budget=25000';
const BY_CALLS = '--invocation-count-for-turbofan=600';
/** By Node's major version, because V8 prints an error for a flag that it does not know. */
const FLAGS: Readonly<Record<string, string | undefined>> = {
  20: BY_BYTECODE,
  22: BY_CALLS,
  24: BY_CALLS,
  26: BY_CALLS,
};

export function optimizeEarly(): void {
  const flag = FLAGS[process.versions.node.split('.')[0]];
  if (flag !== undefined) setFlagsFromString(flag);
}
