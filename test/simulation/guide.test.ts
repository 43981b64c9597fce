/** Runs every command in docs/internals/testing.md. Only the length of a batch is reduced, to one run of each kind. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { ROOT, shellBlocks, textOf } from '../support/documentation.js';

const directory = mkdtempSync(join(tmpdir(), 'vedette-simulator-guide-'));
const LINES = shellBlocks('docs/internals/testing.md').flatMap((block) => block.trim().split('\n'));
const KINDS = ['sentinel', 'replication', 'cluster', 'serve', 'shards', 'operator', 'routines'];

afterAll(() => rmSync(directory, { recursive: true }));

test('the page shows commands, and names the kinds of a batch', () => {
  expect(LINES.length).toBeGreaterThan(4);
  expect(LINES[0]).toContain(KINDS.join(', '));
});

// Seven runs take up to a minute of CPU time. The long limit only protects against a busy machine.
test.for(LINES)('%s', { timeout: 1_200_000 }, async (line, { signal }) => {
  const flags = /^npm run simulate -- ([^#]*)/
    .exec(line)![1]
    .trim()
    .replace(/--seeds \d+/, '--seeds 1')
    .replace(/--minutes \d+/, '--minutes 0.00001');
  const { scripts } = JSON.parse(textOf('package.json')) as { scripts: { simulate: string } };
  const args = [join(ROOT, scripts.simulate.replace('node ', '')), ...flags.split(' ')];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: directory,
    maxBuffer: 1e9,
    signal,
  });
  if (flags.includes('--seed ')) {
    const report = flags.includes('routines') ? /^With guards, /m : /^Trace \w+/m;
    expect(stdout).toMatch(flags.includes('--mermaid') ? /^sequenceDiagram/ : report);
    expect(/^ +[\d.]+ s {2}(o(n|ff) +)?\S+ +\| /m.test(stdout)).toBe(flags.includes('--trace'));
  } else {
    const kinds = /--kind (\S+)/.exec(flags)?.slice(1) ?? KINDS;
    expect(stdout.match(/^\w+(?=: 1 runs, 0 failed)/gm)).toEqual(kinds);
  }
});
