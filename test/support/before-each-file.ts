/** Runs before each test file. */
import { chmodSync, existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, TestRunner, vi } from 'vitest';
import { SEED } from './fixed-seeds.js';

declare module 'vitest' {
  interface TaskMeta {
    /** The CPU time of a file, for test/runner/summary-reporter.ts. */
    cpuSeconds?: number;
  }
}

fc.configureGlobal({ seed: SEED });

// test/runner/leftovers.ts inspects this directory at the end of the run.
const runDirectory = process.env.VEDETTE_RUN_DIRECTORY;
if (runDirectory !== undefined) {
  const directory = mkdtempSync(`${runDirectory}/`);
  chmodSync(directory, 0o1777);
  writeFileSync(
    `${directory}.owner`,
    relative(resolve(import.meta.dirname, '../..'), expect.getState().testPath!),
  );
  process.env.TMPDIR = directory;
}

// Files share a process. The modules of test/support are loaded anew for each one, because they register hooks.
vi.resetModules();
const file = TestRunner.getCurrentSuite().file!;
const secondsBefore = cpuSeconds();
afterAll(() => {
  vi.restoreAllMocks();
  file.meta.cpuSeconds = cpuSeconds() - secondsBefore;
});

const { storeChecks } = await import('../../src/data/keyspace/store/memory-checks.js');
storeChecks.areOn = true;

/** The CPU time of this process and of its children that have ended; 0 without /proc. */
function cpuSeconds(): number {
  if (!existsSync('/proc/self/stat')) return 0;
  const fields = readFileSync('/proc/self/stat', 'latin1').replace(/.*\) /, '').split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}
