/** What `vedette group accept-loss` would do at a member, and what that loses. Pure. */
import { SlotSet } from '../../../cluster/view/slots.js';
import { acceptLossRefusal } from '../../../member/decisions/accept-loss-preconditions.js';
import { abandonedMachines, forcedLayout } from '../../../member/decisions/forced-shard-layout.js';
import { GroupView } from '../../../member/decisions/group-view.js';
import { LocalGroupView } from '../../../member/decisions/local-group-view.js';
import {
  describeLostSlots,
  describeShard,
  dataStateOf,
  planRecovery,
  unclaimedSlots,
  undecidedShards,
} from '../../../member/decisions/slot-recovery-plan.js';
import type { ShardView } from '../../../member/decisions/shard-view.js';
import { shardName, type ShardId } from '../../../member/model/shard-layout.js';
import type { MemberName } from '../../../member/model/member-list.js';
import { describeBlocker } from '../../../member/model/status-report.js';
import { counted } from '../../../base/text/format.js';

export interface LossPlan {
  /** The version of the layout that outranks those on the lost disks; null outside a cluster, or if the layout cannot change. */
  readonly forcedVersion: number | null;
  /** The machines that this layout gives up without a majority. */
  readonly abandoned: readonly MemberName[];
  /** The member's servers that become masters with their data. */
  readonly promotions: readonly LocalGroupView[];
  /** The shards without any data, which restart empty. */
  readonly emptied: readonly ShardView[];
  /** The slots that lose all keys. */
  readonly lostSlots: SlotSet;
  /** Why the other servers of the member stay as they are. */
  readonly refusals: readonly string[];
}

export function planLoss(groupView: GroupView): LossPlan {
  const { localMember, group, contacts } = groupView;
  const { layout } = group;
  const forced = layout && forcedLayout(groupView, layout);
  if (layout === null || forced === null)
    return { forcedVersion: null, abandoned: [], ...planShards(groupView) };
  return {
    forcedVersion: forced.version,
    abandoned: abandonedMachines(groupView, layout),
    ...planShards(new GroupView(localMember, { ...group, layout: forced }, contacts)),
  };
}

function planShards(groupView: GroupView): Omit<LossPlan, 'forcedVersion' | 'abandoned'> {
  const { localMember, list } = groupView;
  const promotions: LocalGroupView[] = [];
  const refusals = new Map<ShardView, string>();
  const lost = new SlotSet();
  for (const local of localMember.servers.flatMap(({ shard }) => LocalGroupView.of(groupView, shard) ?? [])) {
    const blocker = blockerAt(local);
    const plan = blocker ?? (list.isCluster ? planRecovery(groupView, local.shard, local.localServer) : null);
    if (typeof plan === 'string') {
      refusals.set(local.shard, refusalOf(local, plan));
      continue;
    }
    promotions.push(local);
    if (plan !== null) lost.addAll(plan.lost);
  }
  const unclaimed = list.isCluster ? unclaimedSlots(groupView) : lost;
  const undecided = undecidedShards(groupView).filter(
    (shard) => !promotions.some((each) => each.shard === shard),
  );
  const isTotal = unclaimed !== null && unclaimed.size > 0 && undecided.length === 0;
  const emptied = isTotal
    ? groupView.shards.filter((shard) => dataStateOf(groupView, shard) === 'empty')
    : [];
  for (const shard of emptied) refusals.delete(shard);
  return {
    promotions,
    emptied,
    lostSlots: isTotal ? unclaimed : lost,
    refusals: [...refusals.values()],
  };
}

export function refusalOf({ localServer }: LocalGroupView, reason: string): string {
  return `${prefixOf(localServer.shard)}${localServer.name} cannot be promoted: ${reason}`;
}

export function prefixOf(shard: ShardId | undefined): string {
  return shard === undefined ? '' : `${shardName(shard)}: `;
}

/** @param formatTime takes a Unix time in milliseconds */
export function describeExtent(
  { abandoned, promotions, emptied, lostSlots }: LossPlan,
  formatTime: (ms: number) => string,
): string[] {
  const lines = promotions.map(({ localServer: { name, shard, hasData, dataset } }) => {
    if (!hasData) return `${name} has no data, so all keys are lost.`;
    const data = dataset === undefined ? 'the data' : `the ${counted(dataset.keyCount, 'key')}`;
    const end =
      dataset?.lastWriteMs === undefined
        ? ''
        : `, and has stored nothing since ${formatTime(dataset.lastWriteMs)}`;
    return `${prefixOf(shard)}This continues with ${data} of ${name}, which may lack the last writes${end}.`;
  });
  if (abandoned.length > 0) lines.unshift(`This takes ${abandoned.join(', ')} out of the layout.`);
  for (const shard of emptied)
    lines.push(`No running member has data of ${describeShard(shard)}, so it begins empty.`);
  if (lostSlots.size > 0)
    lines.push(
      `This gives up ${describeLostSlots(lostSlots)} (${counted(lostSlots.size, 'slot')}), because no running server has their data.`,
    );
  return lines;
}

function blockerAt(local: LocalGroupView): string | null {
  const { groupView, localServer, shard } = local;
  if (localServer.trouble !== undefined) return describeBlocker(localServer.trouble);
  const blocker = acceptLossRefusal(local);
  if (blocker !== null || localServer.hasData || !groupView.list.isCluster) return blocker;
  if (shard.members.length === 0) return 'it is a spare';
  const silent = shard.members.filter((name) => shard.viewOf(name) === null);
  if (silent.length > 0)
    return `it has no data, and ${silent.join(' and ')} may have them. Start each member of the shard, with an empty data directory if its disk is lost`;
  const [undecided] = undecidedShards(groupView);
  return undecided === undefined
    ? 'it has no data'
    : `it has no data, and ${describeShard(undecided)} has to be recovered first`;
}
