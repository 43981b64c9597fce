/** A run of the tests on a machine without an outside program. */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = resolve(import.meta.dirname, '../..');
const ONE_FILE = [
  'node_modules/vitest/vitest.mjs',
  'run',
  'test/unit/base/platform/node/certificates/local-certificates.test.ts',
];
const MISSING = 'Not run without openssl: 2 tests. To get it: apt-get install openssl';

test.each([
  ['skips the tests that need it', {}, 0, /^\d+ passed, 0 failed, 2 skipped$/],
  [
    'fails if programs are required',
    { VEDETTE_REQUIRE_PROGRAMS: '1' },
    1,
    /^\d+ passed, 2 failed, 0 skipped$/,
  ],
])('a run without a program %s, and says how to get it', (_, variables, expectedStatus, counts) => {
  const env = { PATH: '', ...variables };
  const { status, stdout } = spawnSync(process.execPath, ONE_FILE, { cwd: ROOT, env, encoding: 'utf8' });
  expect(stdout.trim().split('\n').slice(-2)).toEqual([MISSING, expect.stringMatching(counts)]);
  expect(status).toBe(expectedStatus);
});
