/** A real file or folder is told from its copies. */
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';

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

// Other systems do not tell the boot.
test.skipIf(process.platform !== 'linux')(
  'on Linux the cache is that of this boot, or unknown where a new mount cannot be seen',
  () => {
    const [ext4, xfs, f2fs] = [0xef53, 0x58465342, 0xf2f52010];
    const showsMounts = [ext4, xfs, f2fs].includes(statfsSync(root).type);
    expect(disk.identitySync(root)!.cacheId).toEqual(
      showsMounts ? expect.stringMatching(/^[0-9a-f-]{36}:/) : null,
    );
    expect(disk.identitySync('/dev/shm')!.cacheId).toBeNull();
  },
);
