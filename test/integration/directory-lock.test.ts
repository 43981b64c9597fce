/** The lock of a folder between real processes, on a machine that has only Node. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { describe, expect, onTestFinished, test } from 'vitest';

const SOURCE = join(import.meta.dirname, '../../src/base/platform/node/directory-lock.ts');

// The other systems lock a file when it is opened.
describe.skipIf(process.platform !== 'linux')('without the program flock', () => {
  test.each(['short', 'long'.repeat(30)])(
    'a folder has one user, and is free after a kill: %s',
    async (name) => {
      const directory = mkdtempSync(join(tmpdir(), 'vedette-lock-'));
      onTestFinished(() => rmSync(directory, { recursive: true }));
      const [folder, module] = [join(directory, name), join(directory, 'lock.cjs')];
      mkdirSync(folder);
      buildSync({ entryPoints: [SOURCE], outfile: module, bundle: true, platform: 'node' });
      writeFileSync(join(directory, 'flock'), '#!/bin/sh\nexit 127\n', { mode: 0o755 });
      const lock = async (path = directory): Promise<[outcome: string, ChildProcess]> => {
        const code =
          'console.log(require(process.argv[1]).lockDirectory(process.argv[2])); process.stdin.resume()';
        const child = spawn(process.execPath, ['-e', code, module, join(folder, 'lock')], {
          env: { PATH: path },
        });
        onTestFinished(() => void child.kill('SIGKILL'));
        return [String(await once(child.stdout, 'data')).trim(), child];
      };
      const [outcome, first] = await lock();
      first.kill('SIGSTOP');
      expect([outcome, (await lock())[0], (await lock(process.env.PATH))[0]]).toEqual([
        'locked',
        'taken',
        'taken',
      ]);
      first.kill('SIGKILL');
      await once(first, 'exit');
      const rivals = await Promise.all([lock(), lock(), lock()]);
      expect(rivals.filter(([each]) => each !== 'taken').length).toBeLessThanOrEqual(1);
      await Promise.all(rivals.map(([, child]) => (child.stdin?.end(), once(child, 'exit'))));
      expect(readdirSync(folder)).toEqual(['lock']);
      expect((await lock())[0]).toBe('locked');
    },
  );
});
