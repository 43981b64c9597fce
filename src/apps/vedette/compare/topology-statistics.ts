/** The name of a column (one topology of one engine), and statistics over all its trials. Pure. */
import { minOf, sum } from '../../../base/platform/arrays.js';
import type { ColumnResults, CompareResults, Phase, TrialResult } from './results.js';
import type { Column, ColumnIdentity } from './settings.js';

export function identityOf({ engine: { name, product, label }, ...column }: Column): ColumnIdentity {
  return { ...column, engine: name, product: product?.name, label };
}

/** Whether an option has given the column the fast election. */
export function isFastByChoice({ electionDelay, hasUsualDelay, variant }: ColumnIdentity): boolean {
  return electionDelay === 'fast' && hasUsualDelay === undefined && variant === undefined;
}

/** `Vedette Sentinel`, `guarded Cluster`, `proxied Redis Sentinel`, `vedette serve`. No two topologies of a run have the same name. */
export function nameOfColumn(column: ColumnIdentity): string {
  const { mode, engine, product, label, durability, variant, defaults } = column;
  if (variant === 'served') return 'vedette serve';
  return [
    durability,
    variant ?? (isFastByChoice(column) ? 'fast' : null),
    engine === 'stock' ? (label ?? product ?? 'Redis') : defaults === 'vedette' ? 'Vedette' : null,
    mode === 'sentinel' ? 'Sentinel' : 'Cluster',
  ]
    .filter((word) => word !== null)
    .join(' ');
}

/** The columns with trials. Others were skipped, or the comparison ended before them. */
export function triedOf({ columns }: Pick<CompareResults, 'columns'>): ColumnResults[] {
  return columns.filter(({ trials }) => trials.length > 0);
}

export function median(numbers: readonly number[]): number | null {
  const sorted = numbers.toSorted((a, b) => a - b);
  return sorted.length === 0 ? null : (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/** Rounds to a tenth of a millisecond, because the clocks of different processes are not more precise. */
export function rounded(ms: number): number {
  return Math.round(ms * 10) / 10;
}

/** Adds up counts by their name, the largest first. */
export function tally<Name extends string>(all: readonly Partial<Record<Name, number>>[]): [Name, number][] {
  const counts = new Map<Name, number>();
  for (const [name, count] of all.flatMap((each) => Object.entries(each) as [Name, number][]))
    counts.set(name, (counts.get(name) ?? 0) + count);
  return [...counts].filter(([, count]) => count > 0).sort(([, a], [, b]) => b - a);
}

/** Null if the trial never reached the phase. */
export function firstOf({ phases }: TrialResult, phase: Phase): number | null {
  const times = phases.filter((mark) => mark.phase === phase).map(({ atMs }) => atMs);
  return times.length === 0 ? null : minOf(times);
}

/** The acknowledged writes of which it is not known whether they were lost. */
export function uncheckedIn({ program, evidence }: TrialResult): number {
  return program?.uncheckedWrites ?? sum(Object.values(evidence?.unchecked ?? {}));
}

/** `0.08 s`, `1.2 s`, with a non-breaking space. */
export function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(ms < 995 ? 2 : 1)}\u00a0s`;
}

export function formatShare(share: number): string {
  return `${Math.round(100 * share)}%`;
}

/** `a, b and c` */
export function listOf(names: readonly string[], conjunction = 'and'): string {
  if (names.length < 2) return names.join('');
  return `${names.slice(0, -1).join(', ')} ${conjunction} ${names.at(-1)}`;
}
