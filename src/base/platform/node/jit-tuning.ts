/**
 * Makes V8 optimize functions sooner. A script runs hundreds of functions a few times each. With V8's thresholds a job queue
 * would run slower code, and keep the compiler busy, for its first tens of thousands of jobs.
 */
import { setFlagsFromString } from 'node:v8';

export function optimizeEarly(): void {
  // V8's default is 3000.
  setFlagsFromString('--invocation-count-for-turbofan=600');
}
