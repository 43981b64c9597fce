/**
 * Whether data fit on a machine. A machine has a *budget*, which is its `maxmemory`. Each of its servers has a *limit*, which is
 * its share of that budget. Pure.
 */
import { minOf } from '../../base/platform/arrays.js';
import { formatBytes } from '../../base/text/format.js';
import { hostsOf, shardedLayoutOf, type NamedShard, type ShardedLayout } from '../model/shard-layout.js';
import { dataMembers, type MemberName } from '../model/member-list.js';
import { idleBytesOf, NO_EVICTION, serverLimitBytes, type MachineMemory } from '../model/memory-budget.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { GroupView } from './group-view.js';
import type { LocalGroupView } from './local-group-view.js';
import type { ShardView } from './shard-view.js';

/**
 * Memory limits within this ratio are considered equal, because machines of one type differ by that much, and so do their default budgets.
 */
export const EQUAL_LIMIT_SHARE = 0.98;
/** The headroom above the reported data size, because a report lags behind the data, and a new master needs buffers for its replicas. */
const FLOOR_MARGIN = 1.1;

/** For an unreachable machine the result comes from the layout; undefined if the layout has no record of it. */
export function memoryOf(groupView: GroupView, name: MemberName): MachineMemory | undefined {
  const report = groupView.reportOf(name);
  if (report !== undefined) return report.memory;
  const stored = shardedLayoutOf(groupView.group)?.memory?.find((each) => each.name === name);
  // An unreachable member will get the group's `maxmemory` when it returns.
  const shared = groupView.all.find(({ memory }) => memory?.source === 'group')?.memory;
  return stored && shared ? { ...stored, source: 'group', budgetBytes: shared.budgetBytes } : stored;
}

/** The limit of a server with this divisor on this machine; undefined if it is unknown. */
export function limitOn(
  groupView: GroupView,
  name: MemberName,
  divisor: number,
  layout: ShardedLayout | null,
): number | undefined {
  const memory = memoryOf(groupView, name);
  return memory && serverLimitBytes(memory, divisor, layout?.budgetsFollowLayout === true);
}

function currentLimitOn(
  groupView: GroupView,
  { layoutEntry }: ShardView,
  name: MemberName,
): number | undefined {
  return limitOn(groupView, name, layoutEntry?.memoryDivisor ?? 1, shardedLayoutOf(groupView.group));
}

/** The lowest limit that a server of this shard has, or would have, on any machine; 0 if one is unknown. */
export function minLimitOf({ groupView, shard }: LocalGroupView): number {
  return minOf(dataMembers(groupView.list).map((name) => currentLimitOn(groupView, shard, name) ?? 0));
}

/** Whether the shard's data exceed the local server's memory limit. A full cache, which stays near its limit, does not. */
export function exceedsLocalLimit({ groupView, localServer, shard }: LocalGroupView): boolean {
  const limitBytes = currentLimitOn(groupView, shard, localServer.name) ?? Infinity;
  return EQUAL_LIMIT_SHARE * (shard.master?.usedBytes ?? 0) > limitBytes;
}

/** Why a server with this limit would evict keys or refuse writes although the current master does not; null if no reason is known. */
export function shortageAt(groupView: GroupView, shard: ShardView, limitBytes: number): string | null {
  const { master } = shard;
  if (master?.usedBytes === undefined || master.usedBytes <= limitBytes) return null;
  const presentBytes = currentLimitOn(groupView, shard, master.name);
  if (limitBytes >= EQUAL_LIMIT_SHARE * (presentBytes ?? 0)) return null;
  return `the data need about ${formatBytes(master.usedBytes)}, and the limit there is ${formatBytes(limitBytes)}`;
}

/** As {@link shortageAt}, with the limit that the current layout would give a server on this machine. */
export function shortageOn(groupView: GroupView, shard: ShardView, name: MemberName): string | null {
  const limitBytes = currentLimitOn(groupView, shard, name);
  return limitBytes === undefined ? null : shortageAt(groupView, shard, limitBytes);
}

/**
 * The server's next `memory-limit-floor`. A replica has all data of its master whatever its own limit is, so a failover to it would
 * lower the shard's limit. Therefore a server starts with `NO_EVICTION`, and keeps that while another machine may have a higher limit.
 * As the master it keeps room for the data that it has inherited, until they fit or no machine of the shard has a higher limit.
 */
export function decideMemoryFloor(local: LocalGroupView, floorBytes: number): number {
  const { groupView, localServer, shard } = local;
  const { master, layoutEntry, members } = shard;
  const limitBytes = currentLimitOn(groupView, shard, localServer.name);
  if (limitBytes === undefined) return floorBytes;
  const limits = hostsOf(layoutEntry ?? { members })
    .filter((name) => !groupView.list.witnesses.includes(name))
    .map((name) => currentLimitOn(groupView, shard, name));
  const isSmaller = limits.some((each) => limitBytes < EQUAL_LIMIT_SHARE * (each ?? 0));
  if (!isSmaller && !limits.includes(undefined)) return 0;
  if (master !== localServer) return isSmaller ? NO_EVICTION : floorBytes;
  if (localServer.usedBytes === undefined) return floorBytes;
  const neededBytes = Math.ceil(FLOOR_MARGIN * localServer.usedBytes);
  if (neededBytes <= limitBytes) return 0;
  if (floorBytes !== NO_EVICTION) return floorBytes;
  return isSmaller || exceedsLocalLimit(local) ? neededBytes : 0;
}

/** Why this machine must not get a server of the shard; null if it may. */
export function shortageForMove(groupView: GroupView, shard: ShardView, name: MemberName): string | null {
  const hosted = groupView.shards.filter(
    (each) =>
      each === shard || (each.layoutEntry?.target.includes(name) === true && each.members.includes(name)),
  );
  const neededBytes = hosted.reduce(
    (sum, { master }) => sum + (master?.usedBytes ?? 0),
    idleBytesOf(hosted.length),
  );
  const totalBytes = memoryOf(groupView, name)?.totalBytes ?? Infinity;
  if (hosted.length > 1 && neededBytes > totalBytes)
    return `${hosted.length} servers and their data need about ${formatBytes(neededBytes)}, and the machine has ${formatBytes(totalBytes)}`;
  // A replica evicts nothing, and a replica with little memory is better than a lost one.
  const isReplicaLost = shard.members.some(
    (member) =>
      shard.layoutEntry?.target.includes(member) === false && groupView.reportOf(member) === undefined,
  );
  return isReplicaLost ? null : shortageOn(groupView, shard, name);
}

/** The target machine to which a shard cannot move because of too little memory; null if there is none. */
export function blockedMoveOf(
  groupView: GroupView,
  shard: ShardView,
): { readonly named: NamedShard; readonly machine: MemberName; readonly shortage: string } | null {
  const { layoutEntry } = shard;
  if (layoutEntry === undefined) return null;
  for (const machine of layoutEntry.target) {
    const shortage = layoutEntry.members.includes(machine)
      ? null
      : shortageForMove(groupView, shard, machine);
    if (shortage !== null) return { named: layoutEntry, machine, shortage };
  }
  return null;
}

export function lowMemoryCondition(name: MemberName, shortage: string): MemberCondition {
  return {
    kind: 'weakness',
    text: `${name} has too little memory to become the master.`,
    detail: `It takes over only if no other replica can, because ${shortage}. Raise its maxmemory.`,
  };
}

export function overLimitCondition(name: MemberName): MemberCondition {
  return {
    kind: 'weakness',
    text: `${name} has more data than its memory limit allows.`,
    detail: 'They come from a master with a higher limit, so it does not evict them. Raise its maxmemory.',
  };
}

/**
 * Why a machine cannot run the servers that a new layout adds to it; null if all can.
 * @param dataBytesOf the memory that the data of a shard will need
 */
export function overcommitReason(
  groupView: GroupView,
  layout: ShardedLayout,
  next: ShardedLayout,
  dataBytesOf: (shardNumber: number) => number = () => 0,
): string | null {
  for (const name of next.machines) {
    const [present, future] = [layout, next].map(({ shards }) =>
      shards.filter(({ target }) => target.includes(name)),
    );
    const totalBytes = memoryOf(groupView, name)?.totalBytes ?? Infinity;
    const neededBytes = future.reduce(
      (sum, { number }) => sum + dataBytesOf(number),
      idleBytesOf(future.length),
    );
    if (future.length > present.length && neededBytes > totalBytes)
      return `${name} would need about ${formatBytes(neededBytes)} for ${future.length} servers and their data, and has ${formatBytes(totalBytes)}`;
  }
  return null;
}
