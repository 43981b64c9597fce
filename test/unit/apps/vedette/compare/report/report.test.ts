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
import { TELLING_FAULTS } from '../../../../../../src/apps/vedette/compare/settings.js';
import { analyze } from '../../../../../../src/apps/vedette/compare/verdict/trial-analysis.js';
import { scorecardOf } from '../../../../../../src/apps/vedette/compare/verdict/scorecard.js';
import { runVedette } from '../../../../../../src/apps/vedette/program.js';
import {
  columnOf,
  exampleResults,
  observationOf,
  programOf,
  redraw,
  resultsOf,
  writesAround,
} from '../../../../../support/comparison.js';
import { ScriptedTerminal } from '../../../../../support/scripted-terminal.js';

const good = analyze(observationOf('sentinel', { program: programOf() }));
const stuck = analyze(
  observationOf('sentinel', {
    operations: writesAround(3100),
    lag: { sinceMs: 0, stuck: { state: 'waiting', detail: 'INCR' } },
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
    const [cell] = scorecardOf(
      resultsOf([columnOf('sentinel', [good, stuck, good])], { command: 'app' }),
    ).cells;
    expect(cell).toMatchObject({ status: 'fail', summary: 'stuck' });
    expect(cell.findings[0].evidence).toContain('1 of 3 trials');
  });

  test('of a cell leads with its largest loss, and has the total of all trials', () => {
    const losing = (unreplicated: number, late: number) => ({
      ...good,
      writes: { ...good.writes, lost: unreplicated + late },
      evidence: { ...good.evidence!, lost: { 'former-master': late, unreplicated } },
    });
    const [cell] = scorecardOf(
      resultsOf([columnOf('sentinel', [losing(0, 3), losing(507, 0)])], { command: 'app' }),
    ).cells;
    expect(cell).toMatchObject({ status: 'fail', summary: '510\u00a0lost', lostWrites: 510 });
    expect(cell.findings.map(({ evidence }) => evidence)).toEqual([
      expect.stringMatching(/^510 writes were lost in 2 trials, 507 of which/),
      expect.stringMatching(/^510 writes were lost in 2 trials, 3 of which/),
    ]);
  });

  test('is neither a pass nor a failure while a connection has been idle', async () => {
    const idle = analyze(
      observationOf('sentinel', { program: programOf(), lag: { sinceMs: 0, idle: 'SET audit' } }),
    );
    const { status, output } = await redraw(
      resultsOf([columnOf('sentinel', [good, idle])], { command: 'app' }),
    );
    expect([status, output]).toEqual([1, expect.stringMatching(/no result[^]*SET audit/)]);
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
  const run = await redraw(
    resultsFileOf(results),
    ...flags,
    '--json',
    'new.json',
    '--junit',
    'a.xml',
    '--markdown',
    'a.md',
  );
  expect(run.status).toBe(status);
  const rendered = [run.output, run.read('a.md'), run.read('a.xml'), run.read('new.json')];
  expect(rendered.map((text) => /FAIL|<failure|"status": "fail"/.test(text))).toEqual(
    rendered.map(() => status === 2),
  );
});

describe('a report', () => {
  test('on the terminal has the verdict, the scorecard, the causes and the setup in that order', async () => {
    const { output } = await redraw(resultsFileOf(SERVICE), '--verbose');
    expect(output).toMatch(
      /^Your service[^]*partition-master +FAIL +pass\n +stuck +1\.1 s[^]*TCP_USER_TIMEOUT[^]*7\.0 s \(default\)[^]*was stuck[^]*read timeout[^]*loadmodule/,
    );
  });

  test('of a measurement fits one screen, and ends with the recommendation', async () => {
    const columns = TELLING_FAULTS.flatMap((fault) => {
      const [sentinel, cluster] = exampleResults().columns.map((each) => ({
        ...each,
        fault,
        defaults: 'vedette' as const,
      }));
      return [sentinel, cluster, served(sentinel)];
    });
    const { output, status } = await redraw(resultsFileOf(resultsOf(columns)));
    expect(status).toBe(0);
    expect(output).toMatch(
      /^ +Vedette Sentinel +Vedette Cluster +vedette serve\nkill +1\.1 s, 100% of keys +1\.8 s.*\n +3 lost/,
    );
    expect(output).toMatch(/--engine vedette,stock[^]*choose Vedette Sentinel to have the shortest pause/);
    expect(output.split('\n').length).toBeLessThanOrEqual(24);
  });

  test('says that the times of a stand-in are not those of Redis', async () => {
    const results = resultsOf([{ ...columnOf('sentinel', [good]), defaults: 'redis' }], { command: 'app' });
    expect((await redraw(results)).output.replace(/\s+/g, ' ')).toContain("its times are not Redis's");
  });

  test('with many columns fits into 80 characters', async () => {
    const variants = [undefined, 'early', 'proxied', 'guarded'] as const;
    const columns = variants.flatMap((variant) =>
      exampleResults().columns.map((column) => ({ ...column, variant })),
    );
    const { output } = await redraw(resultsFileOf(resultsOf(columns)), '--verbose');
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
    const { throughput } = analyze(observationOf('sentinel', { operations }));
    const rates = ratesOf(throughput, stepMsOf(throughput)).map(({ y }) => y);
    expect(rates.length).toBeGreaterThan(5);
    expect(new Set(rates)).toEqual(new Set([30]));
  });
});

describe('written results', () => {
  test('keep one entry of `columns` for each fault, mode and engine, and are read with all columns', () => {
    const file = resultsFileOf(SERVICE);
    expect(file.columns.map(({ variant }) => variant)).toEqual([undefined, undefined]);
    expect(reportOf(parseResults(JSON.stringify(file))).topologies).toEqual(['Sentinel', 'vedette serve']);
  });

  test('are refused with the place of a missing figure', () => {
    const text = JSON.stringify(exampleResults(), (name, value: unknown) =>
      name === 'lost' ? undefined : value,
    );
    expect(() => parseResults(text)).toThrow('columns.0.trials.0.writes.lost');
  });

  test("of 0.7.0 count the old master's lost writes as its writes", () => {
    const trial = { ...good, evidence: { ...good.evidence!, lost: { 'former-master': 328 } } };
    const stored = { ...resultsOf([columnOf('sentinel', [trial])]), environment: { vedette: '0.7.0' } };
    expect(parseResults(JSON.stringify(stored)).columns[0].trials[0].writes.onOldMaster).toBe(328);
  });

  test.each(['', '{}', 'null', '[1]', '{"schema":"vedette-compare/99"}'])(
    'are refused when they are %j',
    (text) => {
      expect(() => parseResults(text)).toThrow(text === '' ? /contains no results/ : SCHEMA);
    },
  );
});
