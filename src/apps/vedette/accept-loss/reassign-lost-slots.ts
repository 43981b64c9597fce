/** Assigns unowned slots to the shards that lost them, or else to the master with the fewest slots. */
import { SlotSet } from '../../../cluster/view/slots.js';
import { GroupView } from '../../../member/decisions/group-view.js';
import { describeShard, dataStateOf, unclaimedSlots } from '../../../member/decisions/slot-recovery-plan.js';
import type { ShardView } from '../../../member/decisions/shard-view.js';
import { ServeError } from '../../../member/model/errors.js';
import { serverName, type MemberName } from '../../../member/model/member-list.js';
import { formatSlots } from '../../../cluster/view/slot-ranges.js';
import { RetryableError, retry, type RetryContext } from '../reshard/retry.js';
import type { MemberClient } from '../serve/member-client.js';

/** @throws ServeError */
export async function reopenLostSlots(
  access: MemberClient,
  context: RetryContext,
  member: MemberName,
  emptied: readonly ShardView[],
  lostSlots: SlotSet,
): Promise<void> {
  for (const { layoutEntry } of emptied) {
    if (layoutEntry === undefined) continue;
    const subject = JSON.stringify({ number: layoutEntry.number, since: layoutEntry.since });
    await retry(context, () => access.request(member, 'empty-shard', subject).catch(postpone));
  }
  const isFormer = ({ layoutEntry }: ShardView): boolean =>
    layoutEntry !== undefined &&
    emptied.some(
      (each) =>
        each.layoutEntry?.number === layoutEntry.number && each.layoutEntry.since === layoutEntry.since,
    );
  await retry(context, async () => {
    const groupView = GroupView.of(await access.fetchAllReports(member).catch(postpone));
    if (groupView === null || groupView.shards.some(isFormer))
      throw new RetryableError('the members do not have the new layout');
    const slots = [...(unclaimedSlots(groupView) ?? lostSlots).intersection(lostSlots)];
    if (slots.length === 0) return;
    const [shard, ...others] = recipientsIn(groupView);
    const share = formatSlots(SlotSet.of(slots.slice(0, Math.ceil(slots.length / (others.length + 1)))));
    const name =
      (dataStateOf(groupView, shard) === 'led' ? shard.leader?.name : masterAmongEmpty(shard)) ??
      shard.members[0];
    await access
      .request(name, 'adopt-slots', serverName(name, shard.layoutEntry?.number), share)
      .catch(postpone);
    throw new RetryableError(`${describeShard(shard)} is taking slots ${share}`);
  });
}

/** @throws RetryableError */
function recipientsIn(groupView: GroupView): ShardView[] {
  const { shards } = groupView;
  const starting = shards.find((shard) => dataStateOf(groupView, shard) === 'unknown');
  if (starting !== undefined)
    throw new RetryableError(`the servers of ${describeShard(starting)} are starting`);
  const slotless = shards.filter(({ slotCount }) => slotCount === 0);
  const staying = slotless.filter(({ layoutEntry }) => layoutEntry?.isDraining !== true);
  if (staying.length > 0) return staying;
  return slotless.length > 0 ? slotless : shards.toSorted((a, b) => a.slotCount - b.slotCount).slice(0, 1);
}

function masterAmongEmpty(shard: ShardView): MemberName | undefined {
  return shard.members.find((name) => shard.viewOf(name)?.master === null);
}

/** The request has already been validated, so the error is caused by the current state of the members. */
function postpone(error: unknown): never {
  throw error instanceof ServeError ? new RetryableError(error.message) : error;
}
