/** The machine's clocks. */
import * as hooks from 'node:perf_hooks';
import type { Clock } from '../platform.js';

/** Read once, because the module's export is a getter, which would otherwise run at each clock reading. */
const { performance } = hooks;

export class NodeClock implements Clock {
  nowMs(): number {
    return Date.now();
  }

  monotonicMs(): number {
    return performance.now();
  }

  utcOffsetMs(atMs: number): number {
    return new Date(atMs).getTimezoneOffset() * -60_000;
  }
}
