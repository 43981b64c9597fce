/** Waits for a condition with a time limit, and reports the reason of a timeout. */
import { delay } from '../platform/delay.js';
import type { Platform } from '../platform/platform.js';
import { LabError } from './errors.js';

const CHECK_INTERVAL_MS = 10;

/**
 * Waits until the condition is met.
 * @param condition returns null if it is met, otherwise the problem as text. An exception counts as a problem.
 */
export async function waitUntil(
  platform: Pick<Platform, 'timers' | 'clock'>,
  limitMs: number,
  condition: () => Promise<string | null>,
): Promise<void> {
  const startMs = platform.clock.monotonicMs();
  for (;;) {
    const missing = await condition().catch((error: Error) => {
      if (error instanceof LabError) throw error;
      return error.message;
    });
    if (missing === null) return;
    if (platform.clock.monotonicMs() - startMs > limitMs) {
      throw new LabError('NOT_READY', `Not ready in ${Math.round(limitMs)} ms: ${missing}`);
    }
    await delay(platform.timers, CHECK_INTERVAL_MS);
  }
}
