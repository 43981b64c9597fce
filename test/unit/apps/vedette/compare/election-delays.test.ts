/** A comparison that has Vedette's cluster with both election delays. */
import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { analyse } from '../../../../../src/apps/vedette/compare/analysis.js';
import { totalOf } from '../../../../../src/apps/vedette/compare/budget.js';
import { settingsOf, type CompareFlags } from '../../../../../src/apps/vedette/compare/command.js';
import { nameOfColumn } from '../../../../../src/apps/vedette/compare/figures.js';
import { headlineOf } from '../../../../../src/apps/vedette/compare/headline.js';
import { parseResults, resultsFileOf } from '../../../../../src/apps/vedette/compare/results-file.js';
import { columnsOf } from '../../../../../src/apps/vedette/compare/settings.js';
import { LINE_WIDTH } from '../../../../../src/apps/vedette/compare/text-layout.js';
import { runVedette } from '../../../../../src/apps/vedette/program.js';
import {
  columnOf,
  exampleResults,
  observationOf,
  resultsOf,
  writesAround,
} from '../../../../support/comparison.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';

const fastTrial = analyse(observationOf('cluster', { operations: writesAround(2030) }));
const fast = columnOf('cluster', [fastTrial, fastTrial], 'kill', null, 'fast');
const standard = exampleResults().columns;
const stock = standard.map((column) => ({ ...column, engine: 'stock' as const }));
const results = resultsOf([...standard, fast, ...stock]);

test.each<[Partial<CompareFlags>, string]>([
  [{}, 'sentinel vedette, cluster vedette, fast cluster vedette'],
  [
    { fast: true, electionDelay: ['standard'] },
    'sentinel vedette, cluster vedette, early sentinel vedette, early cluster vedette',
  ],
  [{ electionDelay: ['standard'] }, 'sentinel vedette, cluster vedette'],
  [{ engine: ['stock'] }, 'sentinel stock, cluster stock'],
  [
    { engine: ['vedette', 'stock'], electionDelay: ['fast'] },
    'sentinel vedette, fast cluster vedette, sentinel stock, cluster stock',
  ],
  [{ durable: true }, 'sentinel plain, sentinel durable, cluster plain, cluster durable'],
  [
    { durable: true, electionDelay: ['fast'] },
    'sentinel plain, sentinel durable, fast cluster plain, fast cluster durable',
  ],
])('the options %j give the columns %s', (flags, names) => {
  const load = { trials: 1, downAfter: 1000, rate: 500, clients: 10 };
  const engine = (flags.engine ?? ['vedette']) as readonly ('vedette' | 'stock')[];
  const engines = engine.map((name) => ({ name, engine: name }));
  const columns = columnsOf({ ...settingsOf({ fault: 'kill', ...load, ...flags, engine }), engines });
  expect(columns.map((each) => nameOfColumn({ ...each, engine: each.engine.name })).join(', ')).toBe(names);
});

test('the budget of the fast cluster begins at the timeout', () => {
  expect(totalOf(fast.budget).fromMs).toBe(1000);
});

test('the headline tells the two clusters apart', () => {
  expect(headlineOf(resultsOf([...standard, fast]))).toMatch(
    /Fast cluster: a pause of 1\.04\ss.* Sentinel: a pause of 1\.11\ss.* Cluster: a pause of 1\.75\ss/,
  );
});

test('the file keeps one entry of `columns` for each mode and engine, and is read with all columns', () => {
  const file = resultsFileOf(results);
  expect(file.columns).toEqual([...standard, ...stock]);
  expect(parseResults(JSON.stringify(file))).toEqual(results);
});

test('a cluster in a file of version 0.1.0 had the standard delay', () => {
  const text = JSON.stringify(exampleResults(), (name, value: unknown) =>
    name === 'electionDelay' ? undefined : value,
  );
  expect(parseResults(text)).toEqual(exampleResults());
});

test('five columns are printed as a table for each engine', async () => {
  const platform = new VirtualWorld({ seed: 1 }).createProcess('tool');
  platform.disk.writeFileSync('results.json', Buffer.from(JSON.stringify(resultsFileOf(results))));
  const terminal = new ScriptedTerminal(false);
  expect(await runVedette(platform, terminal, ['compare', '--from', 'results.json'])).toBe(0);
  const lines = Buffer.from(terminal.output, 'latin1').toString().split('\n');
  expect(lines.filter((line) => line.startsWith('writes unavailable'))).toHaveLength(2);
  expect(lines.filter((line) => line.length > LINE_WIDTH)).toEqual([]);
});
