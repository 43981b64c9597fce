/**
 * The steps of a failover with their expected and measured durations. Each step begins at the end of the previous one,
 * so in both columns the steps add up to the total. Pure.
 */
import { totalOf } from './budget.js';
import { comparesDurability, firstOf, nameOfColumn } from './figures.js';
import type { BudgetStep, ColumnResults, CompareResults, Phase, TrialResult } from './results.js';
import type { Mode } from './settings.js';
import type { TableRow } from './text-layout.js';

export const STEP_HEADINGS = ['expected, ms', 'measured, ms', 'why'] as const;
/** The index of the text column in {@link STEP_HEADINGS}. */
export const WHY_COLUMN = 2;

export const STEP_CAPTION =
  'What the configuration implies for each step, and the steps of the median trial (of the longest trial). ' +
  'The steps add up to the whole: from the fault to the first write on the new master.';

/** The phase that ends each step. */
const ENDS: Readonly<Record<Mode, Readonly<Record<BudgetStep['step'], Phase>>>> = {
  sentinel: {
    detection: 'suspected',
    agreement: 'confirmed',
    election: 'elected',
    promotion: 'promoted',
    discovery: 'first-write',
  },
  // Most of the election is the delay that the protocol requires. The votes promote the replica at once.
  cluster: {
    detection: 'suspected',
    agreement: 'confirmed',
    election: 'election',
    promotion: 'promoted',
    discovery: 'first-write',
  },
};

/**
 * For each column with a budget and a failover: a row with the total, then a row for each step. Empty when no failover
 * is expected, in a comparison of the modes, which take the same steps, and with the user's program, of which nothing is expected.
 */
export function stepsOf({ columns, settings }: CompareResults): TableRow[] {
  if (comparesDurability({ columns }) || settings.command !== undefined) return [];
  return columns.flatMap((column) => {
    const trials = column.trials
      .map((trial) => endsOf(column, trial))
      .filter((ends) => ends !== null)
      .sort((a, b) => a.at(-1)! - b.at(-1)!);
    if (column.budget.length === 0 || trials.length === 0) return [];
    const middle = [trials[(trials.length - 1) >> 1]!, trials[trials.length >> 1]!] as const;
    const median = wholeMs(middle[0].map((end, index) => (end + middle[1][index]!) / 2));
    const longest = wholeMs(trials.at(-1)!);
    const row = (label: string, expected: Expected, measuredMs: number, longestMs: number, why: string) => ({
      label,
      cells: [`${expected.fromMs} to ${expected.toMs}`, `${measuredMs} (${longestMs})`, why],
    });
    return [
      row(
        nameOfColumn(column),
        totalOf(column.budget),
        median.at(-1)!,
        longest.at(-1)!,
        'all steps together',
      ),
      ...column.budget.map((step, index) =>
        row(`… ${step.step}`, step, lengthOf(median, index), lengthOf(longest, index), step.why),
      ),
    ];
  });
}

type Expected = Pick<BudgetStep, 'fromMs' | 'toMs'>;

/** The end of each step of a trial. Null without a write on a new master. */
function endsOf({ mode, budget }: ColumnResults, trial: TrialResult): number[] | null {
  const wholeMs = firstOf(trial, 'first-write');
  if (wholeMs === null) return null;
  let endMs = 0;
  return budget.map(({ step }) => {
    // A phase that was observed late or not at all gets no time of its own. The next step includes it.
    endMs = Math.min(wholeMs, Math.max(endMs, firstOf(trial, ENDS[mode][step]) ?? 0));
    return endMs;
  });
}

/** Rounds the ends instead of the durations, so that the rounded durations add up. */
function wholeMs(ends: readonly number[]): number[] {
  return ends.map((end) => Math.round(end));
}

function lengthOf(ends: readonly number[], index: number): number {
  return ends[index]! - (index === 0 ? 0 : ends[index - 1]!);
}
