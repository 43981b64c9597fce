/** Ends the trials at Ctrl-C or another signal that ends a process. */
import type { Platform } from '../../../../base/platform/platform.js';
import { onTerminationSignal } from '../../signals.js';

export class Interrupted extends Error {
  override readonly name = 'Interrupted';

  constructor(readonly signal: NodeJS.Signals) {
    super(`Interrupted by ${signal}`);
  }
}

/** The signal is aborted with {@link Interrupted}. `stop` restores the default effect of the system's signals. */
export function watchInterruption(platform: Platform): { interruption: AbortSignal; stop: () => void } {
  const controller = new AbortController();
  const stop = onTerminationSignal(platform, (signal) => controller.abort(new Interrupted(signal)));
  return { interruption: controller.signal, stop };
}

/** The result of `work`, unless the interruption comes first. */
export function unlessInterrupted<Result>(interruption: AbortSignal, work: Promise<Result>): Promise<Result> {
  const { promise, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => reject(interruption.reason);
  interruption.addEventListener('abort', onAbort);
  return Promise.race([work, promise]).finally(() => interruption.removeEventListener('abort', onAbort));
}
