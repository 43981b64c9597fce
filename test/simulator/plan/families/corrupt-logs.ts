/** The log of a member stays well-formed, but loses its end or gets a flipped bit. */
import { between, oneOf } from '../draw.js';
import { drawMachine } from '../draw-served-plan.js';
import type { ServedPlan } from '../plan.js';
import { drawTimes, withFaults, type Family } from './family.js';

/** A truncation must remove writes that are certainly synced. */
const EARLIEST_MS = 3000;

export const corruptLogs: Family<ServedPlan> = {
  name: 'corrupt-logs',
  share: 0.08,
  add(plan, random) {
    const harm = oneOf(random, ['cut', 'emptied', 'flipped'] as const);
    const target = drawMachine(random, plan.topology);
    const atMs = between(random, EARLIEST_MS, Math.max(plan.chaosMs, 2 * EARLIEST_MS));
    const { forMs } = drawTimes(random, plan);
    return withFaults({ ...plan, chaosMs: Math.max(plan.chaosMs, atMs + forMs) }, [
      { kind: 'damage', target, file: 'log', harm, atMs, forMs },
    ]);
  },
};
