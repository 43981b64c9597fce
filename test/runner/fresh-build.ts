/** Tests run the code in dist/. Before a run, this builds it again if a source has changed. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { root } from '../../scripts/build/dist.ts';
import { isBuildCurrent } from '../../scripts/build/stamp.ts';

/** Vitest's `globalSetup`. */
export function setup(): void {
  if (!isBuildCurrent())
    execFileSync(process.execPath, [join(root, 'scripts', 'build.ts')], { stdio: 'inherit' });
}
