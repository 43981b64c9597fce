/** The settings of a comparison: fault, load and topologies. */
import { DIRECTIVES } from '../../../base/config/directives/index.js';
import { GUARDS } from '../../topologies/data-loss-guard-setting.js';
import { lastValue } from '../../topologies/imported/imported-logins.js';
import type { ImportedConfiguration } from '../../topologies/imported/imported-configuration.js';
import type { Engine } from '../../topologies/programs.js';
import type { Product } from '../../topologies/stock-executables.js';

export type Mode = 'sentinel' | 'cluster';

export const FAULT_TEXTS = {
  kill: 'the master is killed, and started again after the failover',
  pause: 'the master is frozen, and resumed after the failover',
  restart: 'the master is killed, and restarts immediately',
  'partition-master': 'the master and half of the clients are cut off from the rest',
  'partition-client': 'half of the clients cannot reach the master',
  'split-brain': 'the master is cut off from the members, not from clients',
  jitter: 'packets are delayed at random, by less than the timeout',
  flap: 'the master is cut off repeatedly, for less than the timeout',
  'replica-kill': 'a replica is killed',
  'sentinel-kill': 'a sentinel and the master are killed together',
  manual: 'an operator requests a failover',
  power: 'all servers lose power, and with it their unsynced writes',
} as const;
export type Fault = keyof typeof FAULT_TEXTS;
export const FAULTS = Object.keys(FAULT_TEXTS) as readonly Fault[];

/** The faults in which Sentinel, Cluster and `vedette serve` differ: in the pause, in the data of a restart, and in a partition's loss. */
export const TELLING_FAULTS: readonly Fault[] = ['kill', 'restart', 'partition-master'];

/** `--fault standard`. A frozen master looks to a client like a partitioned one, and `power` may need root. */
export const STANDARD_FAULTS: readonly Fault[] = [...TELLING_FAULTS, 'split-brain', 'manual'];

/** How masters acknowledge writes: as in Redis, or when enough replicas have them too. */
export type Durability = 'plain' | 'durable';

/** The values of `cluster-election-delay`. */
export const ELECTION_DELAYS = ['standard', 'fast'] as const;
export type ElectionDelay = (typeof ELECTION_DELAYS)[number];

/**
 * - `early`: a dead master is suspected before its timeout, and a cluster has fast elections.
 * - `proxied`: the clients know only a proxy. Vedette's sentinels and clusters also have the settings of `early`.
 * - `guarded`: Vedette's members have their data-loss guards on.
 * - `served`: three members of `vedette serve`, and a sidecar proxy. Its mode is `sentinel`, because one master has all keys.
 */
export type Variant = 'early' | 'proxied' | 'guarded' | 'served';

/** The values of `--topology`. */
export const TOPOLOGIES = [
  'sentinel',
  'cluster',
  'proxy',
  'cluster-proxy',
  'guarded-sentinel',
  'guarded-cluster',
  'serve',
] as const;
export type TopologyName = (typeof TOPOLOGIES)[number];

/** Each limit applies to every single trial. */
export interface Limits {
  /** In milliseconds. */
  readonly maxPause?: number;
  readonly maxFailed?: number;
  readonly maxLost?: number;
  readonly maxRepeated?: number;
}

/** The settings that the results keep. */
export interface RunSettings {
  readonly faults: readonly Fault[];
  /** The number of trials for each fault and column. */
  readonly trials: number;
  /** The value of down-after-milliseconds, and of cluster-node-timeout unless the user's files give that another one. */
  readonly downAfterMs: number;
  readonly nodeTimeoutMs?: number;
  /** Operations per second, of all clients together. */
  readonly rate: number;
  readonly clients: number;
  readonly tls: boolean;
  /** Present with `--guards`. */
  readonly guards?: boolean;
  /** The command of `--exec`. With it `rate` and `clients` do not apply. */
  readonly command?: string;
  /** With `--exec`: the time that each connection gets to follow a failover. */
  readonly holdMs?: number;
  /** The command of `--check`. */
  readonly check?: string;
}

export interface CompareSettings extends RunSettings {
  /** Whether `--down-after` was given. Without it `vedette serve` has its own timeouts. */
  readonly overridesTimeouts: boolean;
  readonly engines: readonly NamedEngine[];
  /** Vedette's Sentinel and Cluster have the product's defaults, instead of standing in for Redis. */
  readonly hasShippedDefaults: boolean;
  /** Vedette's cluster gets a column for each of these. Default: one with its {@link usualElectionDelay}. */
  readonly electionDelays?: readonly ElectionDelay[];
  /** Compare both modes of {@link Durability}, each with Sentinel and in a cluster. */
  readonly comparesDurability: boolean;
  readonly hasEarlyColumns: boolean;
  readonly topologies: readonly TopologyName[];
  readonly masterName?: string;
  /** Each trial lasts until the former master is a replica, even if no client uses it. Under Sentinel that doubles its time. */
  readonly waitsForRejoin: boolean;
}

export interface NamedEngine {
  readonly name: 'vedette' | 'stock';
  readonly engine: Engine;
  /** Set only for a stock engine. */
  readonly product?: Product;
  /** Replaces the name in reports where `stock` would be ambiguous. */
  readonly label?: string;
  /** The user's configuration, without the lines that this engine does not know. */
  readonly imported?: ImportedConfiguration;
}

/** What distinguishes the topologies of a run. */
export interface ColumnIdentity {
  readonly mode: Mode;
  readonly engine: 'vedette' | 'stock';
  /** The product of a stock engine: `Redis` or `Valkey`. Absent means Redis. */
  readonly product?: string;
  /** Stands for `engine` in the names of columns, for example `Valkey 9.1.0`. */
  readonly label?: string;
  /** Null if the run does not compare durability modes. The column is then not durable. */
  readonly durability: Durability | null;
  /** Null with Sentinel. */
  readonly electionDelay: ElectionDelay | null;
  /** Present if no option has chosen `electionDelay`. */
  readonly hasUsualDelay?: true;
  readonly variant?: Variant;
  /** Whose defaults Vedette's servers have: their own, or those of Redis, for which they then stand in. Absent for other setups. */
  readonly defaults?: 'vedette' | 'redis';
}

/** One kind of topology of one engine and mode: a column of the table. */
export interface Column extends Omit<ColumnIdentity, 'engine' | 'product' | 'label'> {
  readonly engine: NamedEngine;
}

/** The election delay without `--election-delay`: that of the user's file, or else the product's default, or Redis's in a stand-in. */
export function usualElectionDelay({ imported }: NamedEngine, isShipped: boolean): ElectionDelay {
  const given = lastValue(imported?.serverLines ?? [], 'cluster-election-delay')?.toLowerCase();
  const fallback = isShipped ? DIRECTIVES['cluster-election-delay'].defaultValue : 'standard';
  return ELECTION_DELAYS.find((name) => name === given) ?? fallback;
}

type Kind = Pick<Column, 'mode' | 'electionDelay' | 'hasUsualDelay' | 'variant'>;

function kindsOf(engine: NamedEngine, settings: CompareSettings): Kind[] {
  const { electionDelays, hasEarlyColumns, hasShippedDefaults, guards = false } = settings;
  const sentinel = { mode: 'sentinel', electionDelay: null } as const;
  const cluster = (electionDelay: ElectionDelay) => ({ mode: 'cluster', electionDelay }) as const;
  if (engine.name === 'stock')
    return [sentinel, cluster('standard')].flatMap((kind): Kind[] => [kind, { ...kind, variant: 'proxied' }]);
  const usual = (isShipped: boolean): Kind => ({
    ...cluster(usualElectionDelay(engine, isShipped)),
    hasUsualDelay: true,
  });
  const fast = [sentinel, cluster('fast')];
  const as = (variant: Variant, kinds: readonly Kind[]): Kind[] =>
    kinds.map((kind) => ({ ...kind, variant }));
  return [
    sentinel,
    ...(electionDelays?.map(cluster) ?? [usual(hasShippedDefaults || guards)]),
    ...as('early', hasEarlyColumns ? fast : []),
    ...as('proxied', fast),
    ...as('guarded', [sentinel, usual(true)]),
    ...as('served', [sentinel]),
  ];
}

export function columnsOf(settings: CompareSettings): Column[] {
  const durabilities = ({ variant }: Kind): readonly Column['durability'][] =>
    settings.comparesDurability && variant !== 'served' ? ['plain', 'durable'] : [null];
  const withDefaults = (column: Column): Column => {
    if (column.engine.name === 'stock') return column;
    if (settings.hasShippedDefaults) return { ...column, defaults: 'vedette' };
    const hasOwnGuards =
      lastValue(column.engine.imported?.serverLines ?? [], GUARDS)?.toLowerCase() === 'yes';
    return settings.guards === true || hasOwnGuards || isGuarded(column)
      ? column
      : { ...column, defaults: 'redis' };
  };
  return settings.engines.flatMap((engine) =>
    kindsOf(engine, settings)
      .filter((kind) => settings.topologies.includes(topologyOf(kind)))
      .flatMap((kind) =>
        durabilities(kind).map((durability) => withDefaults({ ...kind, engine, durability })),
      ),
  );
}

/** Whether the column has the data-loss guards in every run. */
export function isGuarded(column: Pick<Column, 'durability' | 'variant'>): boolean {
  return column.variant === 'guarded' || isDurable(column);
}

export function topologyOf({ mode, variant }: Pick<Column, 'mode' | 'variant'>): TopologyName {
  if (variant === 'served') return 'serve';
  if (variant === 'guarded') return `guarded-${mode}`;
  if (variant !== 'proxied') return mode;
  return mode === 'sentinel' ? 'proxy' : 'cluster-proxy';
}

/** Whether a master acknowledges a write only when a replica has it. */
export function isDurable({ durability, variant }: Pick<Column, 'durability' | 'variant'>): boolean {
  return durability === 'durable' || variant === 'served';
}

/** Whether the servers cannot go on without a new master. After the other faults they may or may not elect one. */
export function needsFailover(fault: Fault): boolean {
  return ['kill', 'pause', 'partition-master', 'split-brain', 'sentinel-kill', 'manual'].includes(fault);
}

type Timeouts = Pick<CompareSettings, 'downAfterMs' | 'nodeTimeoutMs'>;

/** The time without a reply after which a master is suspected. */
export function timeoutMsOf({ downAfterMs, nodeTimeoutMs = downAfterMs }: Timeouts, mode: Mode): number {
  return mode === 'sentinel' ? downAfterMs : nodeTimeoutMs;
}

/** Whether half of the clients are on the side that is cut off. */
export function dividesClients(fault: Fault): boolean {
  return fault === 'partition-master' || fault === 'partition-client';
}

/** Why the fault does not apply to this kind of topology; null if it applies. */
export function whySkipped(
  fault: Fault,
  { mode, variant }: Pick<Column, 'mode' | 'variant'>,
  { command, tls }: RunSettings,
): string | null {
  if (variant === 'proxied' && dividesClients(fault) && command === undefined)
    return 'the fault divides the clients, and they share one proxy';
  if (variant === 'served' && tls) return '--tls does not apply to vedette serve';
  if (fault !== 'sentinel-kill') return null;
  if (variant === 'served') return 'vedette serve has no separate sentinels';
  return mode === 'cluster' ? 'a cluster has no sentinels: its masters watch each other' : null;
}
