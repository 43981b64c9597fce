/** A comparison of plain and durable mode. */
import { describe, expect, test } from 'vitest';
import { analyse } from '../../../../../src/apps/vedette/compare/analysis.js';
import { expectsNewMaster } from '../../../../../src/apps/vedette/compare/budget.js';
import { settingsOf } from '../../../../../src/apps/vedette/compare/command.js';
import { costsOf, safetyOf } from '../../../../../src/apps/vedette/compare/durability.js';
import { cardsOf, headlineOf } from '../../../../../src/apps/vedette/compare/headline.js';
import { renderReport } from '../../../../../src/apps/vedette/compare/report.js';
import { parseResults } from '../../../../../src/apps/vedette/compare/results-file.js';
import { columnsOf } from '../../../../../src/apps/vedette/compare/settings.js';
import { summarise } from '../../../../../src/apps/vedette/compare/summary.js';
import { headingsOf, tableOf } from '../../../../../src/apps/vedette/compare/table.js';
import { formatTable, LINE_WIDTH } from '../../../../../src/apps/vedette/compare/text-layout.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { durabilityResults, exampleResults, observationOf } from '../../../../support/comparison.js';

const results = durabilityResults();
const flags = { fault: 'kill', trials: 1, downAfter: 1000, rate: 500, clients: 10, durable: true } as const;

describe('vedette compare --durable', () => {
  test('has a column for each mode, plain beside durable', () => {
    const columns = columnsOf({
      ...settingsOf({ ...flags, engine: ['vedette'] }),
      engines: [{ name: 'vedette', engine: 'vedette' }],
    });
    expect(columns.map(({ mode, durability }) => `${mode} ${durability}`)).toEqual([
      'sentinel plain',
      'sentinel durable',
      'cluster plain',
      'cluster durable',
    ]);
  });

  test('refuses stock servers, which have one mode only', () => {
    expect(() => settingsOf({ ...flags, engine: ['vedette', 'stock'] })).toThrow(
      /^--durable compares two modes of Vedette/,
    );
  });

  test('expects another master after a restart with an empty disk only in durable mode', () => {
    expect(expectsNewMaster('restart', { durability: 'plain' })).toBe(false);
    expect(expectsNewMaster('restart', { durability: 'durable' })).toBe(true);
  });

  test('begins with what each mode lost', () => {
    const headline = headlineOf(results).replaceAll('\u00a0', ' ');
    expect(headline).toContain(
      'Durable mode lost no acknowledged write and had no stale read; ' +
        'plain mode lost 6 acknowledged writes and had 2 stale reads. ' +
        'Sentinel durable: a pause of 1.11 s, 110 failed operations, 0 lost writes. Cluster durable: ',
    );
    expect(headline).toMatch(/Sentinel plain: .* Cluster plain: .* of 1 to 2 trials\)\.$/);
    expect(safetyOf(exampleResults())).toBeNull();
  });

  test('says what the mode costs without a fault', () => {
    expect(costsOf(results)[0]).toBe(
      'Sentinel without a fault: durable mode acknowledged 14000 writes per second at full speed instead of 21000 (-33 %); ' +
        'the latency at 100 operations per second was 1.0 ms instead of 1.0 (p50) and 1.0 ms instead of 1.0 (p99).',
    );
    expect(summarise(results)).toEqual(expect.arrayContaining(costsOf(results)));
    expect(costsOf(exampleResults())).toEqual([]);
  });

  test('has a table that fits into a line of 80 characters', () => {
    const lines = formatTable(headingsOf(results), tableOf(results));
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(LINE_WIDTH);
    expect(lines[1]!.trim().split(/ +/)).toEqual(['plain', 'durable', 'plain', 'durable']);
    expect(lines.find((line) => line.startsWith('… lost'))).toMatch(/ 3 +0 +3 +0$/);
    expect(lines.find((line) => line.startsWith('stale reads'))).toMatch(/ 1 +0 +1 +0$/);
    expect(lines.find((line) => line.startsWith('writes/s'))).toMatch(/ 21000 +14000 +21000 +14000$/);
  });

  test('has the same figures on the page and in the file', () => {
    const page = renderReport(createNodePlatform(), results);
    expect(page).toContain('<title>Plain and durable mode: a master is killed</title>');
    expect(page).toContain('<th scope="row">stale reads</th><td>1</td><td>0</td><td>1</td><td>0</td>');
    expect(cardsOf(results)[1]!.remarks).toEqual([
      { text: 'no acknowledged write lost', isBad: false },
      { text: '110 failed operations', isBad: false },
      { text: 'no stale read', isBad: false },
      { text: '14000 writes per second without a fault', isBad: false },
    ]);
    expect(parseResults(JSON.stringify(results))).toEqual(results);
  });
});

test('a file of version 0.1.0, which knows no modes, is reported as before', () => {
  const present = exampleResults();
  const old = {
    ...present,
    columns: present.columns.map(({ durability: _, trials, ...column }) => ({
      ...column,
      trials: trials.map(({ beforeFault: __, ...trial }) => trial),
    })),
  };
  expect(parseResults(JSON.stringify(old))).toEqual(present);
});

test('latencies without a fault are those of the operations that ended before it', () => {
  const { beforeFault } = analyse(observationOf('sentinel', { writesPerSecond: 5 }));
  expect(beforeFault!.writesPerSecond).toBe(5);
  expect(beforeFault!.latency.at(-1)!.ms).toBeCloseTo(1, 1);
});
