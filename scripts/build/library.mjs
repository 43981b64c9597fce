/**
 * The bundles and entries for programs that import `vedette` or `vedette/client`.
 *
 * There are two bundles. The client bundle has the modules of `vedette/client`. The package bundle has all others and
 * imports the client bundle, so both entries have the same classes. Each exists in two forms:
 * - CommonJS, which Node loads for `import` and `require`, with V8's code cache (dist/loaders/);
 * - an ES module without any `require`, which bundlers choose by the condition `module` of package.json.
 */
import { isBuiltin } from 'node:module';
import { join, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { bundle, writeCommonJs } from './bundle.mjs';
import { dist, write } from './dist.ts';

const PACKAGE = join(dist, 'index.js');
const CLIENT = join(dist, 'client', 'index.js');
const WORKER_SERVER = join(dist, 'apps', 'embedding', 'test-worker-server.js');
const ENTRY = '\0entry';
const BUILTIN = '\0builtin:';

export async function bundleLibrary() {
  const shared = await modulesOfClient();
  await writeBundles(shared, 'cjs');
  await writeBundles(shared, 'esm');
  writeEntries('index', await namesOf(PACKAGE), 'package');
  writeEntries('client', await namesOf(CLIENT), 'client');
}

/** Writes entries that load the modules, in place of the bundles. dist/index.js is one of the modules already. */
export function writeUnbundledLibrary() {
  const refusal = "throw new Error('vedette was built without a bundler: it can only be imported');\n";
  for (const path of ['index.cjs', 'client.cjs', 'loaders/package.cjs']) write(path, refusal);
  write('index.mjs', "export * from './index.js';\n");
  for (const path of ['client.js', 'client.mjs']) write(path, "export * from './client/index.js';\n");
}

/** The modules of the client bundle by their paths. Each has its exports, with their unique names in that bundle. */
async function modulesOfClient() {
  const { moduleIds } = await bundle({ input: CLIENT }, { format: 'esm' });
  const paths = moduleIds.filter((path) => path.startsWith(dist + sep) && path !== CLIENT).sort();
  const modules = new Map();
  for (const [index, path] of paths.entries()) {
    const names = await namesOf(path);
    modules.set(
      path,
      names.map((name) => ({ name, unique: `_${index}_${name}` })),
    );
  }
  return modules;
}

async function namesOf(path) {
  return Object.keys(await import(pathToFileURL(path)));
}

async function writeBundles(shared, format) {
  const extension = format === 'cjs' ? 'cjs' : 'mjs';
  const clientFile = format === 'cjs' ? '../loaders/client.cjs' : './client.mjs';
  const exportsOfClient = [...shared].map(([path, names]) =>
    exportLine(
      names.map(({ name, unique }) => `${name} as ${unique}`),
      path,
    ),
  );
  const importsOfClient = [...shared].map(([path, names]) => [
    path,
    exportLine(
      names.map(({ name, unique }) => `${unique} as ${name}`),
      clientFile,
    ),
  ]);
  const all = (path) => `export * from ${JSON.stringify(path)};\n`;
  const bundles = {
    client: new Map([[ENTRY, all(CLIENT) + exportsOfClient.join('')]]),
    package: new Map([[ENTRY, all(PACKAGE) + all(WORKER_SERVER)], ...importsOfClient]),
  };
  for (const [name, sources] of Object.entries(bundles)) {
    const plugins = [replacing(sources), withoutLogTransports, ...(format === 'esm' ? [withoutRequire] : [])];
    const input = { input: ENTRY, external: [clientFile], makeAbsoluteExternalsRelative: false, plugins };
    const { code } = await bundle(input, { format });
    const path = `bundles/${name}.${extension}`;
    if (format === 'cjs') writeCommonJs(path, code);
    else write(path, checkedForBundlers(path, code));
  }
}

function exportLine(names, path) {
  return `export { ${names.join(', ')} } from ${JSON.stringify(path)};\n`;
}

/** A plugin that takes the code of some modules from a map. */
function replacing(sources) {
  return {
    name: 'replacing',
    resolveId: (id) => (id === ENTRY ? id : null),
    load: (id) => sources.get(id) ?? null,
  };
}

/** pino's transports start threads from files of their own, which no bundle has. Vedette does not use them. */
const withoutLogTransports = {
  name: 'without-log-transports',
  load: (id) => (id.endsWith(join('pino', 'lib', 'transport.js')) ? 'module.exports = null;' : null),
};

/** Imports all of Node's own modules statically, because `require` does not exist in a bundle that is an ES module. */
const withoutRequire = {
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
function checkedForBundlers(path, code) {
  const found = /^(?!\s*(?:\/\/|\/?\*)).*\b(createRequire|__dirname|__filename|require\().*/m.exec(code);
  if (found !== null) throw new Error(`${path} would not work in a bundle: ${found[0].trim()}`);
  return code;
}

/**
 * Writes the entries for `require` (.cjs), for `import` (.js) and for bundlers (.mjs). They list the public names, because
 * the bundles export further ones.
 */
function writeEntries(entry, names, bundleName) {
  const list = names.join(', ');
  const loader = `./loaders/${bundleName}.cjs`;
  write(loader, loaderOf(`../bundles/${bundleName}.cjs`));
  write(`${entry}.cjs`, `const { ${list} } = require('${loader}');\n\nmodule.exports = { ${list} };\n`);
  write(`${entry}.js`, `import library from './${entry}.cjs';\n\nexport const { ${list} } = library;\n`);
  write(`${entry}.mjs`, exportLine(names, `./bundles/${bundleName}.mjs`));
}

/**
 * A module that loads a bundle with its code cache. A bundler that ignores the condition `module` arrives here too. It does
 * not copy the file, but follows the `require`.
 */
function loaderOf(path) {
  return `const { existsSync } = require('node:fs');
const { join } = require('node:path');
const { loadBundle } = require('../../bin/compiled-bundle.js');

const path = join(__dirname, '${path}');
module.exports = existsSync(path) ? loadBundle(path) : require('${path}');
`;
}
