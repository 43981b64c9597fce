/** Runs the programs in dist/ for the executables beside this file. */
'use strict';
const { existsSync } = require('node:fs');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { loadBundle } = require('./compiled-bundle.js');

const DIST = join(__dirname, '..', 'dist');

/** Runs a program from its compiled bundle, which starts fast. `keeps` is the parameter of loadBundle. */
exports.runBundle = function runBundle(name, keeps = 'all-apart') {
  const path = join(DIST, 'bundles', `${name}.cjs`);
  if (existsSync(path)) loadBundle(path, keeps).main();
  else sayThatNothingIsBuilt();
};

/** Runs a program from its modules. The module exports the function `run`, which resolves to the exit status. */
exports.runModule = async function runModule(module, run) {
  if (!existsSync(DIST)) return sayThatNothingIsBuilt();
  const load = (path) => import(pathToFileURL(join(DIST, path)).href);
  const program = await load(module);
  const { createNodePlatform } = await load('platform/node/index.js');
  const { createNodeTerminal } = await load('platform/node/terminal.js');
  const { programArguments } = await load('platform/node/arguments.js');
  process.exit(await program[run](createNodePlatform(), createNodeTerminal(), programArguments()));
};

function sayThatNothingIsBuilt() {
  console.error('Vedette is not built yet: run "npm ci" in its folder first.');
  process.exitCode = 1;
}
