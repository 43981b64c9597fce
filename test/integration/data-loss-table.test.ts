/** The generator of the tables in test/bench/results/data-loss.md. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ROOT } from '../runner/suites.ts';
import { needs } from '../support/programs.js';

async function generate(options: string): Promise<string> {
  const args = ['scripts/bench.ts', 'data-loss', ...options.split(' ')];
  return (await promisify(execFile)(process.execPath, args, { cwd: ROOT })).stdout;
}

test('the table tells writes in the group, in a file and destroyed ones apart', async () => {
  needs('redis8');
  const table = await generate(
    '--parts situations --situations appendonly,partition --columns redis,vedette',
  );
  expect(table).toMatch(/^\| `appendonly yes`.* \| \*\*1000 destroyed\*\* \| 1000 in the group \|$/m);
  expect(table).toMatch(
    /^\| A partition.* \| 1000 in the group, \*\*\d+ destroyed\*\* \| 1000 in the group, \d+ in a file \|$/m,
  );
}, 180_000);

test('the census replays a file of lost writes, and the column without guards has none', async () => {
  needs('redis8');
  const table = await generate('--parts situations --situations cold-start --columns unguarded,vedette');
  expect(table).toMatch(
    / \| 2000 in the group, \*\*50 destroyed\*\* \| 2000 in the group, 50 in a file \|$/m,
  );
}, 180_000);

test('the race and the failover time have a row for each setting', async () => {
  needs('redis8');
  const tables = await generate('--parts race,time --trials 1');
  expect(tables.match(/ \| [01] of 1 \|$/gm)).toHaveLength(2);
  expect(tables.match(/^\| `(yes|no)` \| 1 \| 1000 \| \d+ ms /gm)).toHaveLength(2);
}, 180_000);
