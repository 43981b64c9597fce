/** The stored layout of a cluster: which members run which shard. Pure. */
import * as v from 'valibot';
import { count, hex, type Shape, type Shaped } from '../../base/platform/json-schemas.js';
import { MAX_SHARDS, memberName, type MemberName } from './member-list.js';
import { machineMemoryShape, type MachineMemory } from './memory-budget.js';

export interface Shard {
  /** The members that run the shard. The first one is the preferred master. */
  readonly members: readonly MemberName[];
}

/** The shards of a cluster. The members agree on each version (decisions/shard-layout-consensus.ts). */
export interface Layout {
  readonly version: number;
  readonly shards: readonly Shard[];
  /** The ids of the members, or with `--shards` of the servers, that claim the slots when the cluster is formed, in slot order. */
  readonly firstOwners: readonly string[];
  /** The data directory with which each acceptor votes on the next version. Absent until all acceptors have reported one. */
  readonly voters?: readonly { readonly name: MemberName; readonly id: string }[];
}

export interface ShardId {
  /** The shard's number, starting at 1. It determines the shard's name, ports and directory. */
  readonly number: number;
  /** The layout version that added the shard. A later shard may have the number of a removed one. */
  readonly since: number;
}

export interface NamedShard extends Shard, ShardId {
  /** The desired members. They replace the current ones, one at a time. */
  readonly target: readonly MemberName[];
  /** A replaced member. Its server runs until the successor is in sync and has its vote. */
  readonly leaving?: MemberName;
  /** The shard is removed as soon as it has no slots. */
  readonly isDraining?: boolean;
  /** The memory limit of each of the shard's servers is its machine's budget divided by this (decisions/memory-capacity.ts). */
  readonly memoryDivisor: number;
}

/** The layout of `--shards`. It is the only record of the group's desired state. */
export interface ShardedLayout extends Layout {
  /** In the order of their numbers. */
  readonly shards: readonly NamedShard[];
  /** The members over which the shards are placed. */
  readonly machines: readonly MemberName[];
  /** True from `change-layout` until `finish-layout`. Meanwhile no memory limit shrinks, and no master moves for an even spread. */
  readonly isChanging: boolean;
  /** The memory of each machine, according to its last report. */
  readonly memory?: readonly (MachineMemory & { readonly name: MemberName })[];
  /** The members that an operator has taken out of {@link machines}. No automatic step puts a shard there while three others remain. */
  readonly drained?: readonly MemberName[];
  /**
   * Whether a default memory budget reserves memory for the servers of this layout, instead of those that a member's flags imply. Only
   * `finish-layout` sets this, because it may lower the budget.
   */
  readonly budgetsFollowLayout?: boolean;
}

/** Null unless the group runs with `--shards`. */
export function shardedLayoutOf(group: { readonly layout: Layout | null } | null): ShardedLayout | null {
  const layout = group?.layout ?? null;
  return layout !== null && isShardedLayout(layout) ? layout : null;
}

export function isShardedLayout(layout: Layout): layout is ShardedLayout {
  return 'machines' in layout;
}

export function shardName({ number }: Pick<ShardId, 'number'>): string {
  return `shard-${number}`;
}

export function isSameShard(a: ShardId | undefined, b: ShardId | undefined): boolean {
  return a?.number === b?.number && a?.since === b?.since;
}

/** The id of a shard's server. It differs for a new directory of the member, and for a later shard with the same number. */
export function serverId(memberId: string, shard: ShardId | undefined): string {
  const fields = shard === undefined ? [] : [shard.number, shard.since];
  return memberId + fields.map((part) => part.toString(16).padStart(6, '0')).join('');
}

export function hostsOf({
  members,
  leaving,
}: Pick<NamedShard, 'members' | 'leaving'>): readonly MemberName[] {
  return leaving === undefined ? members : [...members, leaving];
}

export function hostsIn(layout: Layout | null): MemberName[] {
  return [...new Set(layout?.shards.flatMap(hostsOf))];
}

/** Whether all servers of the shard are on their target machines. */
export function isPlaced({ members, target, leaving }: NamedShard): boolean {
  return leaving === undefined && members.join() === target.join();
}

export function shardCountOf({ shards }: ShardedLayout): number {
  return shards.filter(({ isDraining }) => isDraining !== true).length;
}

/** Returns the same object if nothing changes. */
export function nextVersion<Kind extends Layout>(layout: Kind, change: Partial<Kind>): Kind {
  const next = { ...layout, ...change };
  return JSON.stringify(next) === JSON.stringify(layout) ? layout : { ...next, version: layout.version + 1 };
}

/** The highest number of servers on any one machine. All shards get the same memory limit, because they get the same number of slots. */
export function memoryDivisorOf(placement: readonly (readonly MemberName[])[]): number {
  const counts = new Map<MemberName, number>();
  for (const name of placement.flat()) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts.values()].reduce((max, each) => Math.max(max, each), 1);
}

const names = v.array(memberName);
const shardNumber = v.pipe(count, v.minValue(1), v.maxValue(MAX_SHARDS));
export const shardIdFields = { number: shardNumber, since: count };
export const shardIdShape: Shape<ShardId> = v.object(shardIdFields);

const layoutFields = {
  version: count,
  firstOwners: v.array(hex),
  voters: v.optional(v.array(v.object({ name: memberName, id: hex }))),
};

const shardedLayoutShape: Shape<ShardedLayout> = v.object({
  ...layoutFields,
  shards: v.pipe(
    v.array(
      v.object({
        ...shardIdFields,
        members: names,
        target: names,
        leaving: v.optional(memberName),
        isDraining: v.optional(v.boolean()),
        memoryDivisor: shardNumber,
      }),
    ),
    v.minLength(1),
  ),
  machines: names,
  isChanging: v.boolean(),
  memory: v.optional(v.array(v.object({ name: memberName, ...machineMemoryShape.entries }))),
  drained: v.optional(names),
  budgetsFollowLayout: v.optional(v.boolean()),
});

export const layoutShape: Shape<Layout> = v.union([
  shardedLayoutShape,
  v.object({
    ...layoutFields,
    shards: v.array(v.object({ members: names })),
    // A corrupt layout of `--shards` must not pass for one of `--cluster`.
    machines: v.optional(v.never()),
  }),
]);

/** The subject of the admin command `change-layout`, as JSON. */
export const layoutRequestShape = v.object({
  /** The desired number of shards. Default: the number that are not draining. */
  shardCount: v.optional(count),
  /** The desired machines. Default: the current {@link ShardedLayout.machines}. */
  machines: v.optional(names),
});
export type LayoutRequest = Shaped<typeof layoutRequestShape>;

const ballotShape = v.object({ round: count, proposer: memberName });
export type Ballot = Shaped<typeof ballotShape>;

/** A member's stored vote on one version of the layout (decisions/shard-layout-consensus.ts). */
export const layoutVoteShape = v.object({
  version: count,
  promised: ballotShape,
  accepted: v.optional(v.object({ ballot: ballotShape, layout: layoutShape })),
});
export type LayoutVote = Shaped<typeof layoutVoteShape>;
