/** Retries the steps of a resharding across failovers and restarts. */
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { ServeError } from '../../../member/model/errors.js';

const RETRY_MS = 500;
/** The default timeout of a step: enough for a failover, and for new servers to form a shard. */
export const STEP_TIMEOUT_MS = 120_000;
/** The timeout of steps in which servers load or resynchronize all their data. */
export const FULL_SYNC_TIMEOUT_MS = 3_600_000;

/** The message is a clause that can follow the word "because". */
export class RetryableError extends Error {
  override readonly name = 'NotYet';
}

export interface RetryContext {
  readonly platform: Pick<Platform, 'clock' | 'timers'>;
  print(line: string): void;
}

/** @param limitMs counts from the first failure @throws ServeError */
export async function retry<Result>(
  context: RetryContext,
  step: () => Promise<Result>,
  limitMs = STEP_TIMEOUT_MS,
): Promise<Result> {
  const { clock, timers } = context.platform;
  let endMs: number | null = null;
  for (let printed = ''; ; await delay(timers, RETRY_MS)) {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof RetryableError)) throw error;
      const { message } = error;
      endMs ??= clock.monotonicMs() + limitMs;
      if (clock.monotonicMs() > endMs)
        throw new ServeError(
          'REFUSED',
          `stopped, because ${message}. Keep all members running, and run the command again to continue.`,
        );
      if (message !== printed) context.print(`Waiting, because ${message}.`);
      printed = message;
    }
  }
}
