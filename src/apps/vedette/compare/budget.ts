/**
 * The time without writes that the configuration implies, step by step. The figures follow from the protocols and from
 * the programs' own intervals, not from measurements. Pure.
 */
import { DEFAULT_FAILOVER_TIMEOUT_MS } from '../../topologies/sentinel-topology.js';
import type { Product } from '../../topologies/stock-programs.js';
import type { BudgetStep } from './results.js';
import type { Column, Fault, Mode, NamedEngine } from './settings.js';

/** The parts of a column that decide how it meets a fault. */
export type Reaction = Pick<Column, 'durability' | 'variant'> & {
  readonly engine?: NamedEngine | NamedEngine['name'];
};

/** Whether the column has `down-when-refused`. */
export function isEarly({ variant, engine }: Reaction): boolean {
  return variant !== undefined && (typeof engine === 'object' ? engine.name : engine) !== 'stock';
}

/** Whether the column suspects the master without waiting for the timeout. */
export function skipsTimeout(fault: Fault, column: Reaction): boolean {
  return isEarly(column) && (fault === 'kill' || fault === 'sentinel-kill' || fault === 'restart');
}

/** Faults after which a new master is expected. */
export function expectsNewMaster(fault: Fault, column: Reaction): boolean {
  switch (fault) {
    case 'kill':
    case 'pause':
    case 'partition-master':
    case 'split-brain':
    case 'sentinel-kill':
    case 'manual':
      return true;
    // A durable master that lost its data does not lead any more. A plain one goes on, and its replicas become empty too.
    case 'restart':
      return column.durability === 'durable' || skipsTimeout(fault, column);
    case 'partition-client':
    case 'jitter':
    case 'flap':
    case 'replica-kill':
      return false;
  }
}

type Span = readonly [fromMs: number, toMs: number, why: string];

const EARLY_DETECTION: Span = [
  0,
  20,
  'down-when-refused: two refused connections, confirmed by the replicas',
];

export function budgetOf(column: Column, fault: Fault, downAfterMs: number): BudgetStep[] {
  const { mode, engine } = column;
  if (!expectsNewMaster(fault, column)) return [];
  const steps =
    mode === 'sentinel' ? sentinelSteps(engine.name, downAfterMs) : clusterSteps(column, downAfterMs);
  const names = ['detection', 'agreement', 'election', 'promotion', 'discovery'] as const;
  return names
    .map((step, index): BudgetStep => {
      const [fromMs, toMs, why] =
        step === 'detection' && skipsTimeout(fault, column) ? EARLY_DETECTION : steps[index]!;
      return { step, fromMs, toMs, why };
    })
    .filter(({ step }) => fault !== 'manual' || step === 'promotion' || step === 'discovery');
}

export function totalOf(budget: readonly BudgetStep[]): { readonly fromMs: number; readonly toMs: number } {
  return {
    fromMs: budget.reduce((sum, { fromMs }) => sum + fromMs, 0),
    toMs: budget.reduce((sum, { toMs }) => sum + toMs, 0),
  };
}

/** The time from an election without a winner to the next one, by the rules of stock. A random delay adds up to a second. */
export function electionRetryMs(mode: Mode, downAfterMs: number): number {
  return mode === 'sentinel' ? 2 * DEFAULT_FAILOVER_TIMEOUT_MS : Math.max(4 * downAfterMs, 4000);
}

function sentinelSteps(engine: 'vedette' | 'stock', downAfterMs: number): readonly Span[] {
  if (engine === 'vedette') {
    const pingGapMs = Math.min(Math.round(downAfterMs / 10), 100);
    return [
      [downAfterMs, downAfterMs + pingGapMs, 'down-after; up to one ping interval more for a frozen master'],
      [0, 10, 'sentinels query each other immediately'],
      [0, 60, 'candidates start about 10 ms apart; epoch and vote are persisted first'],
      [0, 60, "up to 50 ms for the replicas' INFO, then one command"],
      [0, 20, 'announced by pub/sub; clients verify the role'],
    ];
  }
  return [
    [downAfterMs, downAfterMs + 1100, 'down-after; up to 1 s since the last ping, a tick of 100 ms'],
    [0, 1100, 'others are asked once a second'],
    [0, 200, 'one tick to request votes, one to count them'],
    [0, 1300, 'one step per tick; INFO, polled every second, shows the new role'],
    [0, 100, 'announced by pub/sub'],
  ];
}

/** Valkey has the election delay of Redis before 9.1. */
function electsAtOnce(product: Product | undefined): boolean {
  const [major = 0, minor = 0] = product?.version.split('.').map(Number) ?? [];
  return product?.name === 'Valkey' && (major > 9 || (major === 9 && minor >= 1));
}

function valkeyElection(nodeTimeoutMs: number): Span {
  const delayMs = Math.min(Math.floor(nodeTimeoutMs / 30), 500);
  return [
    0,
    2 * delayMs + 200,
    `Valkey: immediately if the replicas agree on the best one, else within ${2 * delayMs} ms; two ticks`,
  ];
}

function clusterSteps({ engine, electionDelay }: Column, nodeTimeoutMs: number): readonly Span[] {
  const half = Math.round(nodeTimeoutMs / 2);
  const delay = 'the protocol: 500 ms and up to 500 ms at random';
  if (engine.name === 'vedette') {
    return [
      [nodeTimeoutMs, nodeTimeoutMs + half, 'node timeout; for a frozen master up to half of it more'],
      [0, 20, 'a suspicion is sent to the masters immediately'],
      electionDelay === 'fast'
        ? [0, 20, 'cluster-election-delay fast: the best replica requests votes immediately']
        : [500, 1000, delay],
      [0, 30, 'votes, persisted first'],
      [0, 50, 'MOVED, or a refresh of the slot map'],
    ];
  }
  return [
    [
      nodeTimeoutMs,
      nodeTimeoutMs + half + 100,
      'node timeout, up to half of it since the last ping, a tick of 100 ms',
    ],
    [0, half, 'suspicions travel with the pings, one every half timeout'],
    electsAtOnce(engine.product)
      ? valkeyElection(nodeTimeoutMs)
      : [500, 1200, `${delay}; a tick before and after`],
    [0, 50, 'votes, persisted first'],
    [0, 50, 'MOVED, or a refresh of the slot map'],
  ];
}
