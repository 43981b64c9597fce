/** The file of a voter on a real disk is told from its copies. */
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { MemberId } from '../../../../src/failover/durable/term.js';
import { newWitness } from '../../../../src/failover/durable/witness.js';
import { createNodePlatform } from '../../../../src/base/platform/node/index.js';
import { GroupStateFile } from '../../../../src/replication/group/group-state-file.js';

const { disk } = createNodePlatform();
const STATE = newWitness('a'.repeat(40) as MemberId);
let root = '';
let path = '';

function write(): Promise<string | null> {
  return new Promise((resolve) => new GroupStateFile(disk, path).write(STATE, resolve));
}

function isCopy(at = path): boolean {
  return new GroupStateFile(disk, at).read().isFileCopied;
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'vedette-group-file-'));
  mkdirSync(join(root, 'folder'));
  path = join(root, 'folder/group.json');
  expect(await write()).toBeNull();
});

afterEach(() => rmSync(root, { recursive: true }));

test('it is the original after a move of its folder', () => {
  renameSync(join(root, 'folder'), join(root, 'moved'));
  expect(new GroupStateFile(disk, join(root, 'moved/group.json')).read()).toEqual({
    saved: STATE,
    isFileCopied: false,
  });
});

test('its present content may be put back, and an older one makes it a copy', async () => {
  const older = readFileSync(path);
  await write();
  writeFileSync(path, readFileSync(path));
  expect(isCopy()).toBe(false);
  writeFileSync(path, older);
  expect(isCopy()).toBe(true);
});

test('a new file with an older content is a copy, also with the same inode number', async ({ skip }) => {
  const { birthtimeNs } = statSync(path, { bigint: true });
  skip(birthtimeNs === 0n, 'this file system keeps no times of creation');
  const older = readFileSync(path);
  const restore = (): bigint => {
    rmSync(path);
    writeFileSync(path, older);
    return statSync(path, { bigint: true }).birthtimeNs;
  };
  // The kernel's clock for files ticks in milliseconds.
  await expect.poll(restore).not.toBe(birthtimeNs);
  expect(isCopy()).toBe(true);
});

test('a hard link in another folder is a copy', () => {
  linkSync(path, join(root, 'link.json'));
  expect([isCopy(), isCopy(join(root, 'link.json'))]).toEqual([false, true]);
});

test('an edit keeps an original and a copy what they are', () => {
  const copy = join(root, 'copy.json');
  writeFileSync(copy, readFileSync(path));
  for (const each of [path, copy]) new GroupStateFile(disk, each).editSync((text) => `${text}\n`);
  expect([isCopy(), isCopy(copy)]).toEqual([false, true]);
});
