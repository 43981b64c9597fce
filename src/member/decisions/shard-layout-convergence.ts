/** The steps by which the members reach the layout's goal and replace machines. No step drops a replica without evidence. Pure. */
import {
  isShardedLayout,
  nextVersion,
  type Layout,
  type NamedShard,
  type Shard,
  type ShardedLayout,
} from '../model/shard-layout.js';
import { SHARD_SIZE, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';
import type { GroupView } from './group-view.js';
import { acceptorsOf } from './shard-layout-consensus.js';
import { labelsIn, leavingShards, nextLayout, zonesIn } from './cluster-shard-layout.js';
import { decidePlacement, recordedMemory } from './shard-layout-requests.js';
import { ShardMove } from './shard-move.js';

/** No server has this id. */
const NO_OWNER = '0';

/** Conditions that have lasted longer than a report can be outdated. */
export interface SustainedConditions {
  /** The shards to remove. */
  readonly drained: readonly Shard[];
  /** The machines that do not respond. */
  readonly silent: readonly MemberName[];
}

/** The shards that are removed when they have no slots. */
export function drainingShards(groupView: GroupView, layout: Layout): readonly Shard[] {
  if (isShardedLayout(layout)) return layout.shards.filter(({ isDraining }) => isDraining);
  const names = agreedNamesIn(groupView);
  return names === null ? [] : leavingShards(layout, names);
}

/** The step that the members take without an operator. Returns the same object if there is none. */
export function convergedLayout(groupView: GroupView, layout: Layout, facts: SustainedConditions): Layout {
  if (isShardedLayout(layout)) return convergedShards(groupView, layout, facts);
  const [names, { all }] = [agreedNamesIn(groupView), groupView];
  return names === null
    ? layout
    : nextLayout(layout, names, zonesIn(all), labelsIn(all), (shard) => facts.drained.includes(shard));
}

/** The list that all of its members run with; null if there is none. It may lack this member. */
function agreedNamesIn(groupView: GroupView): readonly MemberName[] | null {
  const { list } = groupView.successors?.[0] ?? groupView;
  return groupView.agreementOn(list) === null ? null : list.names;
}

function convergedShards(
  groupView: GroupView,
  layout: ShardedLayout,
  facts: SustainedConditions,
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
      shard.layoutEntry?.leaving === undefined ? [] : shard.members.filter((name) => !shard.isInSync(name)),
    ),
  );
  const shards = layout.shards.flatMap((shard, index) =>
    facts.drained.includes(shard)
      ? []
      : new ShardMove(groupView, shard, groupView.shards[index]).next(receivers),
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
  // A silent machine may still list a drained one, so this bookkeeping waits for all machines.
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
  const names = agreedNamesIn(groupView);
  if (names === null || layout.machines.every((name) => names.includes(name))) return null;
  const undrained = names.filter((name) => layout.drained?.includes(name) !== true);
  return undrained.length < SHARD_SIZE ? [...names] : undrained;
}

/** The other members get the new list by a restart, which is safe only after the replacement. So the new member's list suffices. */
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
