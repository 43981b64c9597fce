/** The guards of docs/guards.md with real processes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { fieldsOf, type Reply } from '../../src/client/reply.js';
import { createNodePlatform } from '../../src/platform/node/index.js';
import { startClusterTopology } from '../../src/topologies/cluster/cluster-topology.js';
import { startSentinelTopology } from '../../src/topologies/sentinel-topology.js';
import type { Topology } from '../../src/topologies/topology.js';
import { waitUntil } from '../../src/topologies/wait.js';

const platform = createNodePlatform();
const LIMIT_MS = 30_000;
/** Longer than a test, so that a failover within the test does not come from silence. */
const LONG_MS = 60_000;
const ours = 'vedette';
let topology: Topology | null = null;

afterEach(async () => {
  await topology?.close();
  topology = null;
});

test('a master without persistence that restarts is replaced by sentinels, and no data are lost', async () => {
  const group = await startSentinelTopology(platform, {
    downAfterMs: LONG_MS,
    serverDirectives: ['replica-refuse-empty-master yes'],
  });
  topology = group;
  const former = await group.master();
  await former.call('SET', 'key', 'value');
  expect(await former.call('WAIT', '2', '5000')).toBe(2);
  await former.restart();
  await waitUntil(platform, LIMIT_MS, async () =>
    (await group.master()) === former ? 'not replaced' : null,
  );
  expect(await (await group.master()).call('GET', 'key')).toBe('value');
  await waitUntil(platform, LIMIT_MS, async () =>
    (await former.call('GET', 'key')) === 'value' ? null : 'the former master has not got the data back',
  );
});

test('a master of a cluster without persistence that restarts is replaced, and no data are lost', async () => {
  const cluster = await startClusterTopology(platform, {
    masters: [ours, ours, ours],
    replicas: [ours, ours, ours],
    nodeTimeoutMs: LONG_MS,
    serverDirectives: ['replica-refuse-empty-master yes'],
  });
  topology = cluster;
  const [former, , , replica] = cluster.nodes;
  // The key is in a slot of the first master.
  await former.call('SET', '{b}key', 'value');
  expect(await former.call('WAIT', '1', '5000')).toBe(1);
  await former.restart();
  await waitUntil(platform, LIMIT_MS, async () =>
    (await replica.info('role', 'replication')) === 'master' ? null : 'not replaced',
  );
  expect(await replica.call('GET', '{b}key')).toBe('value');
});

test('sentinels promote in the preferred zone, and forget a replica that is gone', async () => {
  const group = await startSentinelTopology(platform, {
    downAfterMs: 1000,
    serverDirectives: (index) => [`availability-zone ${index === 2 ? 'east' : 'west'}`],
    sentinelDirectives: [
      'sentinel preferred-zone mymaster east',
      'sentinel forget-after-milliseconds mymaster 2000',
    ],
  });
  topology = group;
  const [first, second, third] = group.servers;
  const [sentinel] = group.sentinels;
  await first.kill();
  await waitUntil(platform, LIMIT_MS, async () => ((await group.master()) === third ? null : 'not promoted'));
  const addressesOf = async (): Promise<string> =>
    JSON.stringify(await sentinel.call('SENTINEL', 'REPLICAS', 'mymaster'));
  // A sentinel forgets only a replica that it has seen following the present master.
  await waitUntil(platform, LIMIT_MS, async () => {
    const replicas = (await sentinel.call('SENTINEL', 'REPLICAS', 'mymaster')) as Reply[][];
    const fields = replicas.map((reply) => fieldsOf(reply));
    const found = fields.find((each) => each?.get('port') === String(second.address.port));
    return found?.get('master-port') === String(third.address.port) ? null : 'follows another master';
  });
  await second.kill();
  await waitUntil(platform, LIMIT_MS, async () =>
    (await addressesOf()).includes(`:${second.address.port}"`) ? 'still known' : null,
  );
  expect(await addressesOf()).toContain(`:${first.address.port}"`);
});

test('a master of a cluster that cannot save its data is replaced', async () => {
  const cluster = await startClusterTopology(platform, {
    serverDirectives: ['cluster-replace-unwritable-master yes', 'enable-protected-configs yes', 'save 1 1'],
  });
  topology = cluster;
  const [former, , , replica] = cluster.nodes;
  const directory = mkdtempSync(join(tmpdir(), 'vedette-guards-'));
  expect(await former.call('CONFIG', 'SET', 'dir', directory)).toBe('OK');
  rmSync(directory, { recursive: true });
  await former.call('SET', '{b}key', 'value');
  await waitUntil(platform, LIMIT_MS, async () =>
    (await replica.info('role', 'replication')) === 'master' ? null : 'not replaced',
  );
  expect(await replica.call('GET', '{b}key')).toBe('value');
  expect(await replica.call('SET', '{b}key', 'new')).toBe('OK');
});

test.each([
  { directives: [], gets: 'the writes that it has missed', fullSyncs: '0' },
  { directives: ['aof-resume-replication no'], gets: 'all data', fullSyncs: '1' },
])(
  'a replica in a cluster that restarts from its log with $directives gets $gets',
  async ({ directives, fullSyncs }) => {
    const cluster = await startClusterTopology(platform, {
      replicas: [ours],
      nodeTimeoutMs: LONG_MS,
      serverDirectives: ['appendonly yes', ...directives],
    });
    topology = cluster;
    const [master, , , replica] = cluster.nodes;
    await master.call('SET', '{b}before', 'value');
    await waitUntil(platform, LIMIT_MS, async () =>
      String(await master.call('WAITAOF', '1', '1', '100')) === '1,1'
        ? null
        : 'the write is not in both logs',
    );
    await replica.kill();
    await master.call('CONFIG', 'RESETSTAT');
    await master.call('SET', '{b}missed', 'value');
    await replica.start(LIMIT_MS);
    await waitUntil(platform, LIMIT_MS, async () =>
      (await replica.call('DBSIZE')) === 2 ? null : 'a key is missing',
    );
    expect(await master.info('sync_full', 'stats')).toBe(fullSyncs);
  },
);
