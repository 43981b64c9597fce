/** The first sentence of the report, and its cards. */
import { describe, expect, test } from 'vitest';
import { analyse } from '../../../../../src/apps/vedette/compare/analysis.js';
import { cardsOf, headlineOf } from '../../../../../src/apps/vedette/compare/headline.js';
import type { CompareResults, TrialResult } from '../../../../../src/apps/vedette/compare/results.js';
import {
  columnOf,
  exampleResults,
  observationOf,
  resultsOf,
  writesAround,
} from '../../../../support/comparison.js';

const example: TrialResult = analyse(observationOf('sentinel'));

/** Trials with these times without writes; null: writes never became possible again. */
function resultsWith(
  sentinelMs: readonly (number | null)[],
  clusterMs: readonly (number | null)[],
  ofSentinel: Partial<TrialResult['writes']> = {},
  ofCluster: Partial<TrialResult['writes']> = {},
): CompareResults {
  const trials = (
    times: readonly (number | null)[],
    changes: Partial<TrialResult['writes']>,
  ): TrialResult[] =>
    times.map((windowMs) => ({ ...example, writes: { ...example.writes, ...changes }, windowMs }));
  return resultsOf([
    columnOf('sentinel', trials(sentinelMs, ofSentinel)),
    columnOf('cluster', trials(clusterMs, ofCluster)),
  ]);
}

const SHORT = [1100, 1114, 1130];
const LONG = [1700, 1756, 1800];

/** Replaces no-break spaces by normal ones. */
function headline(results: CompareResults): string {
  return headlineOf(results).replaceAll('\u00a0', ' ');
}

describe('the headline', () => {
  test('names the winner and its lead, and the three figures of each column', () => {
    expect(headline(resultsWith(SHORT, LONG, {}, { failed: 174 }))).toBe(
      'Sentinel won by 0.65 s. Sentinel: a pause of 1.11 s, 330 failed operations, 0 lost writes. ' +
        'Cluster: a pause of 1.76 s, 522 failed operations, 0 lost writes (median pauses and total counts of 3 trials).',
    );
  });

  test('names the engines if there are several', () => {
    const { columns, ...rest } = resultsWith([1100, 1110, 1130], [1700, 1750, 1800]);
    const stock = { ...columns[0]!, engine: 'stock' as const, trials: columns[1]!.trials };
    expect(headline({ ...rest, columns: [stock, columns[0]!] })).toMatch(
      /^Sentinel vedette won by 0\.64 s\. Sentinel vedette: a pause of 1\.11 s.* Sentinel stock: a pause of 1\.75 s/,
    );
  });

  test('names no winner when the difference is within the spread of the trials', () => {
    expect(headline(resultsWith([1100, 1200, 1900], [1700, 1750, 1800]))).toMatch(
      /^No clear winner: the difference between Sentinel and Cluster is within the spread of their trials\. /,
    );
    expect(headline(resultsWith([1100, 1100, 1100], [1100, 1100, 1100]))).toMatch(/^No clear winner/);
  });

  test('does not depend on a single trial of many', () => {
    const sentinelMs = [1100, 1100, 1110, 1110, 1120, 1120, 1130, 1130, 1140, 9000];
    const clusterMs = sentinelMs.map(() => 1700);
    expect(headline(resultsWith(sentinelMs, clusterMs))).toMatch(/^Sentinel won by 0\.58 s/);
  });

  test('names no winner after one or two trials', () => {
    expect(headline(exampleResults())).toMatch(/^Too few trials to name a winner\. .* of 2 trials\)\.$/);
  });

  test('treats a trial without recovery as the longest one', () => {
    expect(headline(resultsWith([null, null, 1000], LONG))).toMatch(
      /^Cluster won\. Cluster: a pause of 1\.76 s.* Sentinel: writes never resumed/,
    );
    expect(headline(resultsWith([null, null, null], LONG))).toMatch(/^Cluster won\. /);
    expect(headline(resultsWith([null], [null]))).toMatch(/^Writes never resumed\. /);
  });

  test('names no winner if the faster column has failed more operations', () => {
    expect(headline(resultsWith(SHORT, LONG, { failed: 500 }))).toMatch(
      /^No winner: Sentinel had a shorter pause than Cluster, but had more failed operations\. /,
    );
  });

  test('does not list a column first that has lost more writes', () => {
    expect(headline(resultsWith(SHORT, LONG, { lost: 4 }))).toMatch(
      /^No winner: Cluster lost fewer writes than Sentinel, but had a longer pause\. Cluster: .* 12 lost writes/,
    );
  });

  test('names a column that loses less and is no worse otherwise', () => {
    expect(headline(resultsWith(SHORT, SHORT, { lost: 4 }))).toMatch(/^Cluster won\. /);
  });
});

test('a card shows the version, the compatible release of Redis and the lost writes of a column', () => {
  const [sentinel, cluster] = cardsOf(exampleResults());
  expect(sentinel).toEqual({
    title: 'sentinel vedette',
    program: 'vedette 0.1.0 (Redis 7.2.6)',
    figure: '1110 ms',
    caption: 'without writes (worst 1110 ms)',
    remarks: [
      { text: '3 of 580 acknowledged writes lost', isBad: true },
      { text: '220 failed operations', isBad: false },
    ],
  });
  expect(cluster!.title).toBe('cluster vedette');
});

test('a card reports needless failovers', () => {
  const vain = columnOf('sentinel', [analyse(observationOf('sentinel'))], 'flap');
  const steady = columnOf('cluster', [analyse(observationOf('cluster', { events: [] }))], 'flap');
  expect(cardsOf(resultsOf([vain, steady], 'flap')).map(({ remarks }) => remarks.at(-1))).toEqual([
    { text: 'failed over unnecessarily in 1 of 1 trials', isBad: true },
    { text: 'no failover', isBad: false },
  ]);
});

test('a card reports trials without recovery, and a skipped column has no card', () => {
  const stuck = analyse(observationOf('sentinel', { operations: writesAround(Infinity), events: [] }));
  const skipped = { ...columnOf('cluster', []), skipped: 'a cluster has no sentinels' };
  const results = resultsOf([columnOf('sentinel', [stuck]), skipped]);
  expect(cardsOf(results)).toHaveLength(1);
  expect(cardsOf(results)[0]).toMatchObject({ figure: '–', caption: 'never recovered' });
  expect(cardsOf(results)[0]!.remarks).toContainEqual({ text: 'no recovery in 1 of 1 trials', isBad: true });
});

test('a column that did not recover in one trial does not win by its median', () => {
  expect(headline(resultsWith([null, ...SHORT, 1100], [...LONG, 1700, 1800]))).toMatch(
    /^No winner: Cluster recovered more often than Sentinel, but had a longer pause.* no recovery in 1 trial/,
  );
});
