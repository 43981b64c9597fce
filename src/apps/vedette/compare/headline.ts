/** The result in one sentence, and in one card for each column. Pure. */
import { maxOf, minOf, pushAll } from '../../../base/platform/arrays.js';
import { expectsNewMaster } from './budget.js';
import { safetyOf } from './durability.js';
import {
  capitalised,
  contestantOf,
  failuresIn,
  kindOf,
  nameOfColumn,
  repeatsIn,
  speedOf,
  spreadOf,
  totalOf,
  triedOf,
  unrecoveredIn,
} from './figures.js';
import { counted } from '../wrap.js';
import type { ColumnResults, CompareResults } from './results.js';
import { median } from './statistics.js';
import { formatMs, programOf } from './table.js';

export interface Card {
  readonly title: string;
  /** The program and its version. */
  readonly program: string;
  readonly figure: string;
  readonly caption: string;
  /** Further sentences. A bad one reports lost writes or a needless failover. */
  readonly remarks: readonly { readonly text: string; readonly isBad: boolean }[];
}

/** Fewer trials show no spread, so a difference between them may be chance. */
const LEAST_TRIALS = 3;

/** A column with its times. A time is Infinity when writes never became possible again. */
interface Contender {
  readonly column: ColumnResults;
  readonly name: string;
  readonly medianMs: number;
  /** The range of the middle half of the trials; all of them if there are three. */
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The column that won and its lead, or the statement that the trials show no winner. A comparison of the modes begins with what
 * they lost.
 */
export function headlineOf(results: CompareResults): string {
  const safety = safetyOf(results);
  return safety === null ? fastestOf(results) : `${safety} ${timesOf(results)}`;
}

function timesOf(results: CompareResults): string {
  const contenders = contendersOf(results);
  const times = contenders.map(({ name, medianMs }) => `${name} ${formatSeconds(medianMs)}`);
  return `Time without writes: ${times.join(', ')} (${mediansOf(contenders)}).`;
}

function fastestOf(results: CompareResults): string {
  const contenders = contendersOf(results);
  const [first, second] = contenders;
  if (first === undefined || first.medianMs === Infinity) return 'Writes never resumed.';
  const times = contenders.map(({ name, medianMs }) => `${name} ${formatSeconds(medianMs)}`);
  const figures = `without writes: ${times.join(', ')} (${mediansOf(contenders)})`;
  if (second === undefined) return `Time ${figures}.`;
  if (contenders.some(({ column }) => column.trials.length < LEAST_TRIALS)) {
    return `Too few trials to name a winner. Time ${figures}.`;
  }
  if (second.fromMs <= first.toMs) {
    return `No clear winner: the difference between ${first.name} and ${second.name} is within the spread of their trials. Time ${figures}.`;
  }
  // Uses the rounded times that the reader sees, so that their difference is the lead.
  const leadMs = hundredths(second.medianMs) - hundredths(first.medianMs);
  const lead = leadMs === Infinity ? '' : ` by ${formatSeconds(leadMs)}`;
  return `${first.name} won${lead}. Time ${figures}.${drawbackOf(first.column, results)}`;
}

function contendersOf(results: CompareResults): Contender[] {
  const tried = triedOf(results);
  const hasOneOfEachKind = new Set(tried.map(contestantOf)).size === 1;
  return tried
    .map((column): Contender => {
      const times = column.trials.map(({ windowMs }) => windowMs ?? Infinity).sort((a, b) => a - b);
      const last = times.length - 1;
      return {
        column,
        name: capitalised(hasOneOfEachKind ? kindOf(column) : nameOfColumn(column)),
        medianMs: median(times)!,
        fromMs: times[Math.floor(last / 4)]!,
        toMs: times[Math.ceil((last * 3) / 4)]!,
      };
    })
    .sort((a, b) => (a.medianMs === b.medianMs ? 0 : a.medianMs - b.medianMs));
}

function mediansOf(contenders: readonly Contender[]): string {
  const counts = contenders.map(({ column }) => column.trials.length);
  const [least, most] = [minOf(counts), maxOf(counts)];
  if (most === 1) return 'one trial';
  return `medians of ${least === most ? '' : `${least} to `}${most} trials`;
}

/** The disadvantages of the winner other than time. */
function drawbackOf(column: ColumnResults, { settings }: CompareResults): string {
  const lost = totalOf(column, ({ writes }) => writes.lost);
  const needless = expectsNewMaster(settings.fault, column) ? 0 : needlessFailoverTrials(column);
  const drawbacks = [
    ...(lost === 0 ? [] : [`lost ${lost} acknowledged writes`]),
    ...(needless === 0 ? [] : [`failed over unnecessarily in ${trialsOf(needless, column)}`]),
  ];
  return drawbacks.length === 0 ? '' : ` But it ${drawbacks.join(' and ')}.`;
}

export function cardsOf(results: CompareResults): Card[] {
  return triedOf(results).map((column) => {
    const window = spreadOf(column, ({ windowMs }) => windowMs);
    const remarks = [lossOf(column), ...errorsAndRepeatsOf(column)];
    const unrecovered = unrecoveredIn(column);
    if (unrecovered > 0)
      remarks.push({ text: `no recovery in ${trialsOf(unrecovered, column)}`, isBad: true });
    if (column.durability !== null) pushAll(remarks, staleReadsAndSpeedOf(column));
    if (!expectsNewMaster(results.settings.fault, column)) remarks.push(needlessFailoversOf(column));
    return {
      title: nameOfColumn(column),
      program: programOf(results, column).join(' '),
      figure: window === null ? '–' : `${formatMs(window.median)} ms`,
      caption: window === null ? 'never recovered' : `without writes (worst ${formatMs(window.worst)} ms)`,
      remarks,
    };
  });
}

function lossOf(column: ColumnResults): Card['remarks'][number] {
  const lost = totalOf(column, ({ writes }) => writes.lost);
  const acknowledged = totalOf(column, ({ writes }) => writes.acknowledged);
  return lost === 0
    ? { text: 'no acknowledged write lost', isBad: false }
    : { text: `${lost} of ${acknowledged} acknowledged writes lost`, isBad: true };
}

function errorsAndRepeatsOf(column: ColumnResults): Card['remarks'] {
  const [errors, repeats] = [failuresIn(column), repeatsIn(column)];
  if (repeats === null) return [];
  return [
    {
      text: `${counted(errors, 'error')}, ${counted(repeats, 'command')} ran twice`,
      isBad: errors + repeats > 0,
    },
  ];
}

function staleReadsAndSpeedOf(column: ColumnResults): Card['remarks'] {
  const stale = totalOf(column, ({ reads }) => reads.stale);
  const speed = speedOf(column);
  return [
    { text: stale === 0 ? 'no stale read' : counted(stale, 'stale read'), isBad: stale > 0 },
    ...(speed === null
      ? []
      : [{ text: `${Math.round(speed)} writes per second without a fault`, isBad: false }]),
  ];
}

function needlessFailoversOf(column: ColumnResults): Card['remarks'][number] {
  const needless = needlessFailoverTrials(column);
  return needless === 0
    ? { text: 'no failover', isBad: false }
    : { text: `failed over unnecessarily in ${trialsOf(needless, column)}`, isBad: true };
}

function needlessFailoverTrials({ trials }: ColumnResults): number {
  return trials.filter(({ promotions }) => promotions > 0).length;
}

function trialsOf(count: number, { trials }: ColumnResults): string {
  return `${count} of ${trials.length} trials`;
}

function formatSeconds(ms: number): string {
  return ms === Infinity ? 'forever' : `${(ms / 1000).toFixed(2)}\u00a0s`;
}

function hundredths(ms: number): number {
  return Math.round(ms / 10) * 10;
}
