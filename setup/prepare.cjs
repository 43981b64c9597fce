/** Gives a test file the empty server of its worker (src/apps/embedding/test-worker-server.ts). */
'use strict';
const Module = require('node:module');
const { join } = require('node:path');
const { runInThisContext } = require('node:vm');

const LIBRARY = join(__dirname, '..', 'dist', 'bundles', 'package.mjs');
const SERVER = Symbol.for('vedette.workerServer');

exports.prepareTestFile = async function prepareTestFile() {
  // A runner may give each file a context and modules of its own. The server outlives them, so it belongs to the worker's
  // own global object, and Node loads its code.
  const worker = runInThisContext('globalThis');
  if (worker[SERVER] === undefined) {
    const { TestWorkerServer } = new Module(__filename).require(LIBRARY);
    Object.defineProperty(worker, SERVER, { value: new TestWorkerServer() });
  }
  process.env.REDIS_URL = await worker[SERVER].prepare(globalThis);
};
