/** Repeats the steps of a resharding through failovers and restarts. */
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { ServeError } from '../../../member/model/errors.js';

const RETRY_MS = 500;
/** Enough for a failover, and for new servers to become a shard. */
export const STEP_LIMIT_MS = 120_000;
/** For steps in which servers load or copy all their data. */
export const COPY_LIMIT_MS = 3_600_000;

/** A step cannot succeed now. The message continues "because". */
export class NotYet extends Error {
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
  limitMs = STEP_LIMIT_MS,
): Promise<Result> {
  const { clock, timers } = context.platform;
  let endMs: number | null = null;
  for (let printed = ''; ; await delay(timers, RETRY_MS)) {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof NotYet)) throw error;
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
