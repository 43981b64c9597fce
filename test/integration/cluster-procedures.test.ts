/** Follows the procedures for clusters that have no block of commands, with real processes, while a client writes. */
import { Cluster } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../src/apps/topologies/member.js';
import { runVedetteCli } from '../support/cluster-cli.js';
import { freePort } from '../support/ports.js';
import { quotesOf, send, waitFor } from '../support/procedures.js';
import { RealServers } from '../support/real-servers.js';
import { SteadyWriter } from '../support/steady-writer.js';

const LIMIT_MS = 180_000;
const quote = quotesOf('docs/cluster.md');
const quoteOfDurability = quotesOf('docs/sentinel.md#durable-mode');

/** Starts a node on each of these hosts. */
async function startNodes(hosts: readonly string[]): Promise<Member[]> {
  const servers = new RealServers();
  onTestFinished(() => servers.close());
  const nodes: Member[] = [];
  for (const host of hosts) {
    const directives = [
      'cluster-enabled yes',
      'cluster-node-timeout 3000',
      'repl-diskless-sync-delay 0',
      `bind ${[...new Set(['127.0.0.1', host])].join(' ')}`,
      `${quote('cluster-announce-ip')} ${host}`,
      `cluster-port ${await freePort()}`,
    ];
    nodes.push(await servers.start('vedette', directives));
  }
  return nodes;
}

async function create(addresses: readonly string[], replicas: number): Promise<void> {
  const words = ['--cluster', 'create', ...addresses, '--cluster-replicas', `${replicas}`, '--cluster-yes'];
  expect((await runVedetteCli(words)).output).toContain('[OK] All 16384 slots covered.');
}

async function shows(node: Member, command: string, text: string): Promise<boolean> {
  return String(await send(node, command)).includes(text);
}

async function writeTo(nodes: readonly Member[]): Promise<SteadyWriter> {
  const writer = new SteadyWriter(new Cluster(nodes.map(({ address }) => address)));
  onTestFinished(() => writer.close());
  await writer.progress();
  return writer;
}

// Only Linux has further loopback addresses without configuration.
test.runIf(process.platform === 'linux')(
  'a cluster on three hosts of two nodes goes on when a host fails',
  { timeout: LIMIT_MS },
  async () => {
    quote('three hosts of two nodes each, one host may fail');
    const hosts = ['127.0.0.2', '127.0.0.2', '127.0.0.3', '127.0.0.3', '127.0.0.4', '127.0.0.4'];
    const nodes = await startNodes(hosts);
    await create(
      nodes.map(({ address }, index) => `${hosts[index]}:${address.port}`),
      1,
    );
    const writer = await writeTo(nodes);
    for (const node of nodes) {
      await waitFor(async () => String(await send(node, 'CLUSTER NODES')).match(/slave/g)?.length === 3);
      if (await shows(node, 'INFO replication', 'role:slave'))
        await waitFor(() => shows(node, 'INFO replication', 'master_link_status:up'));
    }
    await Promise.all(nodes.slice(0, 2).map((node) => node.kill()));
    await writer.progress();
    expect(await shows(nodes[2], 'CLUSTER INFO', 'cluster_state:ok')).toBe(true);
  },
);

test('a replica of a durable shard takes over alone with ACCEPT-LOSS', { timeout: LIMIT_MS }, async () => {
  const nodes = await startNodes(new Array<string>(5).fill('127.0.0.1'));
  const [master, , , lost, survivor] = nodes;
  const addresses = nodes.map(({ address }) => `${address.host}:${address.port}`);
  await create(addresses.slice(0, 3), 0);
  const masterId = String(await send(master, 'CLUSTER MYID'));
  for (const address of addresses.slice(3)) {
    const role = ['--cluster-slave', '--cluster-master-id', masterId];
    const { output } = await runVedetteCli(['--cluster', 'add-node', address, addresses[0], ...role]);
    expect(output).toContain('[OK] New node added correctly.');
  }
  for (const node of [lost, survivor, master])
    await send(node, `CONFIG SET ${quoteOfDurability('min-replicas-to-acknowledge 1')}`);
  await waitFor(() => shows(master, 'INFO replication', 'durable_survives_failure:1'));
  for (const node of nodes.slice(1, 3))
    await waitFor(async () => String(await send(node, 'CLUSTER NODES')).match(/slave/g)?.length === 2);
  const writer = await writeTo(nodes);

  await Promise.all([master.kill(), lost.kill()]);
  const refusal = `${quoteOfDurability('cluster_not_failing_over_reason')}:The durable group does not agree`;
  await waitFor(() => shows(survivor, 'CLUSTER INFO', refusal));
  expect(await send(survivor, quoteOfDurability('CLUSTER FAILOVER FORCE ACCEPT-LOSS'))).toBe('OK');
  await waitFor(() => shows(survivor, 'INFO replication', 'durable_state:leading'));
  await lost.start(LIMIT_MS);
  expect(await send(lost, 'CONFIG SET min-replicas-to-acknowledge 1')).toBe('OK');
  await writer.progress();
});
