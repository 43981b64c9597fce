/** `npm run bench` */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../runner/suites.ts';

const bench = (...args: string[]) =>
  spawnSync(process.execPath, ['scripts/bench.ts', ...args], { cwd: ROOT, encoding: 'utf8' });

test('without a name the runner lists every benchmark with a description', () => {
  const listed = [...bench().stdout.matchAll(/^ {2}(\S+) +\S/gm)].map(([, name]) => `${name}.mjs`);
  const files = readdirSync(join(ROOT, 'test/bench')).filter((name) => name.endsWith('.mjs'));
  expect(listed.sort()).toEqual(files.sort());
});

test('a benchmark gets its options, and has a help text', () => {
  expect(bench('against', '--wrong')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining("'--wrong'"),
  });
  expect(bench('headline', '--help').stdout).toContain('npm run bench -- headline [--kills');
});

test('an unknown name fails with the list', () => {
  expect(bench('wrong')).toMatchObject({ status: 2, stderr: expect.stringContaining('  headline  ') });
});
