/** Compiles test/simulator/ to dist/simulator/, beside the modules that it runs. The package does not include it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync, TsconfigCache } from 'rolldown/utils';
import { root, write } from './dist.ts';

const SIMULATOR = join(root, 'test', 'simulator');
/** The part of an import's path that leads from test/ to src/. */
const INTO_SOURCE = /(?<=(?:from|import) '(?:\.\.\/)+)\.\.\/src\//g;

export function compileSimulator(): void {
  // The image is built without test/.
  if (!existsSync(SIMULATOR)) return;
  for (const name of readdirSync(SIMULATOR, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.ts')) continue;
    const path = join(SIMULATOR, name);
    write(
      join('simulator', name.replace(/ts$/, 'js')),
      javaScriptOf(path, readFileSync(path, 'utf8').replace(INTO_SOURCE, '')),
    );
  }
}

const tsconfigs = new TsconfigCache();

/** Compiles the text of one module with the tsconfig.json above its path. */
export function javaScriptOf(path: string, source: string): string {
  const { code, errors } = transformSync(path, source, { tsconfig: true }, tsconfigs);
  if (errors.length > 0) throw new AggregateError(errors, `${path} does not compile`);
  return code;
}
