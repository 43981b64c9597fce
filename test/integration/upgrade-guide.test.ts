/** The procedures of docs/upgrade.md, step by step under writes. Every process restarts, and no acknowledged write is lost. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { formatAddress } from '../../src/client/address.js';
import { createNodePlatform } from '../../src/platform/node/index.js';
import { startClusterTopology } from '../../src/topologies/cluster/cluster-topology.js';
import type { Member } from '../../src/topologies/member.js';
import { startSentinelTopology } from '../../src/topologies/sentinel-topology.js';
import { codeBlocks, GuideProject } from '../support/documentation.js';
import { SteadyWriter } from '../support/steady-writer.js';

const BLOCKS = new Map(codeBlocks('docs/upgrade.md').map(({ name, text }) => [name, text]));
const STEP_LIMIT_MS = 60_000;
/** Long enough that a restart on a busy machine causes no failover. */
const TIMEOUT_MS = 20_000;
const platform = createNodePlatform();
const project = new GuideProject();

afterAll(() => project.remove());

/** Runs a block of the page in a shell that has the page's functions. */
async function step(name: string, values: Readonly<Record<string, Member | number>>): Promise<void> {
  const variables = Object.entries(values).map(([variable, value]) => [
    variable,
    typeof value === 'number' ? String(value) : formatAddress(value.address),
  ]);
  expect(BLOCKS.keys()).toContain(name);
  await promisify(execFile)('sh', ['-ec', `${BLOCKS.get('functions')}${BLOCKS.get(name)}`], {
    env: project.environment(Object.fromEntries(variables) as Record<string, string>),
    timeout: STEP_LIMIT_MS,
  });
}

/** Does what `systemctl restart` does. */
async function restart(member: Member): Promise<void> {
  const ended = new Promise((resolve) => member.once('exit', resolve));
  process.kill(member.pid!, 'SIGTERM');
  expect(await ended).toEqual({ code: 0, signal: null });
  await member.start(STEP_LIMIT_MS);
}

function writeWith(client: Redis | Cluster): SteadyWriter {
  const writer = new SteadyWriter(client);
  onTestFinished(() => writer.close());
  return writer;
}

test('the page has no other blocks than those that run here', () => {
  expect([...BLOCKS.keys()]).toEqual([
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
    await step('replica restarted', { SERVER: server });
    if (isDurable) await step('member restarted', { SERVER: server, MASTER: master });
    await writer.progress();
  };
  await writer.progress();

  for (const sentinel of sentinels) {
    await restart(sentinel);
    await step('sentinel restarted', { SENTINEL: sentinel });
  }
  for (const replica of servers.slice(1)) await upgrade(replica, firstMaster);
  await step('sentinel hand-over', { SENTINEL: sentinels[0]!, MASTER: firstMaster });
  const port = Number(await firstMaster.info('master_port', 'replication'));
  const master = servers.find(({ address }) => address.port === port)!;
  for (const sentinel of sentinels)
    await step('handed over', { SENTINEL: sentinel, SERVER: master, REPLICAS: 2 });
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
    await step('node restarted', { SERVER: node });
    await writer.progress();
  };
  await writer.progress();

  for (const master of cluster.firstMasters) {
    const replicas = await cluster.replicasOf(master);
    for (const replica of replicas) await upgrade(replica);
    await step('cluster hand-over', { SERVER: replicas[0]!, MASTER: master });
    await upgrade(master);
  }

  expect(await writer.lostWrites()).toEqual([]);
  await cluster.waitReady();
});
