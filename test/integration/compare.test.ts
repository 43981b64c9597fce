/** `vedette compare` from the first trial to the report in a browser. */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { LocalObserver } from '../../src/operations/monitoring/live/local-observer.js';
import { parseResults } from '../../src/apps/vedette/compare/results-file.js';
import type { CompareResults } from '../../src/apps/vedette/compare/results.js';
import { ELECTION_DELAYS, whySkipped } from '../../src/apps/vedette/compare/settings.js';
import { startSubject } from '../../src/apps/vedette/compare/subject.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { exampleResults } from '../support/comparison.js';
import { shellBlocks } from '../support/documentation.js';
import { oracleProgram } from '../support/oracles.js';
import { platformInOneSession } from '../support/one-session.js';
import { needs, needsEngines } from '../support/programs.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

const run = promisify(execFile);
const platform = platformInOneSession();
let directory = '';

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-compare-'));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** The commands of the page, without the name of the program. */
const SHOWN = shellBlocks('docs/failover.md#compare-them-on-your-machine')
  .flatMap((block) => block.trim().split('\n'))
  .map((line) => line.replace(/^vedette compare /, '').split(' '));

/** With a shorter timeout a busy machine causes failovers of its own, and the tests count them. */
const DOWN_AFTER_MS = 2000;

/** Runs the command of a page with one short trial of each kind and by default with stock servers. */
async function compareOnce(
  fault: string,
  engine = 'stock',
  ...further: string[]
): Promise<{ results: CompareResults; said: string }> {
  needsEngines(engine);
  const shown = SHOWN.find((flags) => flags[1] === fault) ?? ['--fault', fault];
  const file = join(directory, `${fault}.json`);
  const terminal = new ScriptedTerminal(false);
  const shorter = ['--trials', '1', '--down-after', String(DOWN_AFTER_MS), '--rate', '200', '--clients', '4'];
  const status = await runVedette(platform, terminal, [
    'compare',
    ...inDirectory(shown),
    ...['--engine', engine, ...shorter, ...further, '--json', file],
  ]);
  expect(terminal.errors).toContain('trial 1');
  expect(status).toBe(0);
  return { results: parseResults(readFileSync(file, 'utf8')), said: terminal.output };
}

/** Places the files of the page's commands into the test's directory. */
function inDirectory(flags: readonly string[]): string[] {
  return flags.map((word) => (/\.(?:json|html)$/.test(word) ? join(directory, word) : word));
}

/** As in a split vote, the next topology's surviving sentinels give their votes to a candidate that does not win. */
async function spoilFirstElection(): Promise<void> {
  const started = vi.spyOn(SentinelTopology.prototype, 'start').mock.contexts as SentinelTopology[];
  onTestFinished(() => void vi.restoreAllMocks());
  let epoch = 0;
  const vote = async (): Promise<void> => {
    const { servers, sentinels } = started.at(-1)!;
    const { host, port } = servers[0].announced;
    const request = ['IS-MASTER-DOWN-BY-ADDR', host, String(port), String(++epoch), 'f'.repeat(40)];
    await Promise.all(sentinels.slice(1).map((each) => each.call('SENTINEL', ...request)));
  };
  // The first vote comes before the fault, so that no election can be quicker.
  const { start } = LocalObserver.prototype;
  vi.spyOn(LocalObserver.prototype, 'start').mockImplementation(function (this: LocalObserver) {
    return vote().then(() => start.call(this));
  });
  const patiently = { timeout: TRIALS_LIMIT_MS, interval: 200 };
  await vi.waitUntil(() => epoch > 0 && started.at(-1)!.servers[0].state === 'down', patiently);
  // The first election would begin up to two seconds after the timeout.
  const electionAtMs = performance.now() + DOWN_AFTER_MS + 2000;
  await vi.waitUntil(() => vote().then(() => performance.now() >= electionAtMs), patiently);
}

/** A trial continues until all clients can write again, which may take long on a busy machine. */
const TRIALS_LIMIT_MS = 240_000;

describe('vedette compare', { timeout: TRIALS_LIMIT_MS }, () => {
  test('prints the expected times for a killed master and measures each phase', async () => {
    const { results, said } = await compareOnce('kill');
    expect(said).toContain('sentinel stock: the configuration implies');
    expect(said).toMatch(/Cluster stock: writes were unavailable for \d+ ms/);
    expect(results.columns.map(({ mode }) => mode)).toEqual(['sentinel', 'cluster']);
    for (const { trials, version } of results.columns) {
      const [trial] = trials as [(typeof trials)[number]];
      const phases = new Set(trial.phases.map(({ phase }) => phase));
      for (const phase of [
        'suspected',
        'confirmed',
        'election',
        'elected',
        'promoted',
        'first-write',
        'rejoined',
      ]) {
        expect(phases).toContain(phase);
      }
      expect(version).toMatch(/^\d+\.\d+\.\d+$/);
      expect(trial.windowMs).toBeGreaterThan(500);
      expect(trial.promotions).toBe(1);
      expect(trial.writes.acknowledged).toBeGreaterThan(100);
      expect(trial.writes.failed).toBeGreaterThan(0);
    }
  });

  test('shows the cluster of Vedette with the standard and with the fast election', async () => {
    const { results, said } = await compareOnce('kill', 'vedette');
    expect(results.columns.map(({ electionDelay }) => electionDelay)).toEqual([null, 'standard', 'fast']);
    expect(said).toMatch(/Cluster vedette: writes were unavailable for \d+ ms/);
    expect(said).toMatch(/Fast cluster vedette: writes were unavailable for \d+ ms/);
    for (const { trials } of results.columns) expect(trials[0]!.promotions).toBeGreaterThan(0);
  });

  test.each(ELECTION_DELAYS)(
    'starts all nodes of a column with its election delay: %s',
    async (electionDelay) => {
      const engine = { name: 'vedette', engine: 'vedette' } as const;
      const column = { mode: 'cluster', engine, durability: null, electionDelay } as const;
      const { topology } = await startSubject(
        platform,
        column,
        { downAfterMs: 5000, hasTls: false },
        undefined,
      );
      onTestFinished(() => topology.close());
      for (const node of topology.members) {
        expect(await node.call('CONFIG', 'GET', 'cluster-election-delay')).toContain(electionDelay);
      }
    },
  );

  test('finds the lost writes when a master is cut off with half of the clients', async () => {
    const { results } = await compareOnce('partition-master');
    const [sentinel, cluster] = results.columns.map(({ trials }) => trials[0]!);
    expect([sentinel!.promotions, cluster!.promotions]).toEqual([1, 1]);
    // The old master is not notified and accepts writes until it can be reached again.
    expect(sentinel!.writes.onOldMaster).toBeGreaterThan(0);
    expect(sentinel!.writes.lost).toBeGreaterThanOrEqual(sentinel!.writes.onOldMaster);
    // A master of a cluster that does not reach the majority stops accepting writes before another one is promoted.
    expect(cluster!.writes.onOldMaster).toBe(0);
  });

  test('shows no failover when only clients cannot reach the master', async () => {
    const { results } = await compareOnce('partition-client');
    for (const { trials } of results.columns) {
      expect(trials[0]!.promotions).toBe(0);
      expect(trials[0]!.windowMs).toBeGreaterThan(1000);
    }
  });

  test('says whether cuts that are shorter than the timeout have caused a failover', async () => {
    const { results, said } = await compareOnce('flap', 'stock', '--down-after', '500');
    for (const { trials, mode } of results.columns) {
      const verdict =
        trials[0]!.promotions > 0 ? 'failed over unnecessarily' : '(?:did not fail|tried to fail) over';
      expect(said).toMatch(new RegExp(`${mode} stock ${verdict}`, 'i'));
    }
  });

  test('ends its processes and reports the complete trials after an interruption', async () => {
    needs('redis');
    const file = join(directory, 'interrupted.json');
    const program = resolve(import.meta.dirname, '../../bin/vedette');
    const settings = ['--engine', 'stock', '--trials', '2', '--down-after', '500', '--json', file];
    const temporary = mkdtempSync(join(directory, 'topologies-'));
    const child = spawn(process.execPath, [program, 'compare', '--fault', 'replica-kill', ...settings], {
      env: { ...process.env, TMPDIR: temporary },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let said = '';
    let progress = '';
    child.stdout.on('data', (chunk) => (said += chunk));
    child.stderr.on('data', (chunk) => (progress += chunk));
    const status = new Promise((ended) => child.on('close', ended));
    // The second trial, that of a cluster, has started when its members have their directories.
    await vi.waitUntil(() => progress.includes('1/4') && readdirSync(temporary).length > 0, {
      timeout: TRIALS_LIMIT_MS,
    });
    child.kill('SIGINT');
    expect(await status).toBe(130);
    expect(said.replaceAll('\n', ' ')).toContain('Ended early: 1, 0 of 2 trials.');
    const { columns } = parseResults(readFileSync(file, 'utf8'));
    expect(columns.map(({ trials }) => trials.length)).toEqual([1, 0]);
    // A topology removes its directory after its processes have ended.
    expect(readdirSync(temporary)).toEqual([]);
  });

  test('names Valkey, and sees its failovers and the return of its old masters', async () => {
    needs('valkey9');
    const { results, said } = await compareOnce(
      'kill',
      'valkey',
      '--stock-bin',
      dirname(oracleProgram('valkey9')),
    );
    for (const { mode, product, version, trials } of results.columns) {
      expect([mode, product, version]).toEqual([mode, 'Valkey', expect.stringMatching(/^9\.1\./)]);
      expect(trials[0]!.promotions).toBeGreaterThan(0);
      expect(trials[0]!.phases.map(({ phase }) => phase)).toEqual(
        expect.arrayContaining(['promoted', 'rejoined']),
      );
    }
    expect(said).toContain('Cluster Valkey 9.1.');
    expect(said).not.toMatch(/Redis 7|did not fail over/);
  });

  test('waits for a second election of stock sentinels, and gives the reason for a skipped column', async () => {
    needs('redis');
    expect(whySkipped('sentinel-kill', { mode: 'sentinel' })).toBeNull();
    const [, { results, said }] = await Promise.all([spoilFirstElection(), compareOnce('sentinel-kill')]);
    expect(said).toContain('cluster stock: skipped, a cluster has no sentinels');
    expect(results.columns[1]).toMatchObject({ trials: [], version: null });
    expect(results.columns[0]!.trials[0]!.promotions).toBe(1);
    expect(said).toMatch(/an\s+election\s+had\s+no\s+winner/);
  });

  test.each([
    [['--fault', 'earthquake'], /partition-master/],
    [['--engine', 'keydb'], /vedette, stock or/],
    [['--election-delay', 'fast,slow'], /standard, fast or/],
    [['--election-delay', 'fast', '--engine', 'stock'], /no fast election/],
    [['--election-delay', 'standard,fast', '--durable'], /Choose standard or fast/],
    [['--fast', '--engine', 'stock'], /no down-when-refused/],
    [['--clients', '1'], /at least 2/],
    [['--from', '/nonexistent.json'], /no file/],
    [['--out', '/nonexistent/report.html'], /cannot be written/],
  ])('refuses %j', async (flags, text) => {
    const terminal = new ScriptedTerminal(false);
    expect(await runVedette(platform, terminal, ['compare', ...flags])).toBe(1);
    expect(terminal.errors).toMatch(text);
  });
});

test('the bundle of the servers contains no library of `vedette compare`', () => {
  const bundle = readFileSync(resolve(import.meta.dirname, '../../dist/bundles/server.cjs'), 'utf8');
  expect(bundle).not.toMatch(/chart\.js|HdrHistogram|highestTrackableValue/i);
});

/** Collects errors and warnings of the page, and counts the colors of each chart. */
const BEFORE = `<script>
const wrong = [];
addEventListener('error', (event) => wrong.push(event.message));
for (const level of ['error', 'warn']) console[level] = (...words) => wrong.push(words.join(' '));
</script>`;
const AFTER = `<script>
const charts = [...document.querySelectorAll('canvas')].map((canvas) => {
  const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
  const colors = new Set(new Uint32Array(data.buffer));
  return { id: canvas.id, colors: colors.size };
});
document.body.append(Object.assign(document.createElement('output'), { textContent: JSON.stringify({ wrong, charts }) }));
</script>`;

describe('the report in a browser', () => {
  needs('chromium');
  test('shows three charts, the summary and the figures without errors', async () => {
    const redraw = inDirectory(SHOWN.find(([flag]) => flag === '--from')!);
    const [, resultsFile, , reportFile] = redraw as [string, string, string, string];
    writeFileSync(resultsFile, JSON.stringify(exampleResults()));
    expect(await runVedette(platform, new ScriptedTerminal(false), ['compare', ...redraw])).toBe(0);
    const report = readFileSync(reportFile, 'utf8');
    // The report is a single file that loads nothing from the network.
    expect(report).not.toMatch(/(?:src|href)="(?!data:)/);

    const watched = report
      .replace('</head>', () => `${BEFORE}</head>`)
      .replace('</body>', () => `${AFTER}</body>`);
    writeFileSync(reportFile, watched);
    const { stdout } = await run(
      'chromium',
      [
        ...['--headless', '--no-sandbox', '--disable-gpu', `--user-data-dir=${join(directory, 'browser')}`],
        ...[
          '--virtual-time-budget=5000',
          '--window-size=1200,2000',
          '--dump-dom',
          pathToFileURL(reportFile).href,
        ],
      ],
      { maxBuffer: 1 << 24 },
    );
    const { wrong, charts } = JSON.parse(/<output>(.*)<\/output>/.exec(stdout)![1]!) as {
      wrong: string[];
      charts: { id: string; colors: number }[];
    };
    expect(wrong).toEqual([]);
    expect(charts.map(({ id }) => id)).toEqual(['timeline', 'throughput', 'latency']);
    expect(stdout).toContain('<p class="figure">1110 ms</p>');
    // An empty canvas has a single color.
    for (const { colors } of charts) expect(colors).toBeGreaterThan(10);
    expect(stdout).toContain('<th scope="row">… lost</th><td>3</td><td>3</td>');
    expect(stdout).toContain('Sentinel vedette lost 3 of 580 acknowledged writes.');
  });
});
