/** Topologies with configurations and servers that do not simply work. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startClusterTopology } from '../../src/apps/topologies/cluster/cluster-topology.js';
import { runProgram, VEDETTE } from '../support/controlled-topology.js';
import { ROOT } from '../support/documentation.js';
import { platformInOneSession } from '../support/one-session.js';
import { needs, needsEngines } from '../support/programs.js';

needs('posix');

const LONG = { timeout: 120_000 };
const directory = mkdtempSync(join(tmpdir(), 'vedette-blocking-'));
afterAll(() => rmSync(directory, { recursive: true }));

test.each([
  ['vedette', 'rename-command PSYNC ""', 0, /redis\.conf, line 1 renames PSYNC/],
  [
    'vedette',
    'requirepass right\nmasterauth wrong',
    1,
    /redis\.conf, line 2: the servers refuse this password/,
  ],
  [
    'stock',
    'masteruser copy\nmasterauth a\nuser copy on >a +ping',
    1,
    /redis\.conf, line 3: the user copy lacks \+(psync|replconf)/,
  ],
  ['vedette', 'maxmemory 1gb\nuser app on +nothing', 1, /redis\.conf, line 2: the server refuses this line/],
  ['stock', 'maxmemory 1gb\nuser app on +nothing', 1, /redis\.conf, line 2: the server refuses this line/],
])('`up` with %s names the line of %j that prevents a start', LONG, async (engine, lines, expected, text) => {
  needsEngines(engine);
  writeFileSync(join(directory, 'redis.conf'), lines);
  const words =
    `up sentinel --config redis.conf --replicas 1 --sentinels 1 --engine ${engine} --exec true`.split(' ');
  const limit = expected === 0 ? {} : { VEDETTE_WAIT_LIMIT_MS: '15000' };
  const { status, errors } = await runProgram(VEDETTE, words, { ...process.env, ...limit }, directory);
  expect([status, errors]).toEqual([expected, expect.stringMatching(text)]);
});

test.each([
  ['8.12.0', true],
  ['8.8.0', false],
])('a cluster of Redis %s gets the line for a bus without TLS: %s', LONG, async (version, hasLine) => {
  const server = join(directory, `redis-${version}`);
  const script = `[ "$1" = --version ] && exec echo 'Redis server v=${version} sha=0:0'\nexec "${join(ROOT, 'bin/vedette-server')}" "$@"`;
  writeFileSync(server, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const masters = [{ server, sentinel: server }];
  const topology = await startClusterTopology(platformInOneSession(), { masters, replicas: [] });
  onTestFinished(() => topology.close());
  const text = readFileSync(topology.nodes[0].configurationFile, 'utf8');
  expect(text.includes('cluster-bus-port-protected-mode no')).toBe(hasLine);
});
