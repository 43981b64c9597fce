/**
 * Writes the terminal output in README.md from a real run of `npm start` with a kill, on a built checkout. It needs script(1) and
 * the ports 6378 to 6381 and 26379 to 26381.
 */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const LIMIT_MS = 60_000;

writePart('README.md', 'capture', `\`\`\`text\n$ npm start\n${excerptOf(await capture())}\n\`\`\``);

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
