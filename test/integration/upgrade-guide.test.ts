/** The loop of docs/sentinel.md under writes. Every process restarts, and no acknowledged write is lost. */
import { Cluster, Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startClusterTopology } from '../../src/apps/topologies/cluster/cluster-topology.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { STEP_LIMIT_MS, mastersLast, StepRunner, terminate } from '../support/documented-steps.js';
import { SteadyWriter } from '../support/steady-writer.js';

/** Long enough that a restart on a busy machine causes no failover. */
const TIMEOUT_MS = 20_000;
const LONG = { timeout: 300_000 };
const platform = createNodePlatform();
const steps = new StepRunner('docs/sentinel.md#replace-redis-or-valkey');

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

test('the sample function restarts the unit of an address', async () => {
  const calls = 'ssh() { echo "$@"; }; restart $SEED; restart ${PROCESSES##* }';
  expect(await steps.run('processes', {}, calls)).toBe(
    '10.0.0.1 sudo systemctl restart redis-sentinel\n10.0.0.1 sudo systemctl restart redis-server\n',
  );
});

test.each([false, true])('with Sentinel and a password (durable: %s)', LONG, async (isDurable) => {
  const password = 'secret';
  const topology = await startSentinelTopology(platform, {
    isDurable,
    password,
    downAfterMs: TIMEOUT_MS,
    startTimeoutMs: STEP_LIMIT_MS,
  });
  onTestFinished(() => topology.close());
  const { sentinels, servers, firstMaster } = topology;
  const reconnectOnError = ({ message }: Error): boolean => message.startsWith('READONLY');
  const writer = writeWith(
    new Redis({ sentinels: [...topology.sentinelAddresses], name: 'mymaster', password, reconnectOnError }),
  );
  await writer.progress();

  await steps.loop([...sentinels, ...(await mastersLast(servers))], restart, { VEDETTE_PASSWORD: password });

  expect(await writer.lostWrites()).toEqual([]);
  await topology.waitReady();
  expect(await topology.master()).not.toBe(firstMaster);
});

test('a cluster', LONG, async () => {
  const cluster = await startClusterTopology(platform, {
    nodeTimeoutMs: TIMEOUT_MS,
    startTimeoutMs: STEP_LIMIT_MS,
  });
  onTestFinished(() => cluster.close());
  const writer = writeWith(new Cluster(cluster.nodes.map(({ address }) => address)));
  await writer.progress();

  await steps.loop(await mastersLast(cluster.nodes), restart);

  expect(await writer.lostWrites()).toEqual([]);
  await cluster.waitReady();
});
