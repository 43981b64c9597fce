/** The versions of a sharded layout: the first one, those that an operator requests, and the steps to their targets. Pure. */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import {
  hostsIn,
  isPlaced,
  memoryDivisorOf,
  serverId,
  shardName,
  type LayoutRequest,
  type NamedShard,
  type ShardedLayout,
} from '../model/layout.js';
import { problemOfList, SHARD_SIZE, type MemberName } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import { hasSlots, type Report } from '../model/report.js';
import type { GroupView } from './group-view.js';
import { zonesIn, type ZoneOf } from './layout.js';
import type { ShardView } from './shard-view.js';
import { placeShards } from './placement.js';

/** No server has this id. */
const NO_OWNER = '0';

/** @param reports those of all members */
export function firstShardedLayout(reports: readonly Report[], shardCount: number): ShardedLayout {
  const machines = reports.map(({ name }) => name);
  const empty = { version: 0, firstOwners: [], shards: [], machines, isChanging: false };
  const layout = requestedLayout(empty, { shardCount }, zonesIn(reports));
  const firstOwners = layout.shards.map((shard) =>
    serverId(reports[machines.indexOf(shard.members[0])].id, shard),
  );
  return { ...layout, firstOwners, isChanging: false };
}

export function shardCountOf({ shards }: ShardedLayout): number {
  return shards.filter(({ isDraining }) => isDraining !== true).length;
}

/** The result of `change-layout`. Like the other functions here, it returns the same object if nothing changes. */
export function requestedLayout(
  layout: ShardedLayout,
  request: LayoutRequest,
  zoneOf: ZoneOf,
): ShardedLayout {
  const { shardCount = shardCountOf(layout), machines = layout.machines } = request;
  const present = Array.from({ length: shardCount }, (_, index) =>
    layout.shards.find(({ number }) => number === index + 1),
  );
  const targets = placeShards(
    machines.map((name) => ({ name, zone: zoneOf(name) })),
    present.map((shard) => shard?.target ?? []),
    shardCount,
  );
  const memoryDivisor = memoryDivisorOf(targets);
  const kept = targets.map((target, index): NamedShard => {
    const shard = present[index];
    if (shard === undefined)
      return { number: index + 1, since: layout.version + 1, members: target, target, memoryDivisor };
    // A shard needs its former limit until its slots have left, and its new one before slots arrive.
    return {
      ...shard,
      target,
      isDraining: undefined,
      memoryDivisor: Math.min(shard.memoryDivisor, memoryDivisor),
    };
  });
  const draining = layout.shards
    .filter(({ number }) => number > shardCount)
    .map((shard) => ({ ...shard, target: shard.members, isDraining: true }));
  return nextVersion(layout, {
    shards: [...kept, ...draining],
    machines: machines.toSorted(),
    isChanging: true,
  });
}

/** The layout after `change-layout`, or the reason against it. */
export function decideChange(
  groupView: GroupView,
  layout: ShardedLayout,
  request: LayoutRequest,
): ShardedLayout | string {
  const { shardCount = shardCountOf(layout), machines = layout.machines } = request;
  const problemOf = (names: readonly MemberName[]): string | null =>
    problemOfList({ names, witnesses: [], isCluster: true, shardCount });
  // The machines that leave need their ports until the end.
  const problem = problemOf(machines) ?? problemOf([...new Set([...machines, ...hostsIn(layout)])]);
  if (problem !== null) return problem;
  const added = machines.filter((name) => !layout.machines.includes(name));
  const unlisted = added.find(
    (name) => !groupView.all.some((other) => other.name !== name && other.list.names.includes(name)),
  );
  if (unlisted !== undefined) return `${unlisted} is not in the --members of the others`;
  const silent = machines.filter((name) => groupView.reportOf(name) === undefined);
  const isRepeated =
    shardCount === shardCountOf(layout) && added.length === 0 && machines.length === layout.machines.length;
  if (isRepeated && silent.length > 0) return nextVersion(layout, { isChanging: true });
  // Only its own report has the zone of a machine.
  const needsZones = machines.length > SHARD_SIZE && groupView.all.some(({ zone }) => zone !== '');
  const needed = silent.find((name) => needsZones || added.includes(name));
  if (needed !== undefined) return `${needed} does not answer, so no shard can be placed there`;
  return requestedLayout(layout, request, zonesIn(groupView.all));
}

/** The layout after `finish-layout`, or the reason against it. */
export function decideFinish(layout: ShardedLayout): ShardedLayout | string {
  const draining = layout.shards.find(({ isDraining }) => isDraining);
  if (draining !== undefined) return `${shardName(draining)} has not been removed yet`;
  const memoryDivisor = memoryDivisorOf(layout.shards.map(({ target }) => target));
  return nextVersion(layout, {
    shards: layout.shards.map((shard) => ({ ...shard, memoryDivisor })),
    isChanging: false,
  });
}

/** The shard's servers may be gone, so the masters of the other shards must account for all slots. */
export function isDrainedShard(groupView: GroupView, layout: ShardedLayout, shard: NamedShard): boolean {
  if (shard.isDraining !== true) return false;
  const slots = groupView.shards
    .filter(({ isWritable }, index) => isWritable && layout.shards[index] !== shard)
    .reduce((sum, { slotCount }) => sum + slotCount, 0);
  return slots === SLOT_COUNT && !groupView.shards[layout.shards.indexOf(shard)].servers.some(hasSlots);
}

/** The step that the members take without an operator. @param drained the shards to remove */
export function convergedLayout(
  groupView: GroupView,
  layout: ShardedLayout,
  drained: readonly NamedShard[],
): ShardedLayout {
  // The proposer may be the machine that the others have unlisted.
  const { list } = groupView.successors?.[0] ?? groupView;
  if (layout.machines.some((name) => !list.names.includes(name)) && groupView.agreementOn(list) !== null) {
    const next = decideChange(groupView, layout, { machines: list.names });
    if (typeof next !== 'string') return { ...next, isChanging: layout.isChanging };
  }
  const receivers = new Set(
    layout.shards.flatMap((shard, index) =>
      shard.leaving === undefined
        ? []
        : shard.members.filter((name) => !groupView.shards[index].isInSync(name)),
    ),
  );
  const shards = layout.shards.flatMap((shard, index) =>
    drained.includes(shard) ? [] : movedShard(groupView, shard, groupView.shards[index], receivers),
  );
  // A first owner that returns to its shard with an empty directory must not take those slots again.
  const firstOwners = layout.firstOwners.map((id, index) =>
    shards.some(({ number, leaving }) => number === index + 1 && leaving !== undefined) ? NO_OWNER : id,
  );
  return nextVersion(layout, { shards, firstOwners });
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
  const { master, voters, isWritable } = view;
  const hasVote = (name: MemberName): boolean => view.hasVote(name) === true;
  const isSound = (name: MemberName): boolean => view.isInSync(name);
  const isWhole = isWritable && members.every((name) => isSound(name) && hasVote(name));
  if (leaving !== undefined && isWhole && !hasVote(leaving)) return { ...shard, leaving: undefined };
  const surplus = members.filter((name) => !target.includes(name));
  if (surplus.length === 0) return { ...shard, members: target };

  const broken = surplus.find((name) => !isSound(name));
  const isLost = (name: MemberName): boolean =>
    groupView.reportOf(name) === undefined &&
    (!groupView.list.names.includes(name) || (voters !== null && !hasVote(name)));
  // The successor of a running move may be lost too, and then that move would never end.
  const replaced =
    surplus.find(isLost) ??
    (leaving === undefined && isWritable && members.every((name) => name === broken || isSound(name))
      ? (broken ?? surplus.find((name) => name !== master?.name) ?? surplus[0])
      : undefined);
  const successor = target.find(
    (name) =>
      !members.includes(name) && !receivers.has(name) && groupView.reportOf(name)?.phase === 'running',
  );
  if (replaced === undefined || successor === undefined) return shard;
  receivers.add(successor);
  return {
    ...shard,
    members: members.map((name) => (name === replaced ? successor : name)),
    leaving: leaving === undefined || leaving === successor ? replaced : leaving,
  };
}

/** The states of a layout that only an admin command ends. */
export function layoutNotes({ list }: GroupView, layout: ShardedLayout): Note[] {
  const command = `vedette group rebalance ${list.names[0]}`;
  if (layout.isChanging)
    return [
      {
        kind: 'information',
        text: 'A resharding has not finished.',
        detail: 'If its command was interrupted, continue with:',
        command,
      },
    ];
  const notes: Note[] = [];
  const unused = list.names.filter((name) => !layout.machines.includes(name));
  if (unused.length > 0)
    notes.push({
      kind: 'information',
      text: `No shard is placed on ${unused.join(', ')}.`,
      detail: 'To use all members:',
      command,
    });
  else if (decideFinish(layout) !== layout)
    notes.push({
      kind: 'waiting',
      text: 'The shards have the memory limits of a larger group, and together may exceed maxmemory.',
      detail: 'To check that the data fit, and to lower the limits:',
      command,
    });
  return notes;
}

function nextVersion(layout: ShardedLayout, change: Partial<ShardedLayout>): ShardedLayout {
  const next = { ...layout, ...change };
  return JSON.stringify(next) === JSON.stringify(layout) ? layout : { ...next, version: layout.version + 1 };
}
