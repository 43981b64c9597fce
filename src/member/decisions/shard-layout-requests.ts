/** The versions of a sharded layout that an operator asks for, and the first one. Each function returns the same object if nothing changes. Pure. */
import { formatBytes } from '../../base/text/format.js';
import {
  hostsIn,
  isPlaced,
  memoryDivisorOf,
  nextVersion,
  serverId,
  shardCountOf,
  shardName,
  type LayoutRequest,
  type NamedShard,
  type ShardedLayout,
  type ShardId,
} from '../model/shard-layout.js';
import { problemOfList, SHARD_SIZE, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';
import { overcommitReason, EQUAL_LIMIT_SHARE, limitOn, shortageAt } from './memory-capacity.js';
import type { GroupView } from './group-view.js';
import { zonesIn, type ZoneOf } from './cluster-shard-layout.js';
import { placeShards } from './shard-placement.js';
import { describeShard, dataStateOf, undecidedShards } from './slot-recovery-plan.js';
import type { ShardView } from './shard-view.js';

/** @param reports the reports of all members */
export function firstShardedLayout(reports: readonly Report[], shardCount: number): ShardedLayout {
  const machines = reports.map(({ name }) => name);
  const empty = { version: 0, firstOwners: [], shards: [], machines, isChanging: false };
  const layout = requestedLayout(empty, { shardCount }, zonesIn(reports));
  const firstOwners = layout.shards.map((shard) =>
    serverId(reports[machines.indexOf(shard.members[0])].id, shard),
  );
  const memory = recordedMemory(layout, reports);
  return { ...layout, firstOwners, memory, isChanging: false, budgetsFollowLayout: true };
}

/** The memory of the layout's machines, updated from these reports. */
export function recordedMemory(layout: ShardedLayout, reports: readonly Report[]): ShardedLayout['memory'] {
  const entries = layout.machines.flatMap((name) => {
    const memory = reports.find((report) => report.name === name)?.memory;
    return memory === undefined
      ? (layout.memory?.find((each) => each.name === name) ?? [])
      : { name, ...memory };
  });
  return entries.length === 0 ? undefined : entries;
}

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
  // A draining shard stays where it is, unless one of its machines is lost or has left (shard-layout-convergence.ts).
  const draining = layout.shards
    .filter(({ number }) => number > shardCount)
    .map((shard) => ({
      ...shard,
      target: shard.isDraining === true ? shard.target : shard.members,
      isDraining: true,
    }));
  const drained = [...(layout.drained ?? []), ...layout.machines].filter((name) => !machines.includes(name));
  return nextVersion(layout, {
    shards: [...kept, ...draining],
    machines: machines.toSorted(),
    drained: drained.length === 0 ? undefined : [...new Set(drained)].sort(),
    isChanging: true,
  });
}

/** The layout after `change-layout`, or the reason for a refusal. */
export function decideChange(
  groupView: GroupView,
  layout: ShardedLayout,
  request: LayoutRequest,
): ShardedLayout | string {
  const unlisted = request.machines?.find(
    (name) =>
      !layout.machines.includes(name) &&
      !groupView.all.some((other) => other.name !== name && other.list.names.includes(name)),
  );
  const next = decidePlacement(groupView, layout, request, unlisted);
  return typeof next === 'string' ? next : (overcommitReason(groupView, layout, next) ?? next);
}

/** As {@link decideChange}, without the checks that concern only an operator's request. @param unlisted a machine that no other member lists */
export function decidePlacement(
  groupView: GroupView,
  layout: ShardedLayout,
  request: LayoutRequest,
  unlisted?: MemberName,
): ShardedLayout | string {
  const { shardCount = shardCountOf(layout), machines = layout.machines } = request;
  const problemOf = (names: readonly MemberName[]): string | null =>
    problemOfList({ names, witnesses: [], isCluster: true, shardCount });
  // The machines that leave need their ports until the end.
  const problem = problemOf(machines) ?? problemOf([...new Set([...machines, ...hostsIn(layout)])]);
  if (problem !== null) return problem;
  if (unlisted !== undefined) return `${unlisted} is not in the --members of the others`;
  const added = machines.filter((name) => !layout.machines.includes(name));
  const silent = machines.filter((name) => groupView.reportOf(name) === undefined);
  const isRepeated =
    shardCount === shardCountOf(layout) && added.length === 0 && machines.length === layout.machines.length;
  if (isRepeated && silent.length > 0) return nextVersion(layout, { isChanging: true });
  // A machine's zone is known only from its own report.
  const needsZones = machines.length > SHARD_SIZE && groupView.all.some(({ zone }) => zone !== '');
  const needed = silent.find((name) => needsZones || added.includes(name));
  if (needed !== undefined) return `${needed} does not answer, so no shard can be placed there`;
  return requestedLayout(layout, request, zonesIn(groupView.all));
}

/** The layout with the memory limits that its placement allows. */
export function finishedLayout(layout: ShardedLayout): ShardedLayout {
  const shards = layout.shards.filter(({ isDraining }) => isDraining !== true);
  const memoryDivisor = memoryDivisorOf(shards.map(({ target }) => target));
  return nextVersion(layout, {
    shards: shards.map((shard) => ({ ...shard, memoryDivisor })),
    isChanging: false,
    budgetsFollowLayout: true,
  });
}

/** The layout after `finish-layout`, or the reason for a refusal. No other step lowers a memory limit. */
export function decideFinish(groupView: GroupView, layout: ShardedLayout): ShardedLayout | string {
  const draining = layout.shards.find(({ isDraining }) => isDraining);
  if (draining !== undefined) return `${shardName(draining)} has not been removed yet`;
  const next = finishedLayout(layout);
  const refusals = groupView.shards.map((shard, index) =>
    refusalOfLimit(groupView, shard, layout, next, index),
  );
  return refusals.find((refusal) => refusal !== null) ?? next;
}

function refusalOfLimit(
  groupView: GroupView,
  shard: ShardView,
  layout: ShardedLayout,
  next: ShardedLayout,
  index: number,
): string | null {
  const [before, after] = [layout.shards[index], next.shards[index]];
  for (const name of after.members) {
    const presentBytes = limitOn(groupView, name, before.memoryDivisor, layout);
    const limitBytes = limitOn(groupView, name, after.memoryDivisor, next);
    if (presentBytes === undefined || limitBytes === undefined) continue;
    if (limitBytes >= EQUAL_LIMIT_SHARE * presentBytes) continue;
    if (!isPlaced(after)) return `the servers of ${shardName(after)} are still moving`;
    if (!shard.isWritable)
      return `${shardName(after)} has no master, so its data may exceed a limit of ${formatBytes(limitBytes)}`;
    const shortage = shortageAt(groupView, shard, limitBytes);
    if (shortage !== null) return `${shardName(after)} does not fit on ${name}: ${shortage}`;
  }
  return null;
}

/**
 * The layout after `empty-shard`, or the reason for a refusal. The shard gets a new identity and its target machines, so an old disk that
 * returns is set aside, and is neither served nor overwritten.
 */
export function decideEmptying(
  groupView: GroupView,
  layout: ShardedLayout,
  id: ShardId,
): ShardedLayout | string {
  const index = layout.shards.findIndex(({ number }) => number === id.number);
  if (index < 0) return `the layout has no ${shardName(id)}`;
  const shard = layout.shards[index];
  if (shard.since !== id.since) return layout;
  if (dataStateOf(groupView, groupView.shards[index]) !== 'empty')
    return `a machine of ${shardName(id)} has its data, or may have them`;
  const [undecided] = undecidedShards(groupView);
  if (undecided !== undefined)
    return `${describeShard(undecided)} has no master either, and has to be recovered first`;
  const silent = shard.target.find((name) => groupView.reportOf(name) === undefined);
  if (silent !== undefined) return `${silent} does not answer, and a new shard needs all of its machines`;
  const emptied = { ...shard, since: layout.version + 1, members: shard.target, leaving: undefined };
  return nextVersion(layout, { shards: layout.shards.with(index, emptied) });
}
