/** Weighs what users lose in each column: the pause, the failed operations and the lost writes. Pure. */
import { maxOf, minOf } from '../../../base/platform/arrays.js';
import { counted } from '../wrap.js';
import { expectsNewMaster } from './budget.js';
import {
  capitalised,
  contestantOf,
  failuresIn,
  kindOf,
  nameOfColumn,
  totalOf,
  triedOf,
  unrecoveredIn,
} from './figures.js';
import type { ColumnResults, CompareResults } from './results.js';
import { median } from './statistics.js';

/** Fewer trials show no spread, so a difference between them may be chance. */
const MIN_TRIALS = 3;

/** A time is Infinity when writes never became possible again. */
interface Contender {
  readonly column: ColumnResults;
  readonly name: string;
  readonly medianMs: number;
  /** The range of the middle half of the trials; all of them if there are three. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Per trial, because a comparison that has ended early has more trials of some columns. */
  readonly failed: number;
  readonly lost: number;
  /** The share of the trials in which writes never resumed. A median hides them. */
  readonly unrecovered: number;
}

/** The figures of all columns, after the winner or the reason why there is none. */
export function verdictOf(results: CompareResults): string {
  const contenders = contendersOf(results);
  const [first, ...others] = contenders;
  if (first === undefined) return 'No trial was completed.';
  const figures = figuresOf(results);
  if (contenders.every(({ medianMs }) => medianMs === Infinity)) return `Writes never resumed. ${figures}`;
  if (others.length === 0) return figures;
  if (contenders.some(({ column }) => column.trials.length < MIN_TRIALS))
    return `Too few trials to name a winner. ${figures}`;
  // A column that is no worse than all others in every figure is the first one.
  const rival = others.find((other) => weaknessOf(first, other) !== null);
  if (rival !== undefined) return `No winner: ${tradeOff(first, rival)}. ${figures}`;
  const equal = others.find(
    (other) =>
      other.lost === first.lost && other.unrecovered === first.unrecovered && other.fromMs <= first.toMs,
  );
  if (equal !== undefined)
    return `No clear winner: the difference between ${first.name} and ${equal.name} is within the spread of their trials. ${figures}`;
  const needless = needlessFailoverTrials(first.column, results);
  const drawback =
    needless === 0
      ? ''
      : ` But it failed over unnecessarily in ${needless} of ${first.column.trials.length} trials.`;
  return `${first.name} won${leadOf(first, others)}.${drawback} ${figures}`;
}

/** The three figures of each column. Those that lose fewer writes come first. */
export function figuresOf(results: CompareResults): string {
  const contenders = contendersOf(results);
  const parts = contenders.map(({ name, medianMs, column }) => {
    const unrecovered = unrecoveredIn(column);
    const outages = unrecovered === 0 ? '' : `, no recovery in ${counted(unrecovered, 'trial')}`;
    const pause =
      medianMs === Infinity ? 'writes never resumed' : `a pause of ${formatSeconds(medianMs)}${outages}`;
    const lost = totalOf(column, ({ writes }) => writes.lost);
    return `${name}: ${pause}, ${counted(failuresIn(column), 'failed operation')}, ${counted(lost, 'lost write')}`;
  });
  return `${parts.join('. ')} (${basisOf(contenders)}).`;
}

export function needlessFailoverTrials(column: ColumnResults, { settings }: CompareResults): number {
  if (expectsNewMaster(settings.fault, column)) return 0;
  return column.trials.filter(({ promotions }) => promotions > 0).length;
}

function contendersOf(results: CompareResults): Contender[] {
  const tried = triedOf(results);
  const hasOneOfEachKind = new Set(tried.map(contestantOf)).size === 1;
  const order = (a: number, b: number): number => (a === b ? 0 : a - b);
  return tried
    .map((column): Contender => {
      const times = column.trials.map(({ windowMs }) => windowMs ?? Infinity).sort(order);
      const last = times.length - 1;
      return {
        column,
        name: capitalised(hasOneOfEachKind ? kindOf(column) : nameOfColumn(column)),
        medianMs: median(times)!,
        fromMs: times[Math.floor(last / 4)]!,
        toMs: times[Math.ceil((last * 3) / 4)]!,
        failed: failuresIn(column) / times.length,
        lost: totalOf(column, ({ writes }) => writes.lost) / times.length,
        unrecovered: unrecoveredIn(column) / times.length,
      };
    })
    .sort(
      (a, b) =>
        order(a.lost, b.lost) ||
        order(a.unrecovered, b.unrecovered) ||
        order(a.medianMs, b.medianMs) ||
        order(a.failed, b.failed),
    );
}

function tradeOff(first: Contender, rival: Contender): string {
  return `${first.name} ${strengthOf(first, rival)} than ${rival.name}, but had ${weaknessOf(first, rival)}`;
}

function strengthOf(first: Contender, rival: Contender): string {
  if (first.lost < rival.lost) return 'lost fewer writes';
  return first.unrecovered < rival.unrecovered ? 'recovered more often' : 'had a shorter pause';
}

function weaknessOf(first: Contender, other: Contender): string | null {
  if (other.unrecovered < first.unrecovered) return 'more trials without a recovery';
  if (other.medianMs < first.medianMs) return 'a longer pause';
  return other.failed < first.failed ? 'more failed operations' : null;
}

/** Empty unless the winner's pause is clearly the shortest one. */
function leadOf(winner: Contender, others: readonly Contender[]): string {
  const nextMs = minOf(others.map(({ medianMs }) => medianMs));
  if (nextMs === Infinity || others.some(({ fromMs }) => fromMs <= winner.toMs)) return '';
  // Uses the rounded times that the reader sees, so that their difference is the lead.
  return ` by ${formatSeconds(hundredths(nextMs) - hundredths(winner.medianMs))}`;
}

function basisOf(contenders: readonly Contender[]): string {
  const counts = contenders.map(({ column }) => column.trials.length);
  const [least, most] = [minOf(counts), maxOf(counts)];
  if (most === 1) return 'one trial';
  return `median pauses and total counts of ${least === most ? '' : `${least} to `}${most} trials`;
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)}\u00a0s`;
}

function hundredths(ms: number): number {
  return Math.round(ms / 10) * 10;
}
