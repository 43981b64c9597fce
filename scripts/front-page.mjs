/**
 * Makes the terminal output, the failover times and the picture in README.md from real runs, on a built checkout:
 *
 *   node scripts/front-page.mjs capture                 `npm start`, a kill and the failover, written into README.md
 *   node scripts/front-page.mjs figures [results.json]  runs `vedette compare`, or takes the results of an earlier run. Writes
 *                                                       the table in docs/sentinel-vs-cluster.md, its summary in README.md,
 *                                                       and docs/images/compare.png
 *
 * The capture needs script(1) and the ports 6378 to 6381 and 26379 to 26381. The figures need Redis, Chromium and an idle
 * machine. The picture is smaller with ImageMagick's convert.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseResults } from '../dist/tool/compare/results-file.js';
import { headlineOf, summaryOf, tableOf, withComment } from './failover-figures.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const LIMIT_MS = 60_000;
const SIZE = '1280,1010';
const [what, file] = process.argv.slice(2);
if (what === 'capture')
  writePart('README.md', 'capture', `\`\`\`text\n$ npm start\n${excerptOf(await capture())}\n\`\`\``);
else if (what === 'figures') writeFigures(file);
else throw new Error('Usage: front-page.mjs capture | figures [results.json]');

/** Returns the terminal output of a run in which the master is killed. */
async function capture() {
  const child = spawn('script', ['-qefc', 'npm start', '/dev/null'], {
    cwd: root,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  const shows = async (pattern) => {
    for (let waitedMs = 0; !pattern.test(output); waitedMs += 100) {
      if (waitedMs > LIMIT_MS) throw new Error(`no ${pattern} in\n${output}`);
      await sleep(100);
    }
  };
  await shows(/q quit/);
  // Waits until all events of the start have been printed.
  await sleep(3000);
  child.stdin.write('k');
  await shows(/\+failover-end/);
  await shows(/ms: (no|a) gap/);
  child.stdin.write('q');
  await new Promise((done) => child.on('close', done));
  // The line of the counter is redrawn, so only the text after the last clearing of a line stays.
  const visible = output.replace(/^[^\n]*\r\x1b\[K/gm, '');
  return visible.replace(/\x1b\[[0-9;?]*[A-Za-z]/g, '').replace(/\r/g, '');
}

function excerptOf(output) {
  const lines = output.split('\n');
  const ready = lines.findIndex((line) => line.startsWith('Ready in'));
  const files = lines.findIndex((line) => line.startsWith('  files'));
  const steps = lines.filter((line) => /^ *\+\d+ ms {2}/.test(line));
  return [...lines.slice(ready, files), '', ...steps].join('\n');
}

/** Replaces the text between `<!-- name -->` and `<!-- /name -->`. */
function writePart(page, name, text) {
  const path = join(root, page);
  const [before, rest] = readFileSync(path, 'utf8').split(`<!-- ${name} -->`);
  const after = rest?.split(`<!-- /${name} -->`)[1];
  if (after === undefined) throw new Error(`${page} has no place for the ${name}`);
  writeFileSync(path, `${before}<!-- ${name} -->\n\n${text}\n\n<!-- /${name} -->${after}`);
}

function writeFigures(givenFile) {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-figures-'));
  try {
    const resultsFile = givenFile ?? join(directory, 'results.json');
    if (givenFile === undefined) compare('--trials', '3', '--engine', 'vedette,stock', '--json', resultsFile);
    const table = tableOf(parseResults(readFileSync(resultsFile, 'utf8')));
    const picture = withComment(takePicture(resultsFile, directory), headlineOf(table));
    writeFileSync(join(root, 'docs', 'images', 'compare.png'), picture);
    writePart('docs/sentinel-vs-cluster.md', 'figures', table);
    writePart('README.md', 'figures', summaryOf(table));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function compare(...args) {
  execFileSync(process.execPath, [join(root, 'bin', 'vedette'), 'compare', ...args], { stdio: 'inherit' });
}

/** Returns the upper part of the report as a PNG file. */
function takePicture(resultsFile, directory) {
  const report = join(directory, 'report.html');
  const picture = join(directory, 'report.png');
  compare('--from', resultsFile, '--out', report);
  const flags = [
    ...['--headless', '--no-sandbox', '--disable-gpu', '--hide-scrollbars', `--window-size=${SIZE}`],
    ...[`--user-data-dir=${join(directory, 'browser')}`, '--virtual-time-budget=5000'],
    ...['--blink-settings=preferredColorScheme=1', `--screenshot=${picture}`, pathToFileURL(report).href],
  ];
  execFileSync('chromium', flags, { stdio: 'ignore' });
  spawnSync('convert', [picture, '-strip', '-colors', '128', `png8:${picture}`]);
  return readFileSync(picture);
}
