/** The procedures of docs/service.md, step by step under writes. Every process restarts, and no acknowledged write is lost. */
import { Cluster, Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startClusterTopology } from '../../src/apps/topologies/cluster/cluster-topology.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { codeBlocks } from '../support/documentation.js';
import { STEP_LIMIT_MS, StepRunner, successorOf, terminate } from '../support/documented-steps.js';
import { SteadyWriter } from '../support/steady-writer.js';

const BLOCKS = codeBlocks('docs/service.md#upgrade-a-running-group');
/** Long enough that a restart on a busy machine causes no failover. */
const TIMEOUT_MS = 20_000;
const platform = createNodePlatform();
const steps = new StepRunner(BLOCKS);

afterAll(() => steps.close());

/** Does what `systemctl restart` does. */
async function restart(member: Member): Promise<void> {
  await terminate(member);
  await member.start(STEP_LIMIT_MS);
}

function writeWith(client: Redis | Cluster): SteadyWriter {
  const writer = new SteadyWriter(client);
  onTestFinished(() => writer.close());
  return writer;
}

test('the page has no other blocks than those that run here', () => {
  expect(BLOCKS.map(({ name }) => name)).toEqual([
    ...[
      'restart',
      'functions',
      'sentinel restarted',
      'replica restarted',
      'sentinel hand-over',
      'handed over',
    ],
    ...['node restarted', 'cluster hand-over', 'member restarted'],
  ]);
});

test.each([false, true])('with Sentinel (durable: %s)', async (isDurable) => {
  const topology = await startSentinelTopology(platform, {
    isDurable,
    downAfterMs: TIMEOUT_MS,
    startTimeoutMs: STEP_LIMIT_MS,
  });
  onTestFinished(() => topology.close());
  const { sentinels, servers, firstMaster } = topology;
  const reconnectOnError = ({ message }: Error): boolean => message.startsWith('READONLY');
  const writer = writeWith(
    new Redis({ sentinels: [...topology.sentinelAddresses], name: 'mymaster', reconnectOnError }),
  );
  const upgrade = async (server: Member, master: Member): Promise<void> => {
    await restart(server);
    await steps.run('replica restarted', { SERVER: server });
    if (isDurable) await steps.run('member restarted', { SERVER: server, MASTER: master });
    await writer.progress();
  };
  await writer.progress();

  for (const sentinel of sentinels) {
    await restart(sentinel);
    await steps.run('sentinel restarted', { SENTINEL: sentinel });
  }
  for (const replica of servers.slice(1)) await upgrade(replica, firstMaster);
  await steps.run('sentinel hand-over', { SENTINEL: sentinels[0]!, MASTER: firstMaster });
  const master = await successorOf(firstMaster, servers, sentinels[0]!);
  for (const sentinel of sentinels)
    await steps.run('handed over', { SENTINEL: sentinel, SERVER: master, REPLICAS: 2 });
  await upgrade(firstMaster, master);

  expect(await writer.lostWrites()).toEqual([]);
  await topology.waitReady();
  expect(await topology.master()).toBe(master);
});

test('a cluster', async () => {
  const cluster = await startClusterTopology(platform, {
    nodeTimeoutMs: TIMEOUT_MS,
    startTimeoutMs: STEP_LIMIT_MS,
  });
  onTestFinished(() => cluster.close());
  const writer = writeWith(new Cluster(cluster.nodes.map(({ address }) => address)));
  const upgrade = async (node: Member): Promise<void> => {
    await restart(node);
    await steps.run('node restarted', { SERVER: node });
    await writer.progress();
  };
  await writer.progress();

  for (const master of cluster.firstMasters) {
    const replicas = await cluster.replicasOf(master);
    for (const replica of replicas) await upgrade(replica);
    await steps.run('cluster hand-over', { SERVER: replicas[0]!, MASTER: master });
    await upgrade(master);
  }

  expect(await writer.lostWrites()).toEqual([]);
  await cluster.waitReady();
});
