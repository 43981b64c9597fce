/** A real file or folder is told from its copies. */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createNodePlatform } from '../../../src/platform/node/index.js';

const { disk } = createNodePlatform();
let root = '';

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'vedette-identity-'));
  mkdirSync(join(root, 'folder'));
});

afterEach(() => rmSync(root, { recursive: true }));

test('a folder keeps its identity over writes and a rename, and its copy has another one', () => {
  const before = disk.identitySync(join(root, 'folder'));
  writeFileSync(join(root, 'folder/file'), 'text');
  renameSync(join(root, 'folder'), join(root, 'moved'));
  cpSync(join(root, 'moved'), join(root, 'folder'), { recursive: true });
  expect(disk.identitySync(join(root, 'moved'))).toMatchObject({ id: before!.id, cacheId: before!.cacheId });
  expect(disk.identitySync(join(root, 'folder'))!.id).not.toBe(before!.id);
  expect(disk.identitySync(join(root, 'missing'))).toBeNull();
});

// Other systems tell neither the boot nor the true time of a file's creation.
describe.skipIf(process.platform !== 'linux')('on Linux', () => {
  test('the cache is that of this boot', () => {
    expect(disk.identitySync(root)!.cacheId).toMatch(/^[0-9a-f-]{36}:/);
  });

  test('a file that was replaced is no copy, and one with the times of an older file is', async ({
    skip,
  }) => {
    const path = join(root, 'state');
    disk.replaceFileSync(path, Buffer.from('text'), 0o644);
    expect(disk.identitySync(path)!.isCopy).toBe(false);
    skip(statSync(path).birthtimeMs === 0, 'this file system keeps no times of creation');
    const restoreTimes = (): boolean => {
      utimesSync(path, new Date(), new Date(Date.now() - 3_600_000));
      return disk.identitySync(path)!.isCopy;
    };
    // The kernel's clock for files ticks in milliseconds.
    await expect.poll(restoreTimes).toBe(true);
  });
});
