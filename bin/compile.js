/** Writes V8's code of a bundle to the standard output, for compiled-bundle.js. */
'use strict';
const { readFileSync } = require('node:fs');
const { wrap } = require('node:module');
const { compileWhole } = require('./compiled-bundle.js');

const path = process.argv[2];
process.stdout.write(compileWhole(wrap(readFileSync(path, 'latin1')), path).createCachedData());
