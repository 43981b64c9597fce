/** `down-when-refused` with real processes. The timeout is longer than a test, so every failover here is an early one. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { fieldsOf } from '../../src/client/reply.js';
import { startCluster, startSentinelTopology as startEmbedded } from '../../src/index.js';
import { delay } from '../../src/base/platform/delay.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startClusterTopology } from '../../src/apps/topologies/cluster/cluster-topology.js';
import type { Member } from '../../src/apps/topologies/member.js';
import type { Engine } from '../../src/apps/topologies/programs.js';
import { repeatEngine } from '../../src/apps/topologies/topology.js';
import { replicationProblem } from '../../src/apps/topologies/readiness.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { needsEngines } from '../support/programs.js';

const platform = createNodePlatform();
const TIMEOUT_MS = 600_000;
const LIMIT_MS = 30_000;
/** Many times as long as an early failover takes. */
const FAULT_MS = 700;
const OPTIONS = { timeout: 120_000 };

function untilRole(servers: readonly Member[], role: string): Promise<void> {
  return waitUntil(platform, LIMIT_MS, async () => {
    const roles = await Promise.all(servers.map((server) => server.info('role', 'replication')));
    return roles.includes(role) ? null : `no server is a ${role}`;
  });
}

async function freeze(master: Member): Promise<void> {
  master.pause();
  await delay(platform.timers, FAULT_MS);
  master.resume();
}

/** Changes a setting and closes the connections of the sentinels. Its own connection stays, and ends the fault. */
async function lockOut(master: Member, name: string, value: string): Promise<void> {
  const connection = await master.openConnection(LIMIT_MS);
  const [, before] = (await connection.call('CONFIG', 'GET', name)) as string[];
  await connection.call('CONFIG', 'SET', name, value);
  for (const type of ['normal', 'pubsub']) await connection.call('CLIENT', 'KILL', 'TYPE', type);
  await delay(platform.timers, FAULT_MS);
  await connection.call('CONFIG', 'SET', name, before!);
  connection.close();
}

describe.each<Engine>(['vedette', 'stock'])('sentinels with %s servers', (engine) => {
  test('replace only a dead master, and correct it when it is back', OPTIONS, async () => {
    needsEngines(engine);
    const servers = repeatEngine(engine, 3);
    const topology = await startSentinelTopology(platform, {
      servers,
      isFast: true,
      downAfterMs: TIMEOUT_MS,
    });
    onTestFinished(() => topology.close());
    const [master, ...replicas] = topology.servers as [Member, ...Member[]];
    const suspicions = (): string[] =>
      topology.sentinels.flatMap((each) => each.readLog().match(/\+sdown.*/g) ?? []);

    await freeze(master);
    for (const type of ['replica', 'pubsub', 'normal']) await master.call('CLIENT', 'KILL', 'TYPE', type);
    await waitUntil(platform, LIMIT_MS, () => replicationProblem(master, replicas));
    await topology.waitReady();
    await lockOut(master, 'maxclients', '1');
    await topology.waitReady();
    // Without its listener the master refuses the sentinels as a firewall would, and the replicas keep their links.
    await lockOut(master, 'bind', '');
    await topology.waitReady();
    expect(suspicions()).toEqual([]);

    await master.kill();
    await untilRole(replicas, 'master');
    await master.restart();
    await untilRole([master], 'slave');
  });
});

test('a master whose name does not resolve is not suspected', OPTIONS, async () => {
  // The name has an empty label, so its look-up fails without a question to a name server.
  const sentinelDirectives = [
    'sentinel resolve-hostnames yes',
    'sentinel monitor nameless no..name 6379 1',
    `sentinel down-after-milliseconds nameless ${TIMEOUT_MS}`,
    'sentinel down-when-refused nameless yes',
  ];
  const topology = await startSentinelTopology(platform, {
    servers: ['vedette'],
    sentinels: ['vedette'],
    sentinelDirectives,
  });
  onTestFinished(() => topology.close());
  await delay(platform.timers, FAULT_MS);
  const fields = fieldsOf(await topology.sentinels[0]!.call('SENTINEL', 'MASTER', 'nameless'));
  expect(fields?.get('flags')).toBe('master,disconnected');
});

test('a cluster replaces only a dead master, also by a stock replica', OPTIONS, async () => {
  needsEngines('stock');
  const topology = await startClusterTopology(platform, {
    replicas: ['stock'],
    isFast: true,
    nodeTimeoutMs: TIMEOUT_MS,
  });
  onTestFinished(() => topology.close());
  const master = topology.firstMasters[0]!;
  await freeze(master);
  await master.call('CLIENT', 'KILL', 'TYPE', 'replica');
  await lockOut(master, 'maxclients', '1');
  await topology.waitReady();
  for (const node of topology.firstMasters) expect(node.readLog()).not.toContain('refuses connections');

  await master.kill();
  await untilRole(topology.firstReplicas, 'master');
});

describe('`fast: true` replaces a killed master before the timeout', () => {
  test.each([false, true])('with sentinels; processes: %s', OPTIONS, async (processes) => {
    const topology = await startEmbedded({ fast: true, processes, downAfterMs: TIMEOUT_MS });
    onTestFinished(() => topology.stop());
    const master = await topology.master();
    await master.kill();
    expect(await topology.waitForFailover()).not.toBe(master);
    await master.restart();
    await topology.settled();
  });

  test('in a cluster', OPTIONS, async () => {
    const cluster = await startCluster({ fast: true, nodeTimeoutMs: TIMEOUT_MS });
    onTestFinished(() => cluster.stop());
    const master = await cluster.master();
    await master.kill();
    expect(await cluster.waitForFailover()).not.toBe(master);
  });
});
