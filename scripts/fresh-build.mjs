/** Tests run the code in dist/. Before a run, this builds it again if a source has changed. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { root } from './build/dist.mjs';
import { isBuildCurrent } from './build/stamp.mjs';

/** Vitest's `globalSetup`. */
export function setup() {
  if (!isBuildCurrent())
    execFileSync(process.execPath, [join(root, 'scripts', 'build.mjs')], { stdio: 'inherit' });
}
