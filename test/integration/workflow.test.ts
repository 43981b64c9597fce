/** The workflow for GitHub Actions, as far as it can be checked without GitHub. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ACTIONLINT } from '../../scripts/oracles.ts';
import { ROOT } from '../support/documentation.js';
import { freeFirstPort } from '../support/ports.js';
import { needs } from '../support/programs.js';

test('the workflow passes actionlint', () => {
  needs('actionlint');
  const { status, stdout, stderr } = spawnSync(ACTIONLINT, ['.github/workflows/checks.yml'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(0);
});

test('its script writes through the proxy of `npm start`, and ends it', async () => {
  const args = ['scripts/try-start.ts', '--port', String(await freeFirstPort(3, 20_000))];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT });
  expect(stdout).toContain('The proxy has taken a write.');
});
