/** The settings of a comparison: fault, load and topologies. */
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

export interface CompareSettings {
  readonly fault: Fault;
  /** Number of trials for each column. */
  readonly trials: number;
  /** Value of down-after-milliseconds and of cluster-node-timeout. */
  readonly downAfterMs: number;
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
}

export interface NamedEngine {
  readonly name: 'vedette' | 'stock';
  readonly engine: Engine;
  /** Only of a stock engine. */
  readonly product?: Product;
  /** Stands for the name in reports where `stock` would not tell which program is meant. */
  readonly label?: string;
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
    return kinds.flatMap((kind) => durabilities.map((durability) => ({ ...kind, engine, durability })));
  });
}

/** Whether half of the clients are on the side that is cut off. */
export function dividesClients(fault: Fault): boolean {
  return fault === 'partition-master' || fault === 'partition-client';
}

/** The reason why the fault does not apply to this kind of topology; null: it does. */
export function whySkipped(fault: Fault, { mode, variant }: Pick<Column, 'mode' | 'variant'>): string | null {
  if (variant === 'proxied' && dividesClients(fault))
    return 'the fault divides the clients, and they share one proxy';
  return fault === 'sentinel-kill' && mode === 'cluster'
    ? 'a cluster has no sentinels: its masters watch each other'
    : null;
}
