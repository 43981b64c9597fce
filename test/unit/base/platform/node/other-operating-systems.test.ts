/**
 * Differences of other systems, simulated here: directories that cannot be synced, files and sockets of Windows, first lines of scripts, no /proc,
 * and the home directory.
 */
import type * as FileSystem from 'node:fs';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { dotFilePath } from '../../../../../src/apps/vedette-cli/dot-file.js';
import { truncateFile } from '../../../../../src/operations/check/file-block-io.js';
import { openFilesLimit } from '../../../../../src/instance/launch/open-files-limit.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { startedProgram } from '../../../../../src/base/platform/node/node-script-launcher.js';
import { socketName } from '../../../../../src/base/platform/node/socket-path.js';

/** The result of syncing a directory. */
const directories = vi.hoisted(() => ({ code: 'EPERM' }));

vi.mock('node:fs', async (importOriginal) => {
  const fs = await importOriginal<typeof FileSystem>();
  const failure = () => Object.assign(new Error(directories.code), { code: directories.code });
  const isDirectory = (descriptor: number): boolean => fs.fstatSync(descriptor).isDirectory();
  // As on Windows, a descriptor for appending cannot truncate.
  const appending = new Set<number>();
  const note = (descriptor: number, flags: unknown): number => {
    if (flags === 'a') appending.add(descriptor);
    else appending.delete(descriptor);
    return descriptor;
  };
  type Opened = (error: Error | null, descriptor: number) => void;
  return {
    ...fs,
    openSync: (path: string, flags: string, mode?: number) => note(fs.openSync(path, flags, mode), flags),
    open: (path: string, flags: string, mode: number, callback: Opened) =>
      fs.open(path, flags, mode, (error, descriptor) => callback(error, note(descriptor, flags))),
    ftruncate: (descriptor: number, sizeBytes: number, callback: (error: Error | null) => void) => {
      if (!appending.has(descriptor)) fs.ftruncate(descriptor, sizeBytes, callback);
      else process.nextTick(callback, Object.assign(new Error('EPERM'), { code: 'EPERM' }));
    },
    fsyncSync: (descriptor: number) => {
      if (isDirectory(descriptor)) throw failure();
      fs.fsyncSync(descriptor);
    },
    fsync: (descriptor: number, callback: (error: Error | null) => void) => {
      if (isDirectory(descriptor)) process.nextTick(callback, failure());
      else fs.fsync(descriptor, callback);
    },
  };
});

const { disk } = createNodePlatform();
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-test-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function replaceFile(path: string, text: string): Promise<Error | null> {
  return new Promise((resolve) => disk.replaceFile(path, Buffer.from(text), 0o600, resolve));
}

describe('a file that is replaced', () => {
  it('a file is replaced where directories cannot be synced', async () => {
    directories.code = 'EPERM';
    const path = join(directory, 'file');
    expect(await replaceFile(path, 'one')).toBeNull();
    expect(readFileSync(path, 'utf8')).toBe('one');
    disk.replaceFileSync(path, Buffer.from('two'), 0o600);
    expect(readFileSync(path, 'utf8')).toBe('two');
    const synced = await new Promise((resolve) => disk.syncDirectory(directory, resolve));
    expect(synced).toBeNull();
  });

  it('a file is not reported as durable when the disk failed', async () => {
    directories.code = 'EIO';
    const path = join(directory, 'file');
    expect(await replaceFile(path, 'one')).toMatchObject({ code: 'EIO' });
    expect(() => disk.replaceFileSync(path, Buffer.from('two'), 0o600)).toThrow('EIO');
  });
});

describe('a file that is open for appending, where that forbids truncating', () => {
  it('is truncated, and continues at its new end', async () => {
    const path = join(directory, 'log');
    writeFileSync(path, 'whole, torn');
    const file = disk.openSync(path, 'append');
    expect(await new Promise((resolve) => file.truncate(5, resolve))).toBeNull();
    file.writeSync(Buffer.from(' and more'));
    await new Promise((resolve) => file.close(resolve));
    expect(readFileSync(path, 'utf8')).toBe('whole and more');
  });

  it('is truncated by the tool that repairs logs', async () => {
    const path = join(directory, 'log');
    writeFileSync(path, 'whole, torn');
    await truncateFile(disk, path, 5);
    expect(readFileSync(path, 'utf8')).toBe('whole');
  });
});

describe('the lock of nodes.conf on Windows', () => {
  function nameOnWindows(path: string): string {
    const real = Object.getOwnPropertyDescriptor(process, 'platform')!;
    Object.defineProperty(process, 'platform', { value: 'win32' });
    try {
      return socketName(path);
    } finally {
      Object.defineProperty(process, 'platform', real);
    }
  }

  it('is a pipe, with one name for all spellings of a path of any length', () => {
    const name = nameOnWindows('C:\\Data\\7000\\nodes.conf.lock');
    expect(name).toMatch(/^\\\\\.\\pipe\\[a-z0-9-]+$/);
    expect(nameOnWindows('c:/data/7001/../7000/nodes.conf.lock')).toBe(name);
    expect(nameOnWindows('C:\\Data\\7001\\nodes.conf.lock')).not.toBe(name);
    expect(nameOnWindows(`C:\\${'long\\'.repeat(100)}nodes.conf.lock`)).toHaveLength(name.length);
  });

  it('leaves the name of a pipe as it is', () => {
    expect(nameOnWindows('\\\\.\\pipe\\mine')).toBe('\\\\.\\pipe\\mine');
  });
});

describe('a program', () => {
  it.each([
    ['#!/usr/bin/env -S node --max-old-space-size=65536\n', ['--max-old-space-size=65536']],
    [
      `#!/usr/bin/env sh\n':' //; exec node --max-old-space-size=65536 "$0" "$@"\n`,
      ['--max-old-space-size=65536'],
    ],
    [`#!/usr/bin/env sh\n':' //; exec node --one=1 --two=2 "$0" "$@"\n`, ['--one=1', '--two=2']],
    [`#!/usr/bin/env sh\n':' //; exec node -- "$0" "$@"\n`, []],
    ['#!/usr/bin/env -S node --one=1 --\n', ['--one=1']],
    ['#!/usr/bin/env node\r\n', []],
    ['#!/usr/local/bin/node\n', []],
  ])('a program that begins with %j is run by this Node', (firstLine, flags) => {
    const path = join(directory, 'program');
    writeFileSync(path, `${firstLine}console.log(1);\n`);
    expect(startedProgram(path, ['x'])).toEqual({
      path: process.execPath,
      args: [...flags, '--', path, 'x'],
    });
  });

  it.each(['#!/bin/sh\n', '#!/usr/bin/env node-gyp\n', '\x7fELF', ''])(
    'a program that begins with %j is left to the system',
    (start) => {
      const path = join(directory, 'program');
      writeFileSync(path, start);
      chmodSync(path, 0o755);
      expect(startedProgram(path, ['x'])).toEqual({ path, args: ['x'] });
    },
  );

  it('a program without a directory in its name is left to the system', () => {
    expect(startedProgram('redis-server', [])).toEqual({ path: 'redis-server', args: [] });
  });
});

it('the limit of open files is unknown without /proc', () => {
  const missing = { readFileSync: () => disk.readFileSync(join(directory, 'missing')) };
  expect(openFilesLimit(missing)).toBeNull();
});

it.each([
  [{ HOME: '/home/me' }, '/home/me/.file'],
  [{ USERPROFILE: 'C:\\Users\\me' }, 'C:\\Users\\me/.file'],
  [{ HOME: '/home/me', NAMED: '/else/where' }, '/else/where'],
  [{ HOME: '/home/me', NAMED: '/dev/null' }, null],
  [{ HOME: '/home/me', NAMED: '' }, null],
  [{}, null],
])("with %j the user's file is %s", (environment, expected) => {
  expect(dotFilePath({ environment }, 'NAMED', '.file')).toBe(expected);
});
