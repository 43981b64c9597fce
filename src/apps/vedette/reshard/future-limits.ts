/** The memory limits that the shards would have on the machines of a future layout. */
import { fieldsOf } from '../../../client/reply.js';
import { limitOn } from '../../../member/decisions/capacity.js';
import type { GroupView } from '../../../member/decisions/group-view.js';
import { ServeError } from '../../../member/model/errors.js';
import { shardedLayoutOf, shardName, type ShardedLayout } from '../../../member/model/layout.js';
import { serverAddress, shortName, type MemberName } from '../../../member/model/member-list.js';
import type { ShardMasters } from './shard-masters.js';
import type { FutureLimit } from './slot-plan.js';

/**
 * By the name of the shard. Any of its servers can become the master, so the smallest machine decides.
 * @param future with its final divisors
 * @throws NotYet, ServeError
 */
export async function futureLimits(
  masters: ShardMasters,
  groupView: GroupView,
  future: ShardedLayout,
): Promise<Map<string, FutureLimit>> {
  const limits = new Map<string, FutureLimit>();
  for (const shard of future.shards) {
    let smallest: FutureLimit = { limitBytes: Infinity };
    for (const name of shard.target) {
      const limitBytes =
        limitOn(groupView, name, shard.memoryDivisor, future) ??
        Math.ceil((await releasedBudgetBytes(masters, groupView, name)) / shard.memoryDivisor);
      if (limitBytes < smallest.limitBytes) smallest = { limitBytes, machine: shortName(name) };
    }
    limits.set(shardName(shard), smallest);
  }
  return limits;
}

/** A member of 0.5.0 does not report its memory, so one of its servers is asked. @throws NotYet, ServeError */
async function releasedBudgetBytes(
  masters: ShardMasters,
  groupView: GroupView,
  name: MemberName,
): Promise<number> {
  const server = groupView.servers.find((each) => each.name === name && each.view !== null);
  if (server?.shard === undefined) {
    // The last check, before any limit is lowered, asks the servers that run there by then.
    if (
      shardedLayoutOf(groupView.group)?.machines.includes(name) === true ||
      groupView.reportOf(name) === undefined
    )
      return Infinity;
    throw new ServeError(
      'REFUSED',
      `${name} runs an earlier release, which does not report its memory. Upgrade it first.`,
    );
  }
  const address = serverAddress(name, { list: groupView.list, shard: server.shard });
  const goal = { name: shardName(server.shard), isDraining: false, master: address };
  const reply = await masters.call(goal, ['CONFIG', 'GET', 'maxmemory']);
  return Number(fieldsOf(reply)?.get('maxmemory')) || Infinity;
}
