/** Says which topology to choose and when. It knows nothing about the topologies but the figures of their cells. Pure. */
import { maxOf, sum } from '../../../../base/platform/arrays.js';
import { formatSeconds, formatShare, listOf } from '../topology-statistics.js';
import type { Fault } from '../settings.js';

/** The figures of one fault in one topology. */
export interface Figures {
  readonly fault: Fault;
  /** The name of the column. */
  readonly topology: string;
  readonly trials: number;
  /** The longest pause. Null without trials, or if writes never resumed in one. */
  readonly pauseMs: number | null;
  /** The mean of the trials; null if it was not measured. */
  readonly keysAffected: number | null;
  /** The total of all trials. */
  readonly lostWrites: number;
}

interface Criterion {
  readonly name: string;
  readonly goal: string;
  /** A smaller value is better. */
  readonly valueOf: (cells: readonly Figures[]) => number;
  readonly format: (value: number) => string;
  /** Trials of the same topology may differ by this much. */
  readonly noise: number;
}

/** A value must also be this much larger than another to count as worse. */
const CLEAR_FACTOR = 1.2;

const CRITERIA: readonly Criterion[] = [
  {
    name: 'lost writes',
    goal: 'lose the fewest writes',
    valueOf: (cells) => sum(cells.map(({ lostWrites }) => lostWrites)),
    format: String,
    noise: 10,
  },
  {
    name: 'the longest pause',
    goal: 'have the shortest pause',
    valueOf: (cells) => maxOf(cells.map(({ pauseMs }) => pauseMs ?? Infinity)),
    format: (ms) => (ms === Infinity ? 'no recovery' : formatSeconds(ms)),
    noise: 100,
  },
  {
    name: 'the keys affected',
    goal: 'affect the fewest keys',
    valueOf: (cells) => sum(cells.map(({ keysAffected }) => keysAffected ?? NaN)) / cells.length,
    format: formatShare,
    noise: 0.1,
  },
];

/**
 * Compares all topologies, and then the others without the one that may replace them all.
 * @param alternative the name of `vedette serve`
 */
export function recommend(cells: readonly Figures[], alternative: string): string[] {
  const tried = cells.filter(({ trials }) => trials > 0);
  const names = [...new Set(tried.map(({ topology }) => topology))];
  // Totals can be compared only over faults that each topology has had equally often.
  const common = [...Map.groupBy(tried, ({ fault }) => fault).values()]
    .filter((row) => row.length === names.length && row.every(({ trials }) => trials === row[0].trials))
    .flat();
  if (names.length < 2 || common.length === 0) return [];
  const left = [...new Set(cells.map(({ fault }) => fault))].filter(
    (fault) => !common.some((cell) => cell.fault === fault),
  );
  const others = common.filter(({ topology }) => topology !== alternative);
  const hasTwoSteps = names.includes(alternative) && names.length > 2;
  return [
    ...(left.length === 0 ? [] : [`This advice leaves out ${listOf(left)}, for lack of comparable results.`]),
    ...(hasTwoSteps ? advise(common, 'Choose', alternative) : []),
    ...(hasTwoSteps ? advise(others, `Without ${alternative}, choose`) : advise(common, 'Choose')),
  ];
}

/** A sentence for each topology that is clearly the best in something. @param only leaves out all sentences about others */
function advise(cells: readonly Figures[], opening: string, only?: string): string[] {
  const byTopology = [...Map.groupBy(cells, ({ topology }) => topology)];
  const reasons = new Map<string, string[]>();
  const ties: string[] = [];
  for (const { name, goal, valueOf, format, noise } of CRITERIA) {
    const ranked = byTopology
      .map(([topology, own]) => ({ topology, value: valueOf(own) }))
      .sort((a, b) => a.value - b.value);
    // Results of earlier releases lack some figures.
    if (ranked.some(({ value }) => Number.isNaN(value))) continue;
    const rangeOf = (part: typeof ranked): string =>
      [...new Set([part[0], part.at(-1)!].map(({ value }) => format(value)))].join(' to ');
    const limit = Math.max(CLEAR_FACTOR * ranked[0].value, ranked[0].value + noise);
    const [best, rest] = [
      ranked.filter(({ value }) => value <= limit),
      ranked.filter(({ value }) => value > limit),
    ];
    const winners = best.map(({ topology }) => topology);
    if (rest.length === 0) ties.push(`${name} (${rangeOf(ranked)})`);
    else if (only === undefined || winners.includes(only))
      reasons
        .getOrInsert(listOf(winners, 'or'), [])
        .push(`${goal} (${rangeOf(best)}, against ${rangeOf(rest)})`);
  }
  return [
    ...[...reasons].map(([winners, goals]) => `${opening} ${winners} to ${listOf(goals)}.`),
    ...(only === undefined && ties.length > 0
      ? [`${listOf(byTopology.map(([topology]) => topology))} are about equal in ${listOf(ties)}.`]
      : []),
  ];
}
