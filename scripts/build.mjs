/**
 * Builds dist/ from src/: every module, and bundles for the servers, for vedette-cli and for programs that
 * import the package. A server would spend most of its start on loading hundreds of single modules, and a topology
 * starts many servers. The package has only the bundles; tests and the simulator use the modules.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { writeCommandTables } from './build/command-tables.mjs';
import { dist, root } from './build/dist.ts';
import { bundleExecutables, writeUnbundledExecutables } from './build/executables.mjs';
import { compileKernels } from './build/kernels.mjs';
import { bundleLibrary, writeUnbundledLibrary } from './build/library.mjs';
import { writeLicences } from './build/licences.mjs';
import { bundlePage, copyChartLibrary } from './build/page.mjs';
import { writeSbom } from './build/sbom.mjs';
import { compileSimulator } from './build/simulator.mjs';
import { beginBuild } from './build/stamp.ts';
import { describeTypes } from './build/types.mjs';

const startedAtMs = Date.now();
const finishBuild = beginBuild();

compile();
await compileKernels();
await writeCommandTables();
await compileSimulator();
describeTypes();
copyChartLibrary();
export const isBundled = await bundle();
writeLicences();
writeSbom();
removeStale(dist);
if (isBundled) compileAhead();
finishBuild();

function compile() {
  const compiler = join(root, 'node_modules', 'typescript-native', 'bin', 'tsc');
  const options = { cwd: root, stdio: 'inherit' };
  const { status } = spawnSync(process.execPath, [compiler, '-p', 'tsconfig.build.json'], options);
  if (status !== 0) process.exit(status ?? 1);
}

/** Returns whether bundles were written, instead of files that load the modules. */
async function bundle() {
  try {
    await import('rolldown');
  } catch (error) {
    // The bundler is a native program. On a machine without it, the commands start more slowly, and there is no live page.
    console.warn(`Nothing is bundled: ${error.message}`);
    writeUnbundledExecutables();
    writeUnbundledLibrary();
    return false;
  }
  await bundleExecutables();
  await bundleLibrary();
  await bundlePage();
  return true;
}

/** Starts each program once, which writes V8's code of the bundles for later starts (bin/compiled-bundle.js). */
function compileAhead() {
  const options = { cwd: root, stdio: 'ignore' };
  // V8's code depends on its flags, which differ between these.
  for (const name of ['vedette-server', 'commands/vedette-server', 'commands/vedette-sentinel', 'vedette'])
    spawnSync(join(root, 'bin', name), ['--version'], options);
  spawnSync(join(root, 'bin', 'vedette'), ['serve', '--help'], options);
  // No server listens on this socket. Before the client fails, it has used most of the code that a command needs.
  spawnSync(join(root, 'bin', 'vedette-cli'), ['-s', join(dist, 'no-socket'), 'PING'], options);
  spawnSync(process.execPath, [join(dist, 'index.js')], options);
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
