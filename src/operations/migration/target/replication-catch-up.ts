/** Waits for the writes that a follower, usually another process, is bringing to the target. */
import { delay } from '../../../base/platform/delay.js';
import { expectNoInterruption, type MigrationContext } from '../context.js';
import { TargetMigrationState } from './target-migration-state.js';

const POLL_MS = 5;
const MAX_POLL_MS = 100;
/** Without a batch for this long, no follower is running. */
const IDLE_MS = 2000;

export interface CatchUp {
  /** `reached`: the target has all writes that the source had when the wait began. */
  readonly outcome: 'reached' | 'idle' | 'lagging';
  readonly state: TargetMigrationState;
}

export async function catchUp(context: MigrationContext): Promise<CatchUp> {
  const { platform, source, target, waitMs } = context;
  const { clock, timers } = platform;
  const [goal, shards] = await Promise.all([source.shards(), target.shards()]);
  const startMs = clock.monotonicMs();
  let [progress, progressAtMs] = ['', startMs];
  for (;;) {
    expectNoInterruption(context);
    const state = await TargetMigrationState.read(target, shards);
    if (state.hasReached(goal)) return { outcome: 'reached', state };
    const nowMs = clock.monotonicMs();
    const batches = state.records.map(({ writer, batch, keys }) => `${writer} ${batch} ${keys}`).join();
    if (batches !== progress) [progress, progressAtMs] = [batches, nowMs];
    if (nowMs - progressAtMs >= IDLE_MS) return { outcome: 'idle', state };
    if (nowMs - startMs >= Math.max(waitMs, 2 * IDLE_MS)) return { outcome: 'lagging', state };
    await delay(timers, Math.min(POLL_MS + (nowMs - startMs) / 10, MAX_POLL_MS));
  }
}
