/** How a user types the commands that `vedette up` shows. */
import { chmodSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { invocationOf } from '../../../../src/apps/vedette/command-invocation.js';
import { createNodePlatform } from '../../../../src/base/platform/node/index.js';
import { needs } from '../../../support/programs.js';

needs('posix');

const { disk } = createNodePlatform();
const directory = mkdtempSync(join(tmpdir(), 'vedette-path-'));
writeFileSync(join(directory, 'vedette-cli'), '');
chmodSync(join(directory, 'vedette-cli'), 0o755);
// Unlike a folder without permissions, a loop of links stops root too.
const unreadable = join(directory, 'loop');

beforeAll(() => symlinkSync(unreadable, unreadable));
afterAll(() => rmSync(directory, { recursive: true }));

test.each([
  ['a command on the path is typed by its name', { PATH: `/nonexistent:${directory}` }, 'vedette-cli'],
  [
    'a command that npm has added to the path is typed by its path',
    { PATH: directory, npm_command: 'exec' },
    join(directory, 'vedette-cli'),
  ],
  ['a folder that cannot be read is skipped', { PATH: `${unreadable}:${directory}` }, 'vedette-cli'],
  ['a file in place of a folder is skipped', { PATH: `${process.execPath}:${directory}` }, 'vedette-cli'],
  ['a command of a checkout is typed by its path', { PATH: '/bin', npm_command: 'start' }, 'bin/vedette-cli'],
])('%s', (_, environment, typed) => {
  expect(invocationOf({ disk, processes: { environment, operatingSystem: 'Linux' } }, 'vedette-cli')).toBe(
    typed,
  );
});
