/** Tests run the code in dist/. Before a run, this builds it again if a source is newer. */
import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const BUILD = join(ROOT, 'scripts', 'build.mjs');

export function setup(): void {
  const pathsIn = (directory: string): string[] =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name));
  const sources = [BUILD, ...pathsIn(join(ROOT, 'src')), ...pathsIn(join(ROOT, 'test', 'simulator'))];
  const builtAtMs = statSync(join(ROOT, 'dist', 'index.cjs'), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (sources.some((path) => statSync(path).mtimeMs > builtAtMs)) {
    execFileSync(process.execPath, [BUILD], { stdio: 'inherit' });
  }
}
