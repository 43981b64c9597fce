/** Runs before each test file. */
import fc from 'fast-check';
import { afterAll, vi } from 'vitest';
import { SEED } from './fixed-seeds.js';

fc.configureGlobal({ seed: SEED });

// Files share a process. The modules of test/support are loaded anew for each one, because they register hooks.
vi.resetModules();
afterAll(() => {
  vi.restoreAllMocks();
});
