/**
 * Builds dist/ from src/: every module, and one bundle each for the servers, for vedette-cli and for programs that
 * import the package. A server would spend most of its start on loading hundreds of single modules, and a topology
 * starts many servers.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, rmdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const dist = join(root, 'dist');
const startedAtMs = Date.now();

/** The bundles of the executables by their paths in dist/, with their entry modules. */
const CLI = 'bundles/cli.cjs';
const EXECUTABLES = { 'bundles/server.cjs': 'launch/main.js', [CLI]: 'cli/main.js' };
const LIBRARY = 'bundles/package.cjs';
/** The client's own table of commands needs the whole server code. It is seldom used, so it has a bundle of its own. */
const OWN_COMMANDS = { entry: 'cli/help/own-commands.js', path: 'bundles/own-commands.cjs' };

compile();
describeTypes();
const isBundled = await bundle();
removeStale(dist);
if (isBundled) compileAhead();

function compile() {
  const compiler = join(root, 'node_modules', 'typescript-native', 'bin', 'tsc');
  const options = { cwd: root, stdio: 'inherit' };
  const { status } = spawnSync(process.execPath, [compiler, '-p', 'tsconfig.build.json'], options);
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * The types are those of a CommonJS package, which both kinds of modules may use. So TypeScript treats an imported and
 * a required class as the same.
 */
function describeTypes() {
  write('types/package.json', '{ "type": "commonjs" }\n');
  write('index.d.ts', "export * from './types/index.js';\n");
}

/** Returns whether bundles were written, instead of files that load the modules. */
async function bundle() {
  try {
    const { rolldown } = await import('rolldown');
    for (const [path, entry] of Object.entries(EXECUTABLES)) await writeBundle(rolldown, entry, path);
    await writeBundle(rolldown, OWN_COMMANDS.entry, OWN_COMMANDS.path);
    const names = await writeBundle(rolldown, 'index.js', LIBRARY);
    write('index.cjs', requiredEntry());
    write('index.js', importedEntry(names));
    return true;
  } catch (error) {
    // The bundler is a native program. On a machine without it, all commands still work but start more slowly.
    console.warn(`Nothing is bundled: ${error.message}`);
    for (const [path, entry] of Object.entries(EXECUTABLES)) {
      write(path, `exports.main = async (args) => (await import('../${entry}')).main(args);\n`);
    }
    write(
      'index.cjs',
      "throw new Error('vedette was built without a bundler: it can be imported, not required');\n",
    );
    return false;
  }
}

/** Returns the names that the bundle exports. */
async function writeBundle(rolldown, entry, path) {
  const isAside = (module) => entry !== OWN_COMMANDS.entry && module === join(dist, OWN_COMMANDS.entry);
  const input = await rolldown({
    input: join(dist, entry),
    platform: 'node',
    logLevel: 'warn',
    external: (name, importer) => isAside(importer === undefined ? name : resolve(dirname(importer), name)),
  });
  const { output } = await input.generate({
    format: 'cjs',
    codeSplitting: false,
    // The separate bundle is loaded by `require`, because `import` does not work in code from a cache.
    dynamicImportInCjs: false,
    paths: (module) => (isAside(module) ? `./${basename(OWN_COMMANDS.path)}` : module),
  });
  const escape = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  let code = output[0].code.replace(/[^\0-\x7f]/g, escape);
  // The bundler declares classes as variables, which V8 has to read and check at every use.
  code = code.replace(/^var (?=[\w$]+ = class\b)/gm, 'const ');
  if (path === CLI) code = loadingWhenUsed(code);
  // bin/compiled-bundle.js needs the hash in the first line, and ASCII text.
  const hash = createHash('sha256').update(code).digest('hex').slice(0, 16);
  write(path, `// ${hash}\n${code}`);
  return output[0].exports;
}

/**
 * Loads Node's own modules on their first use, because a client command needs few of them and loading each one takes
 * time. In servers this would cost more than it saves.
 */
function loadingWhenUsed(code) {
  const whenUsed = 'const whenUsed = (name) => new Proxy({}, { get: (_, key) => require(name)[key] });\n';
  return whenUsed + code.replace(/^let (\w+) = require\(("node:\w+")\);$/gm, 'const $1 = whenUsed($2);');
}

/** The entry for `require`. */
function requiredEntry() {
  return `const { join } = require('node:path');
const { loadBundle } = require('../bin/compiled-bundle.js');

module.exports = loadBundle(join(__dirname, '${LIBRARY}'));
`;
}

/**
 * The entry for `import`. It has the same classes as the required package. Its names are listed, because the names of a
 * module must be known before it runs.
 */
function importedEntry(names) {
  return `import library from './index.cjs';

export const { ${names.join(', ')} } = library;
`;
}

/** Starts each program once, which writes V8's code of the bundles for later starts (bin/compiled-bundle.js). */
function compileAhead() {
  const options = { cwd: root, stdio: 'ignore' };
  // The server has V8 flags that the sentinel does not have, and V8's code depends on them.
  for (const name of ['vedette-server', 'vedette-sentinel'])
    spawnSync(join(root, 'bin', name), ['--version'], options);
  // No server listens on this socket. Before the client fails, it has used most of the code that a command needs.
  spawnSync(join(root, 'bin', 'vedette-cli'), ['-s', join(dist, 'no-socket'), 'PING'], options);
  spawnSync(process.execPath, [join(dist, 'index.js')], options);
}

function write(path, text) {
  mkdirSync(dirname(join(dist, path)), { recursive: true });
  writeFileSync(join(dist, path), text);
}

/** Removes files of earlier builds whose source no longer exists, and empty folders. */
function removeStale(directory) {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) removeStale(path);
    else if (statSync(path).mtimeMs < startedAtMs - 1000) rmSync(path);
  }
  if (readdirSync(directory).length === 0) rmdirSync(directory);
}
