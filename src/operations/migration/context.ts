/** What all steps of a migration share. */
import { delay } from '../../base/platform/delay.js';
import type { Platform } from '../../base/platform/platform.js';
import { asMigrationError, MigrationError } from './errors.js';
import type { MigrationSide } from './migration-side.js';

export const RETRY_PAUSE_MS = 250;

export type MigrationEvent =
  | { readonly event: 'notice' | 'warning'; readonly text: string }
  | { readonly event: 'copying'; readonly keys: number; readonly totalKeys: number; readonly bytes: number }
  | { readonly event: 'copied'; readonly keys: number; readonly bytes: number; readonly durationMs: number }
  | { readonly event: 'following'; readonly lagBytes: number; readonly lagMs: number }
  | { readonly event: 'verifying'; readonly keys: number; readonly targetKeys?: number };

/** Resolves if the operator agrees to what the sentences describe, and rejects otherwise. */
export type Confirm = (consequence: string) => Promise<void>;

/** A termination signal must not leave both sides closed. */
export interface Interruption {
  /** From now on a signal does not end the process. Called before a step's first change. */
  defer(): void;
  readonly isRequested: boolean;
}

export interface TargetContext {
  readonly platform: Platform;
  readonly target: MigrationSide;
  /** How long a step waits for a failover, or for the target to catch up. */
  readonly waitMs: number;
  readonly onEvent: (event: MigrationEvent) => void;
  readonly interruption?: Interruption;
}

export interface MigrationContext extends TargetContext {
  readonly source: MigrationSide;
}

/** Called wherever a step can still be undone. */
export function expectNoInterruption({ interruption }: TargetContext): void {
  if (interruption?.isRequested === true)
    throw new MigrationError('INTERRUPTED', 'The step was interrupted.');
}

/** Repeats work that a failover has interrupted, until `waitMs` after its first failure. */
export async function retrying<Result>(
  { platform: { clock, timers }, waitMs }: Pick<TargetContext, 'platform' | 'waitMs'>,
  work: () => Promise<Result>,
): Promise<Result> {
  for (let endMs: number | null = null; ; await delay(timers, RETRY_PAUSE_MS)) {
    try {
      return await work();
    } catch (thrown) {
      const error = asMigrationError(thrown);
      endMs ??= clock.monotonicMs() + waitMs;
      if (error.code !== 'UNAVAILABLE' || clock.monotonicMs() >= endMs) throw error;
    }
  }
}
