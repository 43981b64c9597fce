/** The name of a column (one topology of one engine), and statistics over all its trials. Pure. */
import { minOf, sum } from '../../../base/platform/arrays.js';
import type { ColumnResults, CompareResults, LatencyPoint, Phase, TrialResult } from './results.js';
import type { NamedEngine } from './settings.js';
import { median, worst } from './statistics.js';

export interface Spread {
  readonly median: number;
  readonly worst: number;
}

export function identityOf({
  name,
  product,
  label,
}: NamedEngine): Pick<ColumnResults, 'engine' | 'product' | 'label'> {
  return {
    engine: name,
    ...(product === undefined ? {} : { product: product.name }),
    ...(label === undefined ? {} : { label }),
  };
}

type Named = Pick<
  ColumnResults,
  'mode' | 'engine' | 'product' | 'label' | 'durability' | 'electionDelay' | 'variant'
>;

/** `Sentinel`, `guarded Cluster`, `proxied Redis Sentinel`, `vedette serve`. No two topologies of a run have the same name. */
export function nameOfColumn({
  mode,
  engine,
  product,
  label,
  durability,
  electionDelay,
  variant,
}: Named): string {
  if (variant === 'served') return 'vedette serve';
  return [
    durability,
    variant ?? (electionDelay === 'fast' ? 'fast' : null),
    engine === 'stock' ? (label ?? product ?? 'Redis') : null,
    capitalised(mode),
  ]
    .filter((word) => word !== null)
    .join(' ');
}

/** The columns with trials. Others were skipped, or the comparison ended before them. */
export function triedOf({ columns }: Pick<CompareResults, 'columns'>): ColumnResults[] {
  return columns.filter(({ trials }) => trials.length > 0);
}

/** Null when no trial has a value. */
export function spreadOf(
  column: ColumnResults,
  valueOf: (trial: TrialResult) => number | null,
): Spread | null {
  const values = column.trials.map(valueOf).filter((value) => value !== null);
  const middle = median(values);
  const max = worst(values);
  return middle === null || max === null ? null : { median: middle, worst: max };
}

/** Null if the trial never reached the phase. */
export function firstOf({ phases }: TrialResult, phase: Phase): number | null {
  const times = phases.filter((mark) => mark.phase === phase).map(({ atMs }) => atMs);
  return times.length === 0 ? null : minOf(times);
}

export function totalOf(column: ColumnResults, valueOf: (trial: TrialResult) => number): number {
  return sum(column.trials.map(valueOf));
}

/** The acknowledged writes of which it is not known whether they were lost. */
export function uncheckedIn({ program, evidence }: TrialResult): number {
  return program?.uncheckedWrites ?? sum(Object.values(evidence.unchecked));
}

export function latencyAt(latency: readonly LatencyPoint[] | undefined, percentile: number): number | null {
  return latency?.find((point) => point.percentile === percentile)?.ms ?? null;
}

/** All kinds of errors with their counts, the most frequent first. */
export function errorsOf(
  { trials }: ColumnResults,
  errorsIn = (trial: TrialResult): TrialResult['errors'] => trial.errors,
): (readonly [string, number])[] {
  const counts = new Map<string, number>();
  for (const errors of trials.map(errorsIn)) {
    for (const [name, count] of Object.entries(errors)) counts.set(name, (counts.get(name) ?? 0) + count);
  }
  return [...counts].sort(([, a], [, b]) => b - a);
}

/** `0.08 s`, `1.2 s`, with a non-breaking space. */
export function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(ms < 995 ? 2 : 1)}\u00a0s`;
}

export function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
