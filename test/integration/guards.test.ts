/** The procedures of docs/reference/guards.md with real processes, while a client writes. */
import { appendFileSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startClusterTopology } from '../../src/apps/topologies/cluster/cluster-topology.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { startSentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import {
  LIMIT_MS,
  quotesOf,
  replicasAt,
  send,
  waitFor,
  waitForMaster,
  writeThrough,
} from '../support/procedures.js';
import { needs } from '../support/programs.js';
import { SteadyWriter } from '../support/steady-writer.js';

const platform = createNodePlatform();
const quote = quotesOf('docs/reference/guards.md');
/** Longer than a test, so that a failover does not come from silence. */
const LONG_MS = 300_000;
const TEST = { timeout: 2 * LIMIT_MS };
const GUARD = 'data-loss-guards yes';
/** In a cluster the key is in a slot of the first master. */
const KEY = '{b}key';

async function hasRole(server: Member, role: 'master' | 'slave'): Promise<boolean> {
  return (await server.info('role', 'replication')) === role;
}

async function isLinked(replica: Member): Promise<boolean> {
  return (await replica.info('master_link_status', 'replication')) === 'up';
}

async function writeKey(master: Member, replicas: number): Promise<void> {
  await master.call('SET', KEY, 'value');
  expect(await master.call('WAIT', String(replicas), '9000')).toBe(replicas);
}

/** The server starts again as if its disk had been replaced. */
async function comeBackEmpty(server: Member): Promise<void> {
  await server.kill();
  for (const name of ['appendonlydir', 'dump.rdb']) {
    rmSync(join(server.directory, name), { recursive: true, force: true });
  }
  await server.start(LIMIT_MS);
}

test('with sentinels: an empty master, a preferred zone, and addresses that are gone', TEST, async () => {
  const group = await startSentinelTopology(platform, {
    downAfterMs: LONG_MS,
    serverDirectives: (index) => [
      GUARD,
      index === 0 ? quote('availability-zone east') : 'availability-zone west',
    ],
    sentinelDirectives: [
      quote('sentinel preferred-zone mymaster east'),
      quote('sentinel forget-after-milliseconds mymaster 3600000'),
    ],
  });
  onTestFinished(() => group.close());
  const { sentinels, servers } = group;
  const [east, ...west] = servers;
  const toAll = async (line: string): Promise<void> => {
    for (const sentinel of sentinels) expect(await send(sentinel, line)).toBe('OK');
  };
  await toAll('SENTINEL DEBUG info-period 200 publish-period 200');
  let writer = await writeThrough(sentinels);

  await writeKey(east, 2);
  await comeBackEmpty(east);
  await waitFor(async () => (await isLinked(east)) && (await east.call('GET', KEY)) === 'value');
  await waitForMaster(sentinels, await group.master());
  await writer.progress();
  writer.close();

  await (await group.master()).call('DEL', 'a', 'b', 'c', 'd');
  writer = await writeThrough(sentinels);
  await toAll('SENTINEL SET mymaster preferred-zone east');
  await waitFor(
    async () => (await replicasAt(sentinels[0])).get(east.address.port)?.get('master-link-status') === 'ok',
  );
  expect(await send(sentinels[0], 'SENTINEL FAILOVER mymaster COORDINATED')).toBe('OK');
  await waitForMaster(sentinels, east);
  expect(await writer.lostWrites()).toEqual([]);

  writer = await writeThrough(sentinels);
  await east.call(quote('FLUSHALL'));
  await waitFor(async () => (await west[0].call('GET', KEY)) === null);

  // A sentinel forgets only a replica that it has seen following the present master.
  const { port } = west[1].address;
  await waitFor(
    async () => (await replicasAt(sentinels[0])).get(port)?.get('master-port') === String(east.address.port),
  );
  await west[1].kill();
  const forgetSoon = 'SENTINEL SET mymaster forget-after-milliseconds 200';
  await send(sentinels[0], `${forgetSoon} down-after-milliseconds 1000`);
  await waitFor(async () => !(await replicasAt(sentinels[0])).has(port));
  expect(await send(sentinels[1], quote('SENTINEL RESET mymaster'))).toBe(1);
  await waitFor(
    async () => [...(await replicasAt(sentinels[1])).keys()].join() === String(west[0].address.port),
  );

  await writeKey(east, 1);
  // Nobody can replace the master with this quorum.
  await toAll('SENTINEL SET mymaster quorum 4');
  await comeBackEmpty(east);
  await waitFor(async () =>
    String(await west[0].call('INFO', 'replication')).includes(quote('empty_master:refused')),
  );
  expect(await west[0].call('GET', KEY)).toBe('value');
  await writer.progress();
  await waitFor(async () => (await isLinked(west[0])) && (await west[0].call('GET', KEY)) === null);
  expect(readdirSync(west[0].directory)).toContainEqual(expect.stringMatching(/^lost-data-/));
});

test(
  'in a cluster: a replica that restarts, an empty master, a full disk, and a node that is gone',
  TEST,
  async () => {
    const cluster = await startClusterTopology(platform, {
      replicas: ['vedette'],
      nodeTimeoutMs: LONG_MS,
      serverDirectives: [
        GUARD,
        quote('availability-zone east'),
        quote('cluster-preferred-zone east'),
        quote('cluster-replace-unwritable-master yes'),
        quote('cluster-forget-timeout 3600000'),
        'appendonly yes',
        'enable-protected-configs yes',
      ],
    });
    onTestFinished(() => cluster.close());
    const [first, voter, , second] = cluster.nodes;
    const id = String(await send(second, 'CLUSTER MYID'));
    const writer = new SteadyWriter(new Cluster([voter.address]));
    onTestFinished(() => writer.close());

    for (const [line, fullSyncs] of [
      ['', '0'],
      [quote('aof-resume-replication no'), '1'],
    ]) {
      await writer.progress();
      await waitFor(async () => {
        await first.call('SET', KEY, 'value');
        return String(await first.call('WAITAOF', '0', '1', '1500')).endsWith(',1');
      });
      await second.kill();
      await first.call('CONFIG', 'RESETSTAT');
      appendFileSync(second.configurationFile, `${line}\n`);
      await second.start(LIMIT_MS);
      await waitFor(() => isLinked(second));
      expect(await first.info('sync_full', 'stats')).toBe(fullSyncs);
    }

    await comeBackEmpty(first);
    await waitFor(async () => (await hasRole(second, 'master')) && (await isLinked(first)));
    expect(await second.call('GET', KEY)).toBe('value');
    await writer.progress();

    for (const node of cluster.nodes) await send(node, 'CONFIG SET cluster-node-timeout 1500');
    const directory = mkdtempSync(join(tmpdir(), 'vedette-guards-'));
    // The folder goes before the first save is due, which would otherwise write into it meanwhile.
    expect(await second.call('CONFIG', 'SET', 'appendonly', 'no', 'save', '', 'dir', directory)).toBe('OK');
    rmSync(directory, { recursive: true });
    expect(await second.call('CONFIG', 'SET', 'save', '1 1')).toBe('OK');
    await waitFor(() => hasRole(first, 'master'));
    expect(await writer.lostWrites()).toEqual([]);

    await second.kill();
    await send(voter, 'CONFIG SET cluster-forget-timeout 200');
    await waitFor(async () => !String(await send(voter, 'CLUSTER NODES')).includes(id));
  },
);

test('a replica has stock sentinels replace a stock master that comes back empty', TEST, async () => {
  needs('redis');
  const group = await startSentinelTopology(platform, {
    servers: ['stock', 'vedette'],
    sentinels: ['stock'],
    quorum: 1,
    downAfterMs: LONG_MS,
    serverDirectives: (index) => (index === 0 ? [] : [GUARD]),
  });
  onTestFinished(() => group.close());
  const [master, replica] = group.servers;
  await writeKey(master, 1);
  await waitFor(async () => String(await replica.call('PUBSUB', 'CHANNELS')).includes('hello'));
  await comeBackEmpty(master);
  await waitForMaster(group.sentinels, replica);
  expect(await replica.call('GET', KEY)).toBe('value');
});
