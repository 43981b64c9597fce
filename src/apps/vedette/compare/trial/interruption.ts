/** Ends the trials at Ctrl-C or another signal that ends a process. */
import type { Platform } from '../../../../base/platform/platform.js';
import { onTerminationSignal } from '../../signals.js';

export class Interrupted extends Error {
  override readonly name = 'Interrupted';

  constructor(readonly signal: NodeJS.Signals) {
    super(`Interrupted by ${signal}`);
  }
}

export class Interruption {
  private interrupted: Interrupted | null = null;
  private readonly signalled: Promise<never>;
  private stopListening: () => void = () => undefined;

  constructor(platform: Pick<Platform, 'processes'>) {
    this.signalled = new Promise((_, reject) => {
      this.stopListening = onTerminationSignal(platform, (signal) => {
        this.interrupted ??= new Interrupted(signal);
        reject(this.interrupted);
      });
    });
    // Between two trials no code awaits this promise. `check` reports the signal then.
    this.signalled.catch(() => undefined);
  }

  /** @throws Interrupted */
  check(): void {
    if (this.interrupted !== null) throw this.interrupted;
  }

  /** The result of `work`; rejects with {@link Interrupted} when the signal comes first. */
  async unless<Result>(work: Promise<Result>): Promise<Result> {
    return Promise.race([work, this.signalled]);
  }

  /** Restores the default effect of the signals. */
  stop(): void {
    this.stopListening();
  }
}
