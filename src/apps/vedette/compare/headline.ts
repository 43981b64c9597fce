/** The result in one sentence, and in one card for each column. Pure. */
import { pushAll } from '../../../base/platform/arrays.js';
import { expectsNewMaster } from './budget.js';
import { safetyOf } from './durability.js';
import {
  failuresIn,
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
import { formatMs, programOf } from './table.js';
import { figuresOf, needlessFailoverTrials, verdictOf } from './verdict.js';

export interface Card {
  readonly title: string;
  /** The program and its version. */
  readonly program: string;
  readonly figure: string;
  readonly caption: string;
  /** Further sentences. A bad one reports lost writes or a needless failover. */
  readonly remarks: readonly { readonly text: string; readonly isBad: boolean }[];
}

/** The verdict. A comparison of the modes names no winner, and begins with what they lost. */
export function headlineOf(results: CompareResults): string {
  const safety = safetyOf(results);
  return safety === null ? verdictOf(results) : `${safety} ${figuresOf(results)}`;
}

export function cardsOf(results: CompareResults): Card[] {
  return triedOf(results).map((column) => {
    const window = spreadOf(column, ({ windowMs }) => windowMs);
    const remarks = [lossOf(column), ...errorsAndRepeatsOf(column)];
    const unrecovered = unrecoveredIn(column);
    if (unrecovered > 0)
      remarks.push({ text: `no recovery in ${trialsOf(unrecovered, column)}`, isBad: true });
    if (column.durability !== null && results.settings.command === undefined)
      pushAll(remarks, staleReadsAndSpeedOf(column));
    if (!expectsNewMaster(results.settings.fault, column)) remarks.push(needlessFailoversOf(column, results));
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
  if (repeats === null) return [{ text: counted(errors, 'failed operation'), isBad: false }];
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

function needlessFailoversOf(column: ColumnResults, results: CompareResults): Card['remarks'][number] {
  const needless = needlessFailoverTrials(column, results);
  return needless === 0
    ? { text: 'no failover', isBad: false }
    : { text: `failed over unnecessarily in ${trialsOf(needless, column)}`, isBad: true };
}

function trialsOf(count: number, { trials }: ColumnResults): string {
  return `${count} of ${trials.length} trials`;
}
