/** Runs the programs in dist/ for the executables beside this file. */
'use strict';
const { existsSync } = require('node:fs');
const { join } = require('node:path');
const { loadBundle } = require('./compiled-bundle.js');

const DIST = join(__dirname, '..', 'dist');

// Tools that rotate logs send this signal. Without a listener Node opens its debugger, which has no password.
process.on('SIGUSR1', () => undefined);

/** Runs a program from its compiled bundle, which starts fast. `keeps` is the parameter of loadBundle, and `args` go to its `main`. */
exports.runBundle = function runBundle(name, keeps = 'all', ...args) {
  const path = join(DIST, 'bundles', `${name}.cjs`);
  if (existsSync(path)) loadBundle(path, keeps).main(...args);
  else sayThatNothingIsBuilt();
};

function sayThatNothingIsBuilt() {
  console.error('Vedette is not built yet: run "npm ci" in its folder first.');
  process.exitCode = 1;
}
