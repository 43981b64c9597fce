/** Look-ups by the system's rules, while hundreds of them hang. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { needs } from '../support/programs.js';

const PROGRAM = join(import.meta.dirname, 'host-names', 'program.mjs');
/** A look-up that hangs takes longer than this. */
const LIMIT_MS = 100_000;

test('hanging look-ups delay no other name, no file and no exit', { timeout: 2 * LIMIT_MS }, async () => {
  needs('namespaces');
  const directory = mkdtempSync(join(tmpdir(), 'vedette-names-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // With a namespace for processes too, none outlives a failure.
  const args = ['--map-root-user', '--net', '--mount', '--pid', '--kill-child', process.execPath, PROGRAM];
  const options = { cwd: directory, timeout: LIMIT_MS, killSignal: 'SIGKILL' } as const;
  const { stdout } = await promisify(execFile)('unshare', args, options);
  expect(JSON.parse(stdout)).toEqual({
    listed: '127.0.0.7',
    searched: '127.0.0.1',
    unknown: 'ENOTFOUND',
    hasReadFile: true,
    certifiedName: 'connected',
    otherName: 'other name',
    duringOutage: 'connected',
    exitStatus: 0,
  });
});
