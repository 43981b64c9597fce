/**
 * The package works with every supported release of Node. All releases use the same folder one after the other, as
 * after an update of Node, so each one finds the files of the previous ones.
 */
import { execFile } from 'node:child_process';
import { dirname, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NODE_RELEASES, nodeReleaseDirectory } from '../../scripts/oracles.ts';
import { InstalledPackage } from '../support/installed-package.js';
import { freeFirstPort } from '../support/ports.js';
import { needs } from '../support/programs.js';

needs('node-releases');

const run = promisify(execFile);
const JEST = resolve(import.meta.dirname, '../../node_modules/jest/bin/jest.js');
const LIMIT_MS = 300_000;
/** Distance from a server's port to a sentinel's port. */
const SENTINEL_DISTANCE = 20_000;

const JEST_TEST = `
const { startSentinelTopology } = require('vedette');
test('a topology', async () => {
  const topology = await startSentinelTopology();
  expect(await topology.servers[0].call('SET', 'key', 'value')).toBe('OK');
  await topology.stop();
}, 60_000);
`;

let installed: InstalledPackage;

beforeAll(() => {
  installed = new InstalledPackage();
  installed.write('topology.test.js', JEST_TEST);
});
afterAll(() => installed.remove());

test.for(NODE_RELEASES)('Node %s starts a topology', { timeout: LIMIT_MS }, async (version) => {
  const node = nodeReleaseDirectory(version);
  const path = [node, dirname(installed.bin('vedette')), process.env.PATH].join(':');
  const options = { cwd: installed.project, env: installed.environment({ PATH: path }) };

  const command = 'node --version; vedette-cli -p $VEDETTE_MASTER_PORT ECHO served';
  const port = await freeFirstPort(3, SENTINEL_DISTANCE);
  const up = ['up', 'sentinel', '--port', String(port), '--exec', command];
  const { stdout } = await run(installed.bin('vedette'), up, options);
  expect(stdout).toContain(`v${version}\nserved\n`);

  const { stderr } = await run('node', [JEST, '--rootDir', installed.project], options);
  expect(stderr).toMatch(/1 passed/);
});
