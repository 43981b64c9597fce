/** Runs the programs and the commands of the guide as they are written. */
import { symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { runProgram } from '../support/controlled-topology.js';
import { codeBlocks, GuideProject, ROOT, shellBlocks } from '../support/documentation.js';
import { needs } from '../support/programs.js';

needs('posix', 'loopback-addresses', 'redis-py');

const PAGE = 'docs/testing.md';
const LONG = { timeout: 400_000 };
const project = new GuideProject();
afterAll(() => project.remove());

const FILES = {
  'app.py': 'service',
  'conftest.py': 'fixture',
  'test_orders.py': 'pytest',
};
for (const [file, example] of Object.entries(FILES))
  project.write(file, codeBlocks(PAGE).find(({ name }) => name === example)!.text);
project.write('redis.conf', 'requirepass secret\nmasterauth secret\n');
project.write(
  'sentinel.conf',
  'sentinel monitor shop 192.0.2.1 6379 2\nsentinel auth-pass shop secret\nsentinel down-after-milliseconds shop 2000\n',
);
// Debian's packages are for this Python, which may not be the first one on the path.
symlinkSync('/usr/bin/python3', join(project.directory, 'python3'));

function run(section: string, further = ''): Promise<string> {
  return shell(`${shellBlocks(`${PAGE}#${section}`)[0].trimEnd()} ${further}`);
}

async function shell(command: string): Promise<string> {
  const env = project.environment();
  const PATH = [project.directory, env.PATH].join(delimiter);
  const { status, output, errors } = await runProgram(
    'sh',
    ['-ec', command],
    { ...env, PATH },
    project.directory,
  );
  expect(status, output + errors).toBe(0);
  return output;
}

test('the program follows a planned failover in each kind of topology', LONG, async () => {
  const output = await run(
    'test-a-service',
    '--topology cluster,guarded-sentinel,serve --fault manual --trials 1 --max-pause 60s',
  );
  expect(output).toMatch(/^manual( +pass){3}$/m);
});

test('the test for a CI passes, and writes its files', LONG, async () => {
  expect(await run('keep-it-as-a-test')).toMatch(
    /survives both faults[^]*Markdown: summary\.md\nJUnit: results\.xml/,
  );
});

test('the program is measured with its configuration', LONG, async () => {
  expect(await run('bring-your-configuration', '--verbose --max-repeated 1')).toMatch(
    /^kill +pass[^]*down-after-milliseconds\s+is\s+2000[^]*redis\.conf, sentinel\.conf/m,
  );
});

test('a shell applies a partition', LONG, async () => {
  expect(await run('apply-your-own-faults')).toMatch(/control +partition[^]*promoted[^]*control +heal/);
});

test('each test of pytest has a whole topology', LONG, async () => {
  needs('pytest');
  expect(await run('with-pytest')).toContain('3 passed');
});

test('the same works in Java', LONG, async () => {
  needs('java');
  const program = join(ROOT, 'test/integration/client-programs/FailoverTest.java');
  expect(
    (await shell(`vedette up sentinel --link-faults --exec 'java ${program}'`)).match(/the order survived/g),
  ).toHaveLength(3);
});
