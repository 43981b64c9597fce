/**
 * Builds dist/ from src/: every module, and bundles for the servers, for vedette-cli and for programs that
 * import the package. A server would spend most of its start on loading hundreds of single modules, and a topology
 * starts many servers. The package has only the bundles; tests and the simulator use the modules.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { writeCommandTables } from './build/command-tables.ts';
import { dist, root } from './build/dist.ts';
import { bundleExecutables } from './build/executables.ts';
import { compileKernels } from './build/kernels.ts';
import { bundleLibrary } from './build/library.ts';
import { writeLicenses, writeSbom } from './build/third-party.ts';
import { bundlePage, copyChartLibrary } from './build/page.ts';
import { compileSimulator } from './build/simulator.ts';
import { beginBuild } from './build/stamp.ts';
import { describeTypes } from './build/types.ts';

const startedAtMs = Date.now();
const finishBuild = beginBuild();

compile();
await compileKernels();
await writeCommandTables();
compileSimulator();
describeTypes();
copyChartLibrary();
await bundleExecutables();
await bundleLibrary();
await bundlePage();
writeLicenses();
writeSbom();
removeStale(dist);
compileAhead();
finishBuild();

function compile(): void {
  const compiler = join(root, 'node_modules', 'typescript-native', 'bin', 'tsc');
  const options = { cwd: root, stdio: 'inherit' } as const;
  const { status } = spawnSync(process.execPath, [compiler, '-p', 'tsconfig.build.json'], options);
  if (status !== 0) process.exit(status ?? 1);
}

/** Starts each program once, which writes V8's code of the bundles for later starts (bin/compiled-bundle.js). */
function compileAhead(): void {
  const options = { cwd: root, stdio: 'ignore' } as const;
  // V8's code depends on its flags, which differ between these.
  for (const name of ['vedette-server', 'commands/vedette-server', 'commands/vedette-sentinel', 'vedette'])
    spawnSync(join(root, 'bin', name), ['--version'], options);
  spawnSync(join(root, 'bin', 'vedette'), ['serve', '--help'], options);
  // No server listens on this socket. Before the client fails, it has used most of the code that a command needs.
  spawnSync(join(root, 'bin', 'vedette-cli'), ['-s', join(dist, 'no-socket'), 'PING'], options);
}

/** Removes files of earlier builds whose source no longer exists, and empty directories. */
function removeStale(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) removeStale(path);
    else if (statSync(path).mtimeMs < startedAtMs - 1000) rmSync(path);
  }
  if (readdirSync(directory).length === 0) rmdirSync(directory);
}
