/** The type declarations of the package. */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { dist, root, write } from './dist.ts';

const TYPES = join(dist, 'types');
const IMPORT = /(?:^(?:import|export|\}).* from |^import |\bimport\()['"]([^'"]+)['"]/gm;
const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  dependencies: object;
};

/**
 * The types are those of a CommonJS package, which both kinds of modules may use. So TypeScript treats an imported and
 * a required class as the same.
 */
export function describeTypes(): void {
  write('types/package.json', '{ "type": "commonjs" }\n');
  write('index.d.ts', "export * from './types/index.js';\n");
  write('client.d.ts', "export * from './types/client/index.js';\n");
  removeUnreachable([join(dist, 'index.d.ts'), join(dist, 'client.d.ts')]);
}

function removeUnreachable(entries: readonly string[]): void {
  const reached = new Set(entries);
  for (const path of reached) {
    for (const [, module] of readFileSync(path, 'utf8').matchAll(IMPORT)) {
      if (module.startsWith('.')) reached.add(join(dirname(path), module.replace(/js$/, 'd.ts')));
      else if (!isBuiltin(module) && !(module in dependencies))
        throw new Error(
          `The public types reach ${path}, which imports ${module}. Users do not install that.`,
        );
    }
  }
  removeOthers(TYPES, reached);
}

function removeOthers(directory: string, kept: ReadonlySet<string>): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) removeOthers(path, kept);
    else if (path.endsWith('.d.ts') && !kept.has(path)) rmSync(path);
  }
}
