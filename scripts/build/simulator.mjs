/** Compiles test/simulator/ to dist/simulator/, beside the modules that it runs. The package does not include it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, write } from './dist.ts';

const SIMULATOR = join(root, 'test', 'simulator');
/** The part of an import's path that leads from test/ to src/. */
const INTO_SOURCE = /(?<=(?:from|import) '(?:\.\.\/)+)\.\.\/src\//g;

export async function compileSimulator() {
  // The image is built without test/.
  if (!existsSync(SIMULATOR)) return;
  const { transform } = await import('esbuild');
  const tsconfigRaw = readFileSync(join(root, 'tsconfig.json'), 'utf8');
  const compile = async (name) => {
    const source = readFileSync(join(SIMULATOR, name), 'utf8').replace(INTO_SOURCE, '');
    const { code } = await transform(source, { loader: 'ts', sourcefile: name, tsconfigRaw });
    write(join('simulator', name.replace(/ts$/, 'js')), code);
  };
  const names = readdirSync(SIMULATOR, { recursive: true, encoding: 'utf8' });
  await Promise.all(names.filter((name) => name.endsWith('.ts')).map(compile));
}
