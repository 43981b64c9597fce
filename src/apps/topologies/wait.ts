/** Waits for a condition with a time limit, and reports the reason of a timeout. */
import { delay } from '../../base/platform/delay.js';
import type { Platform } from '../../base/platform/platform.js';
import { LabError } from './errors.js';

const MIN_POLL_INTERVAL_MS = 10;
const MAX_POLL_INTERVAL_MS = 500;
const DEFAULT_LIMIT_MS = 30_000;
const LIMIT_VARIABLE = 'VEDETTE_WAIT_LIMIT_MS';

/**
 * The default time limit of waits. An environment variable can raise it for all tests on a slow machine.
 * @throws TypeError
 */
export function defaultLimitMs({ processes }: Pick<Platform, 'processes'>): number {
  const text = processes.environment[LIMIT_VARIABLE] ?? '';
  if (text === '') return DEFAULT_LIMIT_MS;
  if (/^[0-9]+$/.test(text)) return Number(text);
  throw new TypeError(`${LIMIT_VARIABLE} must be a number of milliseconds, not '${text}'`);
}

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
    const checkedAtMs = platform.clock.monotonicMs();
    const missing = await condition().catch((error: Error) => {
      if (error instanceof LabError) throw error;
      return error.message;
    });
    if (missing === null) return;
    const nowMs = platform.clock.monotonicMs();
    if (nowMs - startMs > limitMs) {
      throw new LabError('NOT_READY', `Not ready in ${Math.round(limitMs)} ms: ${missing}`);
    }
    // Polls less often after a slow check, because the machine is busy and the members need the CPU more.
    await delay(
      platform.timers,
      Math.min(Math.max(MIN_POLL_INTERVAL_MS, 2 * (nowMs - checkedAtMs)), MAX_POLL_INTERVAL_MS),
    );
  }
}
