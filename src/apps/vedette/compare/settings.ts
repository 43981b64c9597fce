/** The settings of a comparison: fault, load and topologies. */
import type { ImportedConfiguration } from '../../topologies/imported/imported-configuration.js';
import type { Engine } from '../../topologies/programs.js';
import type { Product } from '../../topologies/stock-programs.js';

export const MODES = ['sentinel', 'cluster'] as const;
export type Mode = (typeof MODES)[number];

export const FAULTS = [
  'kill',
  'pause',
  'restart',
  'partition-master',
  'partition-client',
  'split-brain',
  'jitter',
  'flap',
  'replica-kill',
  'sentinel-kill',
  'manual',
] as const;
export type Fault = (typeof FAULTS)[number];

/** How masters acknowledge writes: as in Redis, or when enough replicas have them too. */
export type Durability = 'plain' | 'durable';

/** The values of `cluster-election-delay`. */
export const ELECTION_DELAYS = ['standard', 'fast'] as const;
export type ElectionDelay = (typeof ELECTION_DELAYS)[number];

/**
 * - `early`: a dead master is suspected before its timeout, and a cluster has fast elections.
 * - `proxied`: the clients know only a proxy. Vedette's sentinels and clusters are early too.
 */
export type Variant = 'early' | 'proxied';

/** The values of `--topology`. The last two are the `proxied` columns. */
export const TOPOLOGIES = ['sentinel', 'cluster', 'proxy', 'cluster-proxy'] as const;
export type TopologyName = (typeof TOPOLOGIES)[number];

/** The user's program, as the client of each trial. */
export interface Program {
  readonly command: string;
  /** How long a fault lasts after the failover while the program has no successful write. */
  readonly holdMs: number;
}

export interface CompareSettings {
  readonly fault: Fault;
  /** Number of trials for each column. */
  readonly trials: number;
  /** Value of down-after-milliseconds and of cluster-node-timeout. */
  readonly downAfterMs: number;
  /** Only if the user's files give cluster-node-timeout another value. */
  readonly nodeTimeoutMs?: number;
  /** Operations per second, of all clients together. */
  readonly rate: number;
  readonly clients: number;
  readonly engines: readonly NamedEngine[];
  /** Vedette's cluster gets a column for each. Stock servers have only their standard delay. */
  readonly electionDelays: readonly ElectionDelay[];
  /** Compare both modes of {@link Durability}, each with Sentinel and in a cluster. */
  readonly comparesDurability: boolean;
  /** Further columns beside those with the settings of Redis. */
  readonly variants: readonly Variant[];
  /** All connections of all columns use TLS. */
  readonly hasTls: boolean;
  /** Vedette's members keep `data-loss-guards` on. Default: only durable ones do. */
  readonly hasGuards?: boolean;
  /** Only these columns. Default: all. */
  readonly topologies?: readonly TopologyName[];
  readonly masterName?: string;
  /** Default: the built-in clients. */
  readonly program?: Program;
}

export interface NamedEngine {
  readonly name: 'vedette' | 'stock';
  readonly engine: Engine;
  /** Only of a stock engine. */
  readonly product?: Product;
  /** Stands for the name in reports where `stock` would not tell which program is meant. */
  readonly label?: string;
  /** The user's configuration, without the lines that this engine does not know. */
  readonly imported?: ImportedConfiguration;
}

/** One kind of topology of one engine and mode: a column of the table. */
export interface Column {
  readonly mode: Mode;
  readonly engine: NamedEngine;
  /** Null if the comparison is not about it; then it is plain. */
  readonly durability: Durability | null;
  /** Null with Sentinel. */
  readonly electionDelay: ElectionDelay | null;
  readonly variant?: Variant;
}

type Kind = Pick<Column, 'mode' | 'electionDelay' | 'variant'>;

const EARLY_KINDS: readonly Kind[] = [
  { mode: 'sentinel', electionDelay: null, variant: 'early' },
  { mode: 'cluster', electionDelay: 'fast', variant: 'early' },
];

function proxiedKinds({ name }: NamedEngine): Kind[] {
  return [
    { mode: 'sentinel', electionDelay: null, variant: 'proxied' },
    { mode: 'cluster', electionDelay: name === 'vedette' ? 'fast' : 'standard', variant: 'proxied' },
  ];
}

export function columnsOf({
  engines,
  electionDelays,
  comparesDurability,
  variants,
  topologies = TOPOLOGIES,
}: CompareSettings): Column[] {
  const durabilities = comparesDurability ? (['plain', 'durable'] as const) : [null];
  return engines.flatMap((engine) => {
    const delays = engine.name === 'vedette' ? electionDelays : (['standard'] as const);
    const kinds: Kind[] = [
      { mode: 'sentinel', electionDelay: null },
      ...delays.map((electionDelay) => ({ mode: 'cluster' as const, electionDelay })),
      ...(engine.name === 'vedette' && variants.includes('early') ? EARLY_KINDS : []),
      ...(variants.includes('proxied') ? proxiedKinds(engine) : []),
    ];
    return kinds
      .filter((kind) => topologies.includes(topologyOf(kind)))
      .flatMap((kind) => durabilities.map((durability) => ({ ...kind, engine, durability })));
  });
}

export function topologyOf({ mode, variant }: Pick<Column, 'mode' | 'variant'>): TopologyName {
  if (variant !== 'proxied') return mode;
  return mode === 'sentinel' ? 'proxy' : 'cluster-proxy';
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

/** The reason why the fault does not apply to this kind of topology; null: it does. */
export function whySkipped(
  fault: Fault,
  { mode, variant }: Pick<Column, 'mode' | 'variant'>,
  program?: Program,
): string | null {
  if (variant === 'proxied' && dividesClients(fault) && program === undefined)
    return 'the fault divides the clients, and they share one proxy';
  return fault === 'sentinel-kill' && mode === 'cluster'
    ? 'a cluster has no sentinels: its masters watch each other'
    : null;
}
