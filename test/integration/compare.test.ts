/** `vedette compare` from the first trial to the report in a browser. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { renderHtml } from '../../src/apps/vedette/compare/report/html.js';
import { reportOf } from '../../src/apps/vedette/compare/report/report.js';
import { ELECTION_DELAYS } from '../../src/apps/vedette/compare/settings.js';
import { startTrialTopology } from '../../src/apps/vedette/compare/trial/trial-topology.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { exampleResults, resultsOf } from '../support/comparison.js';
import { newPage } from '../support/dashboard.js';
import { needs } from '../support/programs.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';
import {
  compareOnce,
  directory,
  inDirectory,
  platform,
  TYPICAL_FLAGS,
  TRIALS_LIMIT_MS,
} from './compare-runs.js';

const run = promisify(execFile);

describe('vedette compare', { timeout: TRIALS_LIMIT_MS }, () => {
  test('measures each phase after the kill of a master, and prints the scorecard', async () => {
    const { results, said } = await compareOnce('kill', 'stock', '--verbose');
    expect(said).toMatch(/Redis Sentinel +Redis Cluster\nkill +[\d.]+ s, \d+% of keys +[\d.]+ s/);
    expect(said).toMatch(/expected +\d+ to \d+/);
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

  test.each(ELECTION_DELAYS)(
    'starts all nodes of a column with its election delay: %s',
    async (electionDelay) => {
      const engine = { name: 'vedette', engine: 'vedette' } as const;
      const column = { mode: 'cluster', engine, durability: null, electionDelay } as const;
      const { topology } = await startTrialTopology(platform, column, {
        downAfterMs: 5000,
        overridesTimeouts: true,
      });
      onTestFinished(() => topology.close());
      for (const node of topology.members) {
        expect(await node.call('CONFIG', 'GET', 'cluster-election-delay')).toContain(electionDelay);
      }
    },
  );

  test.each([
    [['--fault', 'earthquake'], /partition-master/],
    [['--engine', 'keydb'], /one or more of vedette, stock/],
    [['--election-delay', 'fast,slow'], /one or more of standard, fast/],
    [['--election-delay', 'fast', '--engine', 'stock'], /no fast election/],
    [['--election-delay', 'standard,fast', '--durable'], /Choose standard or fast/],
    [['--fast', '--engine', 'stock'], /no down-when-refused/],
    [['--topology', 'serve', '--engine', 'stock'], /no topology serve/],
    [['--topology', 'cluster', '--fault', 'sentinel-kill'], /does not apply.*has no sentinels/],
    [['--clients', '1'], /at least 2/],
    [['--from', '/nonexistent.json'], /no file/],
    [['--from', 'results.json', '--topology', 'cluster'], /--from.*cannot be used with.*--topology/],
    [['--from', 'results.json', '--config', 'redis.conf'], /--from.*cannot be used with.*--config/],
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
  test('shows the scorecard, the causes, the charts and the figures without errors', async () => {
    const redraw = inDirectory(TYPICAL_FLAGS.find(([flag]) => flag === '--from')!);
    const [, resultsFile, , reportFile] = redraw as [string, string, string, string];
    writeFileSync(resultsFile, JSON.stringify(exampleResults()));
    expect(
      await runVedette(platform, new ScriptedTerminal(false), ['compare', ...redraw, '--max-lost', '0']),
    ).toBe(2);
    const report = readFileSync(reportFile, 'utf8');
    // The report is a single file that loads nothing from the network.
    expect(report).not.toMatch(/(?:src|href)="(?!data:|#)/);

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
    expect(charts.map(({ id }) => id)).toEqual(['timeline-kill', 'throughput-kill']);
    expect(stdout).toContain('<b>FAIL</b> 3&nbsp;lost');
    // An empty canvas has a single color.
    for (const { colors } of charts) expect(colors).toBeGreaterThan(10);
    expect(stdout).toContain('<th scope="row">… lost</th><td>3</td><td>3</td>');
    expect(stdout).toMatch(/class="scorecard"[^]*3 writes were lost[^]*<canvas/);
  });

  test.each([320, 390, 700])('shows each figure whole on a screen of %i pixels', async (width) => {
    const columns = ([undefined, 'early', 'guarded'] as const).flatMap((variant) =>
      exampleResults().columns.map((column) => ({ ...column, variant })),
    );
    const page = await newPage({ viewport: { width, height: 800 } });
    await page.setContent(renderHtml(platform, reportOf(resultsOf(columns))));
    await page.locator('summary').click();
    const cut = await page.evaluate(`[...document.querySelectorAll('td')].flatMap((cell) => {
      const range = document.createRange();
      range.selectNodeContents(cell);
      const isOutside = range.getBoundingClientRect().right > Math.min(innerWidth, cell.getBoundingClientRect().right + 1);
      const isBroken = /^[\d.]+$/.test(cell.textContent) && range.getClientRects().length > 1;
      return isOutside || isBroken ? cell.textContent : [];
    })`);
    expect(await page.locator('.figures td').count()).toBeGreaterThan(100);
    expect(cut).toEqual([]);
  });
});
