/**
 * A whole run as data: topology, clients, conditions and faults. The plan, which contains its seed, determines the run
 * completely. The simulator can shrink the plan of a failing run.
 */
import type { Knobs } from '../../../src/base/platform/tuning-constants.js';
import type { Duration } from '../../../src/base/platform/virtual/index.js';
import type { Fault } from '../faults/fault.js';
import { isInFirstGroup } from './server-names.js';

/** The kinds whose servers and sentinels are single programs. They have plain and durable plans. */
export const RUN_KINDS = ['sentinel', 'replication', 'cluster'] as const;
export type RunKind = (typeof RUN_KINDS)[number];

/** The data that a server keeps on disk. */
export type Persistence = 'none' | 'rdb' | 'aof-everysec' | 'aof-always';

export interface PlannedServers {
  /** Number of replicas, which are `server-2`, `server-3`... `server-1` is the first master. */
  readonly replicas: number;
  /** For each replica the server that it follows at first. */
  readonly upstreams: readonly string[];
  readonly persistence: Persistence;
  readonly backlogBytes: number;
  /** Whether the master sends snapshots directly instead of through a file. */
  readonly isDiskless: boolean;
}

export interface PlannedSentinelGroup extends PlannedServers {
  /** Number of sentinels: `sentinel-1`, `sentinel-2`... */
  readonly sentinels: number;
  readonly quorum: number;
  readonly downAfterMs: number;
  readonly failoverTimeoutMs: number;
  readonly parallelSyncs: number;
  /** `forget-after-milliseconds`; absent: a short time with guards, otherwise never. */
  readonly forgetAfterMs?: number;
  /** Sentinels whose machines were copied from one image, with the same id. */
  readonly copies?: readonly string[];
  /** Adds a master that no sentinel monitors, `stranger-1`, with a replica, `stranger-2`. */
  readonly hasOtherGroup?: true;
  /** How many further masters the sentinels monitor: `other-1`, `other-2`... */
  readonly otherMasters?: number;
}

export interface PlannedCluster {
  /** Number of masters: `m1`, `m2`... */
  readonly masters: number;
  /** Number of replicas for each master: `r1-1`, `r1-2`... */
  readonly replicas: readonly number[];
  readonly nodeTimeoutMs: number;
  readonly persistence: Persistence;
  readonly requiresFullCoverage: boolean;
  /** `cluster-replica-validity-factor`; Redis's default when absent. */
  readonly validityFactor?: number;
  /** `cluster-election-delay`; Redis's delay when absent. */
  readonly electionDelay?: 'fast';
}

/** The members of `vedette serve`: `node-1`, `node-2`... The witness comes last, and the first three make a cluster's first shard. */
export interface PlannedMembers {
  readonly shape: 'three' | 'four' | 'five' | 'six' | 'seven' | 'two' | 'witness' | 'cluster';
  /** `--shards` */
  readonly shardCount?: number;
  /** Further lines of `--config`. */
  readonly directives?: readonly string[];
  readonly persistence: Extract<Persistence, `aof-${string}`>;
  readonly downAfterMs: number;
  /** The members behave as without `--down-after`: they monitor machines, and the timeout applies only to a busy server. */
  readonly watchesMachines?: boolean;
  /** The members start at random moments within this time. */
  readonly startSpreadMs: number;
  /** Whether the operator accepts a loss while members are missing, if serve/majority-table.ts lets the group wait. */
  readonly acceptsLoss: boolean;
  /** Only in plans with a careless operator. */
  readonly site?: PlannedSite;
}

/** The machines of a careless operator, and the data that they have before the first fault. */
export interface PlannedSite {
  /** The machines are in these zones in turn; 0: they have no `--zone`. */
  readonly zoneCount: number;
  readonly hasMembersFile: boolean;
  /** `--maxmemory` of `node-1`, `node-2`..., also of those that are added later. */
  readonly memoryBytes: readonly number[];
  /** The size of some strings in all shards together, and that of one list. */
  readonly dataBytes: number;
  readonly collectionBytes: number;
}

export interface Workload {
  readonly clients: number;
  /** Average time between two writes of a client. */
  readonly thinkMs: number;
  /** Share of the writes that are followed by WAIT, from 0 to 1. */
  readonly waitShare: number;
  /** Share of the writes that come with a command on shared keys, from 0 to 1. */
  readonly mixShare: number;
}

/** The clocks of a member. */
export interface ClockPlan {
  readonly wallClockOffsetMs: number;
  readonly clockRate: number;
}

/** Makes a plan of a durable group: its clients read and write the same keys, and no acknowledged write may be lost. */
export interface Durability {
  /** `min-replicas-to-acknowledge` of the data servers; 0: plain servers, which lose writes by design. */
  readonly acknowledgements: number;
  /** Whether more than `acknowledgements` data nodes may lose their data together. */
  readonly exceedsPromise: boolean;
  /** The servers of the first group start without the setting. */
  readonly isOffAtFirst?: true;
}

export type KnobName =
  | Exclude<keyof Knobs, AgeName>
  | 'session-max-reply-bytes'
  | 'session-max-memory'
  | 'message-backlog-size'
  | 'socketBufferBytes';
/** The first values of clocks and counters; see families/old-age.ts. */
export type AgeName =
  | 'linkUsedNumbers'
  | 'monotonicStartMs'
  | 'wallClockStartMs'
  | 'firstOffset'
  | 'firstClientId'
  | 'firstSnapshotNumber'
  | 'firstStatistic';
export type PlannedKnobs = Partial<Record<KnobName | AgeName, number>>;

interface Conditions {
  readonly seed: string;
  /** The sizes and first values that differ from their defaults. */
  readonly knobs?: Readonly<PlannedKnobs>;
  /** Absent in plans of plain Redis. */
  readonly durability?: Durability;
  /** The members with `data-loss-guards no`. Unguarded servers under guarded sentinels stand for Redis's. */
  readonly unguarded?: 'all' | 'servers';
  /** Whether the members have the guards that are off by default, such as a preferred zone. */
  readonly hasGuards?: true;
  /** Whether sentinels and cluster nodes have `down-when-refused`. */
  readonly isDownWhenRefused?: true;
  /** Whether cluster nodes have `cluster-shard-elections`. */
  readonly hasShardElections?: true;
  /** Whether the members know each other by host names; absent: by IP addresses. */
  readonly hasNames?: true;
  /** Whether cluster nodes announce host names beside their addresses. */
  readonly hasHostnames?: true;
  /** The proxy also has a publisher, and a subscriber that checks its messages. `stay`: no fault is a reason to close a subscriber. */
  readonly subscribers?: 'stay' | 'may be closed';
  /** See families/integrity-checks.ts. */
  readonly checksIntegrity?: boolean;
  /** The proxy also has a client that connects in bursts, uploads and reads slowly, and has values of mixed sizes. */
  readonly hasBurstClient?: boolean;
  /** The mean pause between two pipelines of a client of the proxy; absent: that of the workload. */
  readonly proxyThinkMs?: number;
  readonly workload: Workload;
  readonly latency: Duration;
  readonly syncLatency: Duration;
  /** The time that a snapshot takes for each key. With slow snapshots, clients write while one is taken. */
  readonly keySaveDelayMicroseconds: number;
  /** Whether received data are cut into random pieces. */
  readonly splitsChunks: boolean;
  readonly clocks: ReadonlyMap<string, ClockPlan>;
  /** How long faults happen. */
  readonly chaosMs: number;
  readonly faults: readonly Fault[];
  /**
   * Faults that are injected one at a time when all others have ended and the topology is healthy. Each lasts for `forMs`, and then until a
   * client has written.
   */
  readonly trials?: readonly Fault[];
}

export type SentinelPlan = Conditions & {
  readonly kind: 'sentinel';
  readonly topology: PlannedSentinelGroup;
  /** The number of further clients, which reach the master through a proxy; absent: there is no proxy. */
  readonly proxyClients?: number;
  /** One further client of the proxy waits in XREAD. */
  readonly hasBlockedReader?: true;
  /** Further clients of the proxy close their connections when a reply is late. */
  readonly hasImpatientClients?: true;
};
export type ReplicationPlan = Conditions & {
  readonly kind: 'replication';
  readonly topology: PlannedServers;
};
export type ClusterPlan = Conditions & {
  readonly kind: 'cluster';
  readonly topology: PlannedCluster;
  /** The number of further clients, which reach the shards through a proxy; absent: there is no proxy. */
  readonly proxyClients?: number;
  /** One further client of the proxy waits in XREAD. */
  readonly hasBlockedReader?: true;
  /** Further clients of the proxy close their connections when a reply is late. */
  readonly hasImpatientClients?: true;
};
export type ServedPlan = Conditions & {
  readonly kind: 'serve';
  readonly topology: PlannedMembers;
  /** The number of further clients, which use a `--proxy-only`; absent: there is none. */
  readonly proxyClients?: number;
  /** One further client of the proxy waits in XREAD. */
  readonly hasBlockedReader?: true;
  /** Further clients of the proxy close their connections when a reply is late. */
  readonly hasImpatientClients?: true;
  /** The mean pause of a further client, which changes users and settings; absent: there is none. */
  readonly changeEveryMs?: number;
  /** Each member's machine has a further client, whose pauses are checked. */
  readonly hasLocalClients?: boolean;
};
/** A plan whose servers and sentinels are separate programs, not members of `vedette serve`. */
export type Plan = SentinelPlan | ReplicationPlan | ClusterPlan;
export type AnyPlan = Plan | ServedPlan;

export function isSharded(plan: AnyPlan): boolean {
  return plan.kind === 'serve' && plan.topology.shardCount !== undefined;
}

export function hasCarelessOperator(plan: AnyPlan): boolean {
  return plan.kind === 'serve' && plan.topology.site !== undefined;
}

export function hasShardElections(plan: AnyPlan): boolean {
  return plan.hasShardElections === true || isSharded(plan);
}

/** The configuration lines of a data server for persistence, and for the speed of snapshots. */
export function persistenceLines({ topology, keySaveDelayMicroseconds }: Plan): string[] {
  return [`rdb-key-save-delay ${keySaveDelayMicroseconds}`, ...linesOf(topology.persistence)];
}

export const PREFERRED_ZONE = 'odd';

export const NO_GUARDS = 'data-loss-guards no';

/** The configuration lines for the guards of a data server. Servers with odd numbers are in the preferred zone. */
export function guardLines({ hasGuards, unguarded }: Plan, name: string): string[] {
  const lines = unguarded === undefined ? [] : [NO_GUARDS];
  if (hasGuards !== true) return lines;
  return [
    ...lines,
    `availability-zone ${/[13579]$/.test(name) ? PREFERRED_ZONE : 'even'}`,
    `cluster-preferred-zone ${PREFERRED_ZONE}`,
    'cluster-replace-unwritable-master yes',
  ];
}

/** The configuration lines for the keyspace events that subscribers expect. */
export function eventLines({ subscribers }: AnyPlan): string[] {
  return subscribers === undefined ? [] : ['notify-keyspace-events Khx'];
}

export function integrityLines({ checksIntegrity }: AnyPlan): string[] {
  return checksIntegrity === true ? ['consistency-check-interval 1'] : [];
}

/** The configuration lines of a data server that acknowledges late. */
export function durabilityLines({ durability }: Plan, name: string): string[] {
  if (durability === undefined || (durability.isOffAtFirst === true && isInFirstGroup(name))) return [];
  return [`min-replicas-to-acknowledge ${durability.acknowledgements}`];
}

function linesOf(persistence: Persistence): string[] {
  switch (persistence) {
    case 'none':
      return [];
    case 'rdb':
      return ['save 5 1'];
    case 'aof-everysec':
      return ['appendonly yes', 'appendfsync everysec'];
    case 'aof-always':
      return ['appendonly yes', 'appendfsync always'];
  }
}
