/** The scorecard and its renderings, mostly through `vedette compare --from` on a virtual disk. */
import { describe, expect, test } from 'vitest';
import { VirtualWorld } from '../../../../../../src/base/platform/virtual/index.js';
import { commandLineOf } from '../../../../../../src/apps/vedette/compare/command-line-format.js';
import { chartsOf, ratesOf, stepMsOf } from '../../../../../../src/apps/vedette/compare/report/charts.js';
import { reportOf } from '../../../../../../src/apps/vedette/compare/report/report.js';
import { parseResults, resultsFileOf } from '../../../../../../src/apps/vedette/compare/results-file.js';
import {
  SCHEMA,
  type ColumnResults,
  type CompareResults,
} from '../../../../../../src/apps/vedette/compare/results.js';
import { analyse } from '../../../../../../src/apps/vedette/compare/verdict/trial-analysis.js';
import { scorecardOf } from '../../../../../../src/apps/vedette/compare/verdict/scorecard.js';
import { runVedette } from '../../../../../../src/apps/vedette/program.js';
import {
  columnOf,
  exampleResults,
  observationOf,
  OLD,
  programOf,
  resultsOf,
  writesAround,
} from '../../../../../support/comparison.js';
import { ScriptedTerminal } from '../../../../../support/scripted-terminal.js';

const good = analyse(observationOf('sentinel', { program: programOf() }));
const stuck = analyse(
  observationOf('sentinel', {
    operations: writesAround(3100),
    unanswered: [{ server: OLD, command: 'INCR', sentMs: 1000, isOperation: true }],
    program: programOf(),
    check: { exitStatus: 1, output: '</script> & \x07```' },
  }),
);
const served = (column: ColumnResults): ColumnResults => ({ ...column, variant: 'served' });
const SERVICE = resultsOf(
  [
    columnOf('sentinel', [good]),
    served(columnOf('sentinel', [good])),
    columnOf('sentinel', [stuck], 'partition-master'),
    served(columnOf('sentinel', [good], 'partition-master')),
  ],
  {
    command: 'app',
    commandLine: 'vedette compare --exec app',
    files: ['redis.conf'],
    changes: ['redis.conf: left out: loadmodule.'],
  },
);

async function redraw(results: object, ...flags: string[]) {
  const platform = new VirtualWorld({ seed: 1 }).createProcess('tool');
  platform.disk.writeFileSync('results.json', Buffer.from(JSON.stringify(results)));
  platform.disk.makeDirectorySync('reports');
  const terminal = new ScriptedTerminal(false);
  const status = await runVedette(platform, terminal, ['compare', '--from', 'results.json', ...flags]);
  const read = (file: string): string => platform.disk.readFileSync(file).toString();
  return { status, read, output: Buffer.from(terminal.output, 'latin1').toString(), errors: terminal.errors };
}

describe('the verdict', () => {
  test('says which topologies survive all faults', () => {
    expect(scorecardOf(SERVICE).verdict).toBe(
      'Your service survives both faults under vedette serve. It fails 1 of 2 faults under Sentinel.',
    );
  });

  test('claims nothing about a topology without results', async () => {
    const results = resultsOf(
      [columnOf('sentinel', [good]), { ...columnOf('cluster', []), problem: 'Not ready' }],
      { command: 'app' },
    );
    expect(scorecardOf(results).verdict).toMatch(/under Sentinel\. The results for Cluster are incomplete/);
    expect(await redraw(results)).toMatchObject({ status: 1, errors: expect.stringContaining('Not ready') });
  });

  test('of a cell is that of its worst trial', () => {
    const [cell] = scorecardOf(resultsOf([columnOf('sentinel', [good, stuck, good])])).cells;
    expect(cell).toMatchObject({ status: 'fail', summary: 'stuck' });
    expect(cell.findings[0].evidence).toContain('1 of 3 trials');
  });

  test.each([
    [{ before: 0.5, highest: 3 }, 12, 0],
    [{ before: 2.5, highest: 3 }, 12, 1],
    [{ before: 0.5, highest: 6 }, 12, 1],
    [{ before: 0.5, highest: 1 }, 600, 1],
  ])('at a load of %j on two cores and a stall of %i ms has %i warnings', (load, stallMs, count) => {
    const results = resultsOf([columnOf('sentinel', [{ ...good, stallMs }])]);
    expect(
      scorecardOf({ ...results, environment: { ...results.environment, cores: 2, load } }).warnings,
    ).toHaveLength(count);
  });
});

test.each<[string, CompareResults, string[], number]>([
  ['a stuck program, whatever the limit', SERVICE, ['--max-pause', '1h'], 2],
  [
    'a program within the default limits',
    resultsOf([columnOf('sentinel', [good])], { command: 'app' }),
    [],
    0,
  ],
  [
    'a program beyond the limit of its run',
    resultsOf([columnOf('sentinel', [good])], { command: 'app', limits: { maxPause: 5 } }),
    [],
    2,
  ],
  ['built-in clients beyond the default limits', exampleResults(), [], 0],
  ['built-in clients beyond a given limit', exampleResults(), ['--max-lost', '2'], 2],
  ['built-in clients at a given limit', exampleResults(), ['--max-lost', '3'], 0],
])('the exit status for %s', async (_title, results, flags, status) => {
  expect((await redraw(resultsFileOf(results), ...flags)).status).toBe(status);
});

describe('a report', () => {
  test('on the terminal has the verdict, the scorecard, the causes and the setup in that order', async () => {
    const { output } = await redraw(resultsFileOf(SERVICE));
    expect(output).toMatch(
      /^Your service[^]*partition-master +FAIL +pass\n +stuck +1\.1 s[^]*7\.0 s \(default\)[^]*was stuck[^]*read timeout[^]*loadmodule/,
    );
  });

  test('with many columns fits into 80 characters', async () => {
    const variants = [undefined, 'early', 'proxied', 'guarded'] as const;
    const columns = variants.flatMap((variant) =>
      exampleResults().columns.map((column) => ({ ...column, variant })),
    );
    const { output } = await redraw(resultsFileOf(resultsOf(columns)));
    expect(output.match(/^promotions/gm)).toHaveLength(2);
    expect(output.split('\n').filter((line) => line.length > 80)).toEqual([]);
  });

  test('in Markdown has the table, the command, and a fence that the output cannot end', async () => {
    const text = (await redraw(resultsFileOf(SERVICE), '--markdown', 'a.md')).read('a.md');
    expect(text).toMatch(/\| ❌ FAIL: stuck \| ✅ pass: 1\.1\ss \|/);
    expect(text).toMatch(/`{4}text\n<\/script>[^]*vedette compare --exec app/);
  });

  test('in JUnit XML has a test case for each cell', async () => {
    const text = (await redraw(resultsFileOf(SERVICE), '--junit', 'a.xml')).read('a.xml');
    expect(text).toContain(
      '<testsuites name="vedette compare" tests="4" failures="1" errors="0" skipped="0">',
    );
    expect(text).toMatch(
      /classname="Sentinel" name="partition-master"><failure type="stuck"[^]*&lt;\/script&gt; &amp; `/,
    );
  });

  test('hides the secrets of its command', () => {
    const words = ['vedette', '--exec', "DB_PASSWORD='a b' URL=redis://u:pw@h TOKEN=$T app --api-token x"];
    expect(commandLineOf(words)).toBe(
      "vedette --exec 'DB_PASSWORD=*** URL=redis://u:***@h TOKEN=$T app --api-token ***'",
    );
  });

  test.each([
    [['--out', './results.json'], /which this command reads/],
    [['--out', 'reports'], /it is a directory/],
    [['--out', 'new/'], /it is a directory/],
    [['--out', 'a', '--junit', 'reports/../a'], /that --out writes/],
  ])('is refused with %j', async (flags, text) => {
    const { status, errors, read } = await redraw(resultsFileOf(SERVICE), ...flags);
    expect([status, errors]).toEqual([1, expect.stringMatching(text)]);
    expect(parseResults(read('results.json')).columns).toHaveLength(4);
  });
});

test('no report overwrites a file that the configuration includes', async () => {
  const platform = new VirtualWorld({ seed: 1 }).createProcess('tool');
  platform.disk.writeFileSync('redis.conf', Buffer.from('include more.conf'));
  platform.disk.writeFileSync('more.conf', Buffer.from('maxmemory 1gb'));
  const terminal = new ScriptedTerminal(false);
  expect(
    await runVedette(platform, terminal, ['compare', '--config', 'redis.conf', '--out', 'more.conf']),
  ).toBe(1);
  expect(terminal.errors).toContain('which this command reads');
});

describe('the charts', () => {
  test("show the wait of a stuck client as the client's time", () => {
    const { datasets } = chartsOf(reportOf(SERVICE).rows[1])[0].config.data;
    const spans = Object.fromEntries(datasets.map(({ label, data }) => [label, data[0]]));
    expect(spans).toMatchObject({
      'servers: recovery': [1.03, 1.08],
      'client: following': null,
      'client: not following': [1.08, 2.101],
    });
  });

  test('show a steady rate of 30 operations per second as steady', () => {
    const operations = writesAround(0)
      .slice(0, 120)
      .map((write, index) => ({ ...write, endMs: (index * 1000) / 30 }));
    const column = columnOf('sentinel', [analyse(observationOf('sentinel', { operations }))]);
    const rates = ratesOf(column.trials, stepMsOf([column])).map(({ y }) => y);
    expect(rates.length).toBeGreaterThan(5);
    expect(new Set(rates)).toEqual(new Set([30]));
  });
});

describe('written results', () => {
  test('keep one entry of `columns` for each fault, mode and engine, and are read with all columns', () => {
    const file = resultsFileOf(SERVICE);
    expect(file.columns.map(({ variant }) => variant)).toEqual([undefined, undefined]);
    expect(scorecardOf(parseResults(JSON.stringify(file))).topologies).toEqual(['Sentinel', 'vedette serve']);
  });

  test('of releases before 0.6.0 are refused', () => {
    const text = JSON.stringify(exampleResults(), (name, value: unknown) =>
      name === 'evidence' ? undefined : value,
    );
    expect(() => parseResults(text)).toThrow('Run the comparison again');
  });

  test.each(['', '{}', 'null', '[1]', '{"schema":"vedette-compare/99"}'])(
    'are refused when they are %j',
    (text) => {
      expect(() => parseResults(text)).toThrow(text === '' ? /contains no results/ : SCHEMA);
    },
  );
});
