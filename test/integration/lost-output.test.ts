/** `vedette` with a standard output that takes no bytes. */
import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { executablePath } from '../../src/apps/topologies/programs.js';

test('a command whose output is lost says so, and fails', () => {
  const readOnly = openSync(devNull, 'r');
  onTestFinished(() => closeSync(readOnly));
  const { status, stderr } = spawnSync(process.execPath, [executablePath('vedette'), '--version'], {
    stdio: ['ignore', readOnly, 'pipe'],
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([1, expect.stringContaining('The output is incomplete')]);
});
