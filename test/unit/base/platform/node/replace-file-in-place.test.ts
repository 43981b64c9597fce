/**
 * Node's disk when renames are refused, as for a file that is a mount. test/integration/mounted-files.test.ts tests
 * real mounts.
 */
import type * as FileSystem from 'node:fs';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { textOfReplacedFile } from '../../../../../src/base/platform/in-place-file-replacement.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { Disk } from '../../../../../src/base/platform/platform.js';

/** The number of syncs that succeed before one fails, and the number of attempted renames. */
const system = vi.hoisted(() => ({ syncsLeft: Infinity, renames: 0 }));

vi.mock('node:fs', async (importOriginal) => {
  const fs = await importOriginal<typeof FileSystem>();
  const failure = (code: string): Error => Object.assign(new Error(code), { code });
  const refuse = (): Error => {
    system.renames++;
    return failure('EBUSY');
  };
  return {
    ...fs,
    renameSync: () => {
      throw refuse();
    },
    rename: (_from: string, _to: string, callback: (error: Error) => void) =>
      process.nextTick(callback, refuse()),
    fsyncSync: (descriptor: number) => {
      if (system.syncsLeft-- <= 0) throw failure('EIO');
      fs.fsyncSync(descriptor);
    },
    fsync: (descriptor: number, callback: (error: Error | null) => void) => {
      if (system.syncsLeft-- <= 0) process.nextTick(callback, failure('EIO'));
      else fs.fsync(descriptor, callback);
    },
  };
});

let directory: string;
let path: string;
let disk: Disk;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-test-'));
  path = join(directory, 'sentinel.conf');
  writeFileSync(path, 'old\n', { mode: 0o640 });
  ({ disk } = createNodePlatform());
  Object.assign(system, { syncsLeft: Infinity, renames: 0 });
});
afterEach(() => rmSync(directory, { recursive: true }));

const forms = {
  callback: (text: string): Promise<string | null> =>
    new Promise((resolve) =>
      disk.replaceFile(path, Buffer.from(text), 0o644, (error) => resolve(error?.code ?? null)),
    ),
  blocking: async (text: string): Promise<string | null> => {
    try {
      disk.replaceFileSync(path, Buffer.from(text), 0o644);
      return null;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code ?? 'no code';
    }
  },
};

describe.each(['callback', 'blocking'] as const)('the %s form, onto a file that refuses renames', (form) => {
  const replace = forms[form];

  it('the text is replaced in place, and no other file is left', async () => {
    const { mode } = statSync(path);
    for (const text of ['a longer text\n', 'short\n', '']) {
      expect(await replace(text)).toBeNull();
      expect(readFileSync(path, 'latin1')).toBe(text);
    }
    expect(readdirSync(directory)).toEqual(['sentinel.conf']);
    expect(statSync(path).mode).toBe(mode);
  });

  it('the file has the old or the new text when a sync fails, and can be replaced again', async () => {
    // The first sync is that of the temporary file.
    for (let syncs = 1; syncs <= 3; syncs++) {
      ({ disk } = createNodePlatform());
      writeFileSync(path, 'old\n');
      system.syncsLeft = syncs;
      expect(await replace('new\n')).toBe('EIO');
      expect(textOfReplacedFile(readFileSync(path)).latin1Slice()).toBe(syncs === 1 ? 'old\n' : 'new\n');
      system.syncsLeft = Infinity;
      expect(await replace('newer\n')).toBeNull();
      expect(readFileSync(path, 'latin1')).toBe('newer\n');
    }
  });

  it('the refused rename is reported when the file does not exist', async () => {
    rmSync(path);
    expect(await replace('new\n')).toBe('EBUSY');
    expect(readdirSync(directory)).toEqual([]);
  });
});

it('a refused rename is not tried again while the file exists', async () => {
  await forms.callback('1\n');
  await forms.callback('2\n');
  expect(system.renames).toBe(1);
  rmSync(path);
  expect(await forms.callback('3\n')).toBe('EBUSY');
  expect(system.renames).toBe(2);
});
