/** The steps by which the members approach the goal of a sharded layout, and replace machines. None gives up a copy without evidence. Pure. */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { isPlaced, nextVersion, type NamedShard, type ShardedLayout } from '../model/layout.js';
import { SHARD_SIZE, type MemberName } from '../model/member-list.js';
import { hasSlots, type Report } from '../model/report.js';
import { shortageForMove } from './capacity.js';
import type { GroupView } from './group-view.js';
import { acceptorsOf } from './layout-consensus.js';
import { decidePlacement, recordedMemory } from './layout-requests.js';
import type { ShardView } from './shard-view.js';

/** No server has this id. */
const NO_OWNER = '0';

/** Conditions that have lasted longer than a report can be outdated. */
export interface LastingFacts {
  /** The shards to remove. */
  readonly drained: readonly NamedShard[];
  /** The machines that do not answer. */
  readonly silent: readonly MemberName[];
}

/** The shard's servers may be gone, so the masters of the other shards must account for all slots. */
export function hasNoSlots({ shards }: GroupView, shard: ShardView): boolean {
  const others = shards.filter((other) => other !== shard && other.isWritable);
  return (
    others.reduce((sum, { slotCount }) => sum + slotCount, 0) === SLOT_COUNT && !shard.servers.some(hasSlots)
  );
}

/** The step that the members take without an operator. It is the same object if there is none. */
export function convergedLayout(
  groupView: GroupView,
  layout: ShardedLayout,
  facts: LastingFacts,
): ShardedLayout {
  const machines = agreedMachines(groupView, layout) ?? machinesOfNewMember(groupView, layout, facts.silent);
  const next = machines && decidePlacement(groupView, layout, { machines });
  if (next !== null && typeof next !== 'string' && next !== layout) {
    // Only an operator's command drains a machine, and begins a change.
    const drained = layout.drained?.filter((name) => !next.machines.includes(name));
    return {
      ...next,
      shards: next.shards.map((shard) => withoutLostTargets(groupView, shard, layout, next)),
      drained,
      isChanging: layout.isChanging,
    };
  }
  const receivers = new Set(
    groupView.shards.flatMap((shard) =>
      shard.named?.leaving === undefined ? [] : shard.members.filter((name) => !shard.isInSync(name)),
    ),
  );
  const shards = layout.shards.flatMap((shard, index) =>
    facts.drained.includes(shard) ? [] : movedShard(groupView, shard, groupView.shards[index], receivers),
  );
  // A first owner that returns to its shard with an empty directory must not take those slots again.
  const firstOwners = layout.firstOwners.map((id, index) => {
    const [before, after] = [layout.shards, shards].map((all) =>
      all.find(({ number }) => number === index + 1),
    );
    return after !== undefined && before?.members.some((name) => !after.members.includes(name)) === true
      ? NO_OWNER
      : id;
  });
  // After a lost disk a bare majority can have an outdated layout, so bookkeeping alone waits for all machines.
  if (!acceptorsOf(layout).every((name) => groupView.reportOf(name) !== undefined))
    return nextVersion(layout, { shards, firstOwners });
  const isListed = (name: MemberName): boolean => groupView.all.some(({ list }) => list.names.includes(name));
  const drained = layout.drained?.filter(isListed);
  return nextVersion(layout, { shards, firstOwners, drained, memory: recordedMemory(layout, groupView.all) });
}

/** The machines that a new member's list lacks. The documented replacement of a lost machine begins with such a member. */
export function machinesReplacedBy(
  { name, list, agreedNames, phase }: Report,
  layout: ShardedLayout,
): MemberName[] {
  const isNew = agreedNames === undefined && phase === 'running' && layout.drained?.includes(name) !== true;
  return isNew ? layout.machines.filter((machine) => !list.names.includes(machine)) : [];
}

/** Null unless all members of a list agree that a machine has left. */
function agreedMachines(groupView: GroupView, layout: ShardedLayout): MemberName[] | null {
  // The proposer may be the machine that the others have unlisted.
  const { list } = groupView.successors?.[0] ?? groupView;
  if (layout.machines.every((name) => list.names.includes(name)) || groupView.agreementOn(list) === null)
    return null;
  const undrained = list.names.filter((name) => layout.drained?.includes(name) !== true);
  return undrained.length < SHARD_SIZE ? [...list.names] : undrained;
}

/** The others need a restart to get the new list, and that is safe only after the replacement. So the list of the new member suffices. */
function machinesOfNewMember(
  groupView: GroupView,
  layout: ShardedLayout,
  silent: readonly MemberName[],
): MemberName[] | null {
  for (const report of groupView.all) {
    const replaced = layout.machines.includes(report.name) ? [] : machinesReplacedBy(report, layout);
    if (replaced.length > 0 && replaced.every((name) => silent.includes(name)))
      return [...layout.machines.filter((name) => !replaced.includes(name)), report.name];
  }
  return null;
}

/** A draining shard needs three machines until its slots have left. */
function withoutLostTargets(
  groupView: GroupView,
  shard: NamedShard,
  before: ShardedLayout,
  after: ShardedLayout,
): NamedShard {
  if (shard.isDraining !== true) return shard;
  const free = after.machines.filter((name) => !shard.target.includes(name));
  const isLost = (name: MemberName): boolean =>
    !after.machines.includes(name) &&
    (before.machines.includes(name) || groupView.reportOf(name) === undefined);
  return { ...shard, target: shard.target.map((name) => (isLost(name) ? (free.shift() ?? name) : name)) };
}

/** @param receivers the machines that are copying a shard. Each copies one at a time. */
function movedShard(
  groupView: GroupView,
  shard: NamedShard,
  view: ShardView,
  receivers: Set<MemberName>,
): NamedShard {
  if (isPlaced(shard)) return shard;
  const { members, target, leaving } = shard;
  const surplus = members.filter((name) => !target.includes(name));
  const isLost = (name: MemberName): boolean =>
    surplus.includes(name) && groupView.reportOf(name) === undefined;
  const replacing = (former: MemberName, successor: MemberName): MemberName[] =>
    members.map((name) => (name === former ? successor : name));
  // Taking a move back changes no host.
  if (leaving !== undefined && target.includes(leaving) && surplus.length > 0) {
    const former = surplus.find((name) => !view.isInSync(name)) ?? surplus[0];
    return { ...shard, members: replacing(former, leaving), leaving: former };
  }
  const isEmpty = view.master?.hasData !== true && hasNoSlots(groupView, view);
  // A server may have the last copy of a write until a committed record lacks its vote.
  const isDispensable = (name: MemberName): boolean => isEmpty || view.hasVote(name) === false;
  const isSettled = (name: MemberName): boolean =>
    isLost(name) || (view.isInSync(name) && view.hasVote(name) === true);
  if (leaving !== undefined && view.isWritable && isDispensable(leaving) && members.every(isSettled))
    return { ...shard, leaving: undefined };
  if (surplus.length === 0) return { ...shard, members: target };

  const broken = surplus.find((name) => !view.isInSync(name));
  const dropped = surplus.find((name) => isLost(name) && isDispensable(name));
  const mayBegin =
    leaving === undefined &&
    view.isWritable &&
    members.every((name) => name === broken || isLost(name) || view.isInSync(name));
  const replaced =
    dropped ??
    (mayBegin
      ? (surplus.find(isLost) ?? broken ?? surplus.find((name) => name !== view.master?.name) ?? surplus[0])
      : undefined);
  if (replaced === undefined) return shard;
  const successor = target.find(
    (name) =>
      !members.includes(name) &&
      !receivers.has(name) &&
      groupView.reportOf(name)?.phase === 'running' &&
      shortageForMove(groupView, view, name) === null,
  );
  if (successor === undefined) return shard;
  receivers.add(successor);
  return {
    ...shard,
    members: replacing(replaced, successor),
    leaving: dropped === undefined ? replaced : leaving,
  };
}
