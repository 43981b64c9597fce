/**
 * The bundles and entries for programs that import `vedette` or `vedette/client`.
 *
 * There are two bundles. The client bundle has the modules of `vedette/client`. The package bundle has all others and
 * imports the client bundle, so both entries have the same classes. Each exists in two forms:
 * - an ES module without any `require`, which Node loads for `import` and for `require`, and which bundlers take;
 * - CommonJS for Jest, whose own `require` loads no ES modules.
 */
import { isBuiltin } from 'node:module';
import { join, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Plugin } from 'rolldown';
import { bundle, withConstantClasses } from './bundle.ts';
import { dist, write } from './dist.ts';

const PACKAGE = join(dist, 'index.js');
const CLIENT = join(dist, 'client', 'index.js');
const WORKER_SERVER = join(dist, 'apps', 'embedding', 'test-worker-server.js');
const ENTRY = '\0entry';
const BUILTIN = '\0builtin:';

/** The modules of the client bundle by their paths. Each has its exports, with their unique names in that bundle. */
type SharedModules = Map<string, { readonly name: string; readonly unique: string }[]>;

export async function bundleLibrary(): Promise<void> {
  const shared = await modulesOfClient();
  await writeBundles(shared, 'cjs');
  await writeBundles(shared, 'esm');
  writeEntries('index', await namesOf(PACKAGE), 'package');
  writeEntries('client', await namesOf(CLIENT), 'client');
}

async function modulesOfClient(): Promise<SharedModules> {
  const { moduleIds } = await bundle({ input: CLIENT }, { format: 'esm' });
  const paths = moduleIds.filter((path) => path.startsWith(dist + sep) && path !== CLIENT).sort();
  const modules: SharedModules = new Map();
  for (const [index, path] of paths.entries()) {
    const names = await namesOf(path);
    modules.set(
      path,
      names.map((name) => ({ name, unique: `_${index}_${name}` })),
    );
  }
  return modules;
}

async function namesOf(path: string): Promise<string[]> {
  return Object.keys((await import(pathToFileURL(path).href)) as object);
}

async function writeBundles(shared: SharedModules, format: 'cjs' | 'esm'): Promise<void> {
  const extension = format === 'cjs' ? 'cjs' : 'mjs';
  const clientFile = `./client.${extension}`;
  const exportsOfClient = [...shared].map(([path, names]) =>
    exportLine(
      names.map(({ name, unique }) => `${name} as ${unique}`),
      path,
    ),
  );
  const importsOfClient = [...shared].map(([path, names]): [string, string] => [
    path,
    exportLine(
      names.map(({ name, unique }) => `${unique} as ${name}`),
      clientFile,
    ),
  ]);
  const all = (path: string): string => `export * from ${JSON.stringify(path)};\n`;
  const bundles = {
    client: new Map([[ENTRY, all(CLIENT) + exportsOfClient.join('')]]),
    package: new Map([[ENTRY, all(PACKAGE) + all(WORKER_SERVER)], ...importsOfClient]),
  };
  for (const [name, sources] of Object.entries(bundles)) {
    const plugins = [replacing(sources), withoutLogTransports, ...(format === 'esm' ? [withoutRequire] : [])];
    const input = { input: ENTRY, external: [clientFile], makeAbsoluteExternalsRelative: false, plugins };
    const { code } = await bundle(input, { format });
    const path = `bundles/${name}.${extension}`;
    write(path, withConstantClasses(format === 'cjs' ? code : checkedForBundlers(path, code)));
  }
}

function exportLine(names: readonly string[], path: string): string {
  return `export { ${names.join(', ')} } from ${JSON.stringify(path)};\n`;
}

/** A plugin that takes the code of some modules from a map. */
function replacing(sources: ReadonlyMap<string, string>): Plugin {
  return {
    name: 'replacing',
    resolveId: (id) => (id === ENTRY ? id : null),
    load: (id) => sources.get(id) ?? null,
  };
}

/** pino's transports start threads from files of their own, which no bundle has. Vedette does not use them. */
const withoutLogTransports: Plugin = {
  name: 'without-log-transports',
  load: (id) => (id.endsWith(join('pino', 'lib', 'transport.js')) ? 'module.exports = null;' : null),
};

/** Imports all of Node's own modules statically, because `require` does not exist in a bundle that is an ES module. */
const withoutRequire: Plugin = {
  name: 'without-require',
  resolveId: (id, _importer, { kind }) => (kind === 'require-call' && isBuiltin(id) ? BUILTIN + id : null),
  load(id) {
    if (id === join(dist, 'base', 'platform', 'node', 'tls', 'lazy-tls-module.js')) {
      return "import * as tls from 'node:tls';\nexport const tlsLibrary = () => tls;";
    }
    if (!id.startsWith(BUILTIN)) return null;
    const name = id.slice(BUILTIN.length).replace(/^(node:)?/, 'node:');
    return `import builtin from '${name}';\nexport { builtin as 'module.exports' };`;
  },
};

/** Returns the code. Ends the build if the code has something that works in only one form of a user's bundle. */
function checkedForBundlers(path: string, code: string): string {
  const found = /^(?!\s*(?:\/\/|\/?\*)).*\b(createRequire|__dirname|__filename|require\().*/m.exec(code);
  if (found !== null) throw new Error(`${path} would not work in a bundle: ${found[0].trim()}`);
  return code;
}

/** The entries list the public names, because the bundles export further ones. */
function writeEntries(entry: string, names: readonly string[], bundleName: string): void {
  const list = names.join(', ');
  write(
    `${entry}.cjs`,
    `const { ${list} } = require('./bundles/${bundleName}.cjs');\n\nmodule.exports = { ${list} };\n`,
  );
  write(`${entry}.mjs`, exportLine(names, `./bundles/${bundleName}.mjs`));
}
