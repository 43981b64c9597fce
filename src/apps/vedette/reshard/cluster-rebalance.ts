/** Rebalances members with `--cluster`. They derive their shards from the list, so only slots have to move. */
import { delay } from '../../../base/platform/delay.js';
import {
  describeMove,
  DRY_RUN_RESULT,
  NO_SLOT_MOVES,
  type ReshardContext,
  type ReshardRequest,
} from './context.js';
import { expectRolledOut, goalsOfCluster, removesShards } from './desired-shard-states.js';
import { retry } from './retry.js';
import { isNearlyEven, planMoves, shortagesAfter, type Move, type ShardLoad } from './slot-plan.js';
import { SlotReconciler } from './slot-reconciler.js';

/** The job of an earlier rollout may still be moving slots to the departing shards. Its moves become visible within this time. */
const QUIET_MS = 5000;

/** @throws ServeError */
export async function rebalanceCluster(context: ReshardContext, request: ReshardRequest): Promise<void> {
  const { members, phase } = request;
  if (phase === 'before' && !(await retry(context, () => mustDrain(context, request))))
    return context.print(NO_SLOT_MOVES);
  const reconciler = new SlotReconciler(context, async () =>
    goalsOfCluster(await context.readReports(), members),
  );
  const movesFor = (shards: readonly ShardLoad[]): Move[] => (isNearlyEven(shards) ? [] : planMoves(shards));
  const shards = await retry(context, () =>
    reconciler.readFitting((all) => shortagesAfter(all, movesFor(all))),
  );
  const moves = movesFor(shards);
  for (const move of moves) context.print(describeMove(move, request));
  if (request.isDryRun) return context.print(moves.length === 0 ? NO_SLOT_MOVES : DRY_RUN_RESULT);
  if (moves.length > 0 || shards.some(({ hasOpenSlots }) => hasOpenSlots)) await reconciler.run();
  else context.print(NO_SLOT_MOVES);
  // The caller stops the leaving members as soon as this command succeeds.
  if (phase === 'before') {
    do await delay(context.platform.timers, QUIET_MS);
    while (await reconciler.run());
  }
}

/** The rollout may be the one that repairs the cluster, so this waits for members only if a shard leaves. */
async function mustDrain(context: ReshardContext, { members = [] }: ReshardRequest): Promise<boolean> {
  const reports = await context.readReports();
  if (!removesShards(reports, members)) return false;
  expectRolledOut(reports, reports[0].list.names);
  return true;
}
