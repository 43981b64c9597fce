/** The memory limits that the shards would have on the machines of a future layout. */
import { limitOn } from '../../../member/decisions/memory-capacity.js';
import type { GroupView } from '../../../member/decisions/group-view.js';
import { shardName, type ShardedLayout } from '../../../member/model/shard-layout.js';
import { shortName } from '../../../member/model/member-list.js';
import type { PlannedMemoryLimit } from './slot-plan.js';

/**
 * By the name of the shard. Any of its servers can become the master, so the smallest machine decides.
 * @param future with its final divisors
 */
export function plannedMemoryLimits(
  groupView: GroupView,
  future: ShardedLayout,
): Map<string, PlannedMemoryLimit> {
  const limits = new Map<string, PlannedMemoryLimit>();
  for (const shard of future.shards) {
    let minLimit: PlannedMemoryLimit = { limitBytes: Infinity };
    for (const name of shard.target) {
      // The members check a machine that is unknown now before they move a shard there.
      const limitBytes = limitOn(groupView, name, shard.memoryDivisor, future) ?? Infinity;
      if (limitBytes < minLimit.limitBytes) minLimit = { limitBytes, machine: shortName(name) };
    }
    limits.set(shardName(shard), minLimit);
  }
  return limits;
}
