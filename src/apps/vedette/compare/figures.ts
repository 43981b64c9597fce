/** Figures over all trials of a column, for the table and the summary. Pure. */
import { minOf } from '../../../base/platform/arrays.js';
import type { ColumnResults, CompareResults, LatencyPoint, Phase, TrialResult } from './results.js';
import type { NamedEngine } from './settings.js';
import { median, sum, worst } from './statistics.js';

export interface Spread {
  readonly median: number;
  readonly worst: number;
}

/** `sentinel`, `cluster`, `fast cluster` for a cluster with the fast election, or a variant such as `early sentinel`. */
export function kindOf({
  mode,
  electionDelay,
  variant,
}: Pick<ColumnResults, 'mode' | 'electionDelay' | 'variant'>): string {
  if (variant !== undefined) return `${variant} ${mode}`;
  return electionDelay === 'fast' ? `fast ${mode}` : mode;
}

/** The fields of a column's results that tell its engine. */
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

/** What tells a column from the others of its kind: the mode if the comparison is about that, otherwise the engine. */
export function contestantOf({
  durability,
  label,
  engine,
}: Pick<ColumnResults, 'durability' | 'label' | 'engine'>): string {
  return durability ?? label ?? engine;
}

/** `sentinel vedette`; `sentinel durable` if the comparison is about the two modes. */
export function nameOfColumn(
  column: Pick<ColumnResults, 'mode' | 'engine' | 'label' | 'durability' | 'electionDelay' | 'variant'>,
): string {
  return `${kindOf(column)} ${contestantOf(column)}`;
}

/** Whether the comparison is about plain and durable mode. */
export function comparesDurability({ columns }: Pick<CompareResults, 'columns'>): boolean {
  return columns.some(({ durability }) => durability !== null);
}

/** The columns with trials. Others were skipped, or the comparison ended before them. */
export function triedOf({ columns }: Pick<CompareResults, 'columns'>): ColumnResults[] {
  return columns.filter(({ trials }) => trials.length > 0);
}

/** `10 trials of each`; if the comparison ended early, the number of complete trials for each column. */
export function countOfTrials({ settings, columns }: CompareResults): string {
  const counts = columns.filter(({ skipped }) => skipped === null).map(({ trials }) => trials.length);
  const asked = settings.trials === 1 ? 'one trial' : `${settings.trials} trials`;
  return counts.every((count) => count === settings.trials)
    ? `${asked} of each`
    : `ended early: ${counts.join(', ')} of ${settings.trials} trials`;
}

/** Null when no trial has a value. */
export function spreadOf(
  column: ColumnResults,
  valueOf: (trial: TrialResult) => number | null,
): Spread | null {
  const values = column.trials.map(valueOf).filter((value) => value !== null);
  const middle = median(values);
  const greatest = worst(values);
  return middle === null || greatest === null ? null : { median: middle, worst: greatest };
}

/** Number of trials in which writes did not become possible again. */
export function unrecoveredIn({ trials }: ColumnResults): number {
  return trials.filter(({ windowMs }) => windowMs === null).length;
}

/** The time at which a trial first reached a phase; null: it did not. */
export function firstOf({ phases }: TrialResult, phase: Phase): number | null {
  const times = phases.filter((mark) => mark.phase === phase).map(({ atMs }) => atMs);
  return times.length === 0 ? null : minOf(times);
}

export function totalOf(column: ColumnResults, valueOf: (trial: TrialResult) => number): number {
  return sum(column.trials.map(valueOf));
}

/** The writes that ran more than once; null if they were not counted. */
export function repeatsIn(column: ColumnResults): number | null {
  if (column.trials.every(({ writes }) => writes.twice === undefined)) return null;
  return totalOf(column, ({ writes }) => writes.twice ?? 0);
}

export function failuresIn(column: ColumnResults): number {
  return totalOf(column, ({ writes, reads }) => writes.failed + reads.failed);
}

export function percentileOf(trial: TrialResult, percentile: number): number | null {
  return pointAt(trial.latency, percentile);
}

/** The latency before the fault; null if it was not measured. */
export function steadyPercentileOf({ beforeFault }: TrialResult, percentile: number): number | null {
  return beforeFault === null ? null : pointAt(beforeFault.latency, percentile);
}

function pointAt(latency: readonly LatencyPoint[], percentile: number): number | null {
  return latency.find((point) => point.percentile === percentile)?.ms ?? null;
}

/** Writes per second at full speed before the fault: the median of the trials; null if it was not measured. */
export function speedOf(column: ColumnResults): number | null {
  return spreadOf(column, ({ beforeFault }) => beforeFault?.writesPerSecond ?? null)?.median ?? null;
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

export function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
