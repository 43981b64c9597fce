/** The scripts behind `.ci/run` and `npm run test:release`. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runSteps, type Step } from '../runner/steps.ts';
import { ROOT, textOf } from '../support/documentation.js';
import { needs } from '../support/programs.js';

function newDirectory() {
  const root = mkdtempSync(join(tmpdir(), 'vedette-checkout-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o755 });
  };
  return { root, write };
}

describe('the steps of a run', () => {
  const step = (program: string, hasTests = true): Step => ({
    name: 'step',
    command: [process.execPath, '-e', program],
    hasTests,
  });
  const PASSING = step("console.log('2 passed, 0 failed, 1 skipped')");

  test.each([
    ['tests', PASSING, '6 passed, 0 failed, 3 skipped'],
    ['a check without tests', step('', false), '4 passed, 0 failed, 2 skipped'],
    ['failed tests', step("console.log('1 passed, 3 failed, 0 skipped')"), '5 passed, 3 failed, 2 skipped'],
    ['a failed check', step('process.exit(2)', false), '4 passed, 1 failed, 2 skipped'],
    ['a run without a test', step(''), '4 passed, 1 failed, 2 skipped'],
    ['a killed run', step("process.kill(process.pid, 'SIGKILL')"), '4 passed, 1 failed, 2 skipped'],
  ])('go on after %s, and end with the sums', async (_, first, sums) => {
    const lines: string[] = [];
    const hasPassed = await runSteps([first, PASSING, PASSING], {}, (line) => lines.push(line));
    expect([lines.at(-1), hasPassed]).toEqual([sums, sums.includes(' 0 failed')]);
  });
});

/** Runs Vitest with the project's reporter on one test file for each body. Returns its status and its last line. */
function runTests(bodies: readonly string[], variables = {}): [number | null, string | undefined] {
  const { root, write } = newDirectory();
  for (const [index, body] of bodies.entries())
    write(`${index}.test.js`, `test('', async ({ task, skip }) => { ${body} });`);
  const [vitest, reporter] = ['node_modules/vitest/vitest.mjs', 'test/runner/summary-reporter.ts'].map(
    (path) => join(ROOT, path),
  );
  const options = { cwd: root, env: { PATH: process.env.PATH, ...variables }, encoding: 'utf8' } as const;
  const { status, stdout } = spawnSync(
    process.execPath,
    [vitest, 'run', '--globals', '--reporter', reporter],
    options,
  );
  return [status, stdout.trim().split('\n').at(-1)];
}

test('a failed test and an error after a test count as failures', () => {
  const throwsLater =
    'void Promise.reject(new Error()); await new Promise((resolve) => setImmediate(resolve))';
  expect(runTests(['throw new Error()', throwsLater])).toEqual([1, '1 passed, 2 failed, 0 skipped']);
});

test.each([
  [{}, 0, '1 passed, 0 failed, 2 skipped'],
  [{ VEDETTE_REQUIRE_PROGRAMS: '1', VEDETTE_REQUIRE_ALL_TESTS: '1' }, 1, '1 passed, 2 failed, 0 skipped'],
])('with %j, a run with a skip and a missing program exits with %i', (variables, status, counts) => {
  const bodies = ['', 'skip()', "task.meta.missingProgram = { name: 'a program' }; skip()"];
  expect(runTests(bodies, variables)).toEqual([status, counts]);
});

describe.each([0, 100])('when apt-get exits with %i, .ci/install', (aptStatus) => {
  needs('posix');

  test.each([
    ["keeps the machine's policy-rc.d", 'own policy', 'own policy'],
    ['removes the policy-rc.d that it has made', null, '#!/bin/sh\nexit 101\n'],
  ])('%s', (_, own, seenByApt) => {
    const { root, write } = newDirectory();
    const policy = join(root, 'policy-rc.d');
    if (own !== null) writeFileSync(policy, own);
    write('.ci/install', textOf('.ci/install').replace('/usr/sbin/policy-rc.d', policy));
    const commands = {
      'apt-get': `cp ${policy} seen; exit ${aptStatus}`,
      'dpkg-query': '',
      npm: '',
      sudo: '"$@"',
    };
    for (const [name, text] of Object.entries(commands)) write(`bin/${name}`, `#!/bin/sh\n${text}\n`);
    const env = { PATH: `${join(root, 'bin')}:${process.env.PATH}` };
    expect(spawnSync(join(root, '.ci/install'), { env }).status).toBe(aptStatus);
    expect(readFileSync(join(root, 'seen'), 'utf8')).toBe(seenByApt);
    expect(existsSync(policy) ? readFileSync(policy, 'utf8') : null).toBe(own);
  });
});
