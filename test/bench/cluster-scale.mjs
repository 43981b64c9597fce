/**
 * Measures large clusters of Vedette and of Redis, half of whose nodes are replicas: the time to form the cluster,
 * the messages and the processor time of idle nodes, and the time from the kill of a master to the promotion of its
 * replica.
 *
 *   npm run bench -- cluster-scale [--nodes 30] [--engines vedette,stock] [--rounds 1] [--idle-seconds 20]
 *                                  [--node-timeout 15000]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { clusterInfo } from '../../dist/apps/topologies/cluster/cluster-readiness.js';
import { startClusterTopology } from '../../dist/apps/topologies/cluster/cluster-topology.js';
import {
  bytesOf,
  cpuNs,
  median,
  platform,
  printTable,
  readOptions,
  sum,
  until,
  using,
} from './support/harness.mjs';

const options = readOptions({
  nodes: 30,
  engines: ['vedette', 'stock'],
  rounds: 1,
  'idle-seconds': 20,
  'node-timeout': 15_000,
});
const nodeTimeoutMs = options['node-timeout'];
/** After this time replicas have synchronized, and gossip about new nodes has ended. */
const REST_MS = 10_000;
/** An idle node writes only to the cluster bus and to its log. */
const COUNTERS = {
  messages: async (node) => Number(await clusterInfo(node, 'cluster_stats_messages_sent')),
  KiB: (node) => bytesOf(node, 'wchar') / 1024,
  'CPU ms': (node) => cpuNs(node) / 1e6,
};

/** The mean and the maximum of the nodes' rates per second. */
async function idleRates(nodes, [name, read]) {
  const [before, beganMs] = [await Promise.all(nodes.map(read)), performance.now()];
  await sleep(options['idle-seconds'] * 1000);
  const after = await Promise.all(nodes.map(read));
  const rates = after.map((value, i) => (1000 * (value - before[i])) / (performance.now() - beganMs));
  return { [name]: sum(rates) / rates.length, [`${name}, most`]: Math.max(...rates) };
}

/** Kills the first master. Resolves to the time until its replica is promoted, minus the node timeout. */
async function failover(cluster) {
  const [master] = cluster.nodes;
  const [replica] = await cluster.replicasOf(master);
  const faultAtMs = performance.now();
  await master.kill();
  await until(async () => (await replica.info('role', 'replication')) === 'master');
  return performance.now() - faultAtMs - nodeTimeoutMs;
}

function trial(engine) {
  const half = Array(Math.floor(options.nodes / 2)).fill(engine);
  const settings = { masters: half, replicas: half, nodeTimeoutMs, startTimeoutMs: 600_000 };
  const beganMs = performance.now();
  return using(startClusterTopology(platform, settings), async (cluster) => {
    const row = { engine, 'formed, s': (performance.now() - beganMs) / 1000 };
    await sleep(REST_MS);
    const rates = await Promise.all(Object.entries(COUNTERS).map((each) => idleRates(cluster.nodes, each)));
    return Object.assign(row, ...rates, { 'promoted, ms': await failover(cluster) });
  });
}

const rows = [];
for (let round = 0; round < options.rounds; round++)
  for (const engine of options.engines) rows.push(await trial(engine));
const [ours, stock] = ['vedette', 'stock'].map((name) => rows.filter(({ engine }) => engine === name));
if (ours.length > 0 && stock.length > 0) {
  const ratio = (name) => [name, median(stock, (row) => row[name]) / median(ours, (row) => row[name])];
  rows.push({ engine: 'stock / ours', ...Object.fromEntries(Object.keys(COUNTERS).map(ratio)) });
}
printTable(
  `${options.nodes} idle nodes, per node and second; the promotion after a kill, minus the timeout`,
  rows,
);
