/** A run of the tests fails if it leaves a process or a temporary folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RunDirectory } from '../../scripts/leftovers.mjs';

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
