/**
 * The write outage that the configuration implies, step by step. The figures follow from the protocols and from the servers' built-in
 * intervals, not from measurements. Pure.
 */
import { sum } from '../../../base/platform/arrays.js';
import { DEFAULT_FAILOVER_TIMEOUT_MS } from '../../topologies/sentinel-topology.js';
import { isAtLeast } from '../../topologies/stock-executables.js';
import type { BudgetStep } from './results.js';
import { needsFailover, type Column, type Fault, type Mode } from './settings.js';

/** Whether the column has `down-when-refused`, and the fault lets it suspect the master without waiting for the timeout. */
function skipsTimeout(fault: Fault, { variant, engine }: Column): boolean {
  const isEarly = (variant === 'early' || variant === 'proxied') && engine.name === 'vedette';
  return isEarly && (fault === 'kill' || fault === 'sentinel-kill' || fault === 'restart');
}

type Span = readonly [fromMs: number, toMs: number, why: string];

const EARLY_DETECTION: Span = [
  0,
  20,
  'down-when-refused: two refused connections, confirmed by the replicas',
];

/** Empty if no failover is expected, and for `vedette serve`, which has failure detectors of its own. */
export function budgetOf(column: Column, fault: Fault, downAfterMs: number): BudgetStep[] {
  const { mode, engine } = column;
  // A durable master that has lost its data in a restart is replaced.
  const isReplaced = fault === 'restart' && (column.durability === 'durable' || skipsTimeout(fault, column));
  if (column.variant === 'served' || !(needsFailover(fault) || isReplaced)) return [];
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
  return { fromMs: sum(budget.map(({ fromMs }) => fromMs)), toMs: sum(budget.map(({ toMs }) => toMs)) };
}

/** The time from an election without a winner to the next one, by the rules of Redis and Valkey. A random delay adds up to a second. */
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
    // Before version 9.1, Valkey has the same election delay as Redis.
    isAtLeast(engine.product, 'Valkey', 9, 1)
      ? valkeyElection(nodeTimeoutMs)
      : [500, 1200, `${delay}; a tick before and after`],
    [0, 50, 'votes, persisted first'],
    [0, 50, 'MOVED, or a refresh of the slot map'],
  ];
}
