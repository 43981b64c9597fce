/** A run of the tests fails if it leaves a process or a temporary folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RunDirectory } from '../runner/leftovers.ts';

const WAITING = ['-e', 'setTimeout(Date,6e5)'];

test.runIf(process.platform === 'linux')(
  'the processes and folders of a run are named and removed, and no others',
  async () => {
    const run = new RunDirectory();
    const place = join(run.path, 'place');
    for (const name of ['vedette-left', 'cache-of-a-tool']) mkdirSync(join(place, name), { recursive: true });
    writeFileSync(`${place}.owner`, 'a.test.ts');
    const [byVariable, byDirectory, foreign] = [
      { env: { ...process.env, TMPDIR: place } },
      { cwd: place },
      {},
    ].map((options) => spawn(process.execPath, WAITING, options));
    onTestFinished(() => void foreign.kill());
    const commandLine = [process.execPath, ...WAITING].join(' ');
    const ended = Promise.all([once(byVariable, 'exit'), once(byDirectory, 'exit')]);

    expect((await run.clear([], 0)).sort()).toEqual(
      [
        `a.test.ts left the process ${byVariable.pid}: ${commandLine}`,
        `a.test.ts left the process ${byDirectory.pid}: ${commandLine}`,
        'a.test.ts left the temporary folder vedette-left',
      ].sort(),
    );
    await ended;
    expect(existsSync(run.path)).toBe(false);
    expect(foreign.signalCode).toBeNull();
  },
);

// Windows has named pipes instead.
test.skipIf(process.platform === 'win32')(
  'a run leaves room for socket paths under the long TMPDIR of macOS',
  () => {
    const long = mkdtempSync(join(tmpdir(), 'vedette-'.padEnd(56, 'x')));
    vi.stubEnv('TMPDIR', long);
    const run = new RunDirectory();
    vi.unstubAllEnvs();
    run.remove();
    rmSync(long, { recursive: true });
    expect(join(run.path, '123456', 'vedette-node-network-123456', 'server.sock').length).toBeLessThan(104);
  },
);
