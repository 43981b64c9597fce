/** Tests run the code in dist/. Before a run, this builds it again if a source is newer. */
import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { dist, root } from './build/dist.mjs';

const BUILD = join(root, 'scripts', 'build.mjs');

export function buildIfStale() {
  const pathsIn = (directory) =>
    readdirSync(directory, { recursive: true }).map((name) => join(directory, name));
  const sources = [BUILD, ...pathsIn(join(root, 'src')), ...pathsIn(join(root, 'test', 'simulator'))];
  const builtAtMs = statSync(join(dist, 'index.cjs'), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (sources.some((path) => statSync(path).mtimeMs > builtAtMs))
    execFileSync(process.execPath, [BUILD], { stdio: 'inherit' });
}

/** For Vitest's `globalSetup`. */
export const setup = buildIfStale;
