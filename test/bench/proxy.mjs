/**
 * Measures the proxy's CPU time, memory and pauses in planned failovers.
 *
 *   npm run bench -- proxy cpu [--rounds 5] [--requests 100000] [--clients 50] [--engines vedette,stock]
 *   npm run bench -- proxy planned [--failovers 200] [--seconds 60] [--engines vedette,stock,mixed] [--ways plain,coordinated,failover,sigterm] [--durable]
 *   npm run bench -- proxy cluster [--parts pauses,cpu,memory] [--trials 3] [--writers 16] [--rounds 5] [--requests 100000] [--shards 3,30]
 *
 * `cpu` prints the proxy's CPU time per request and that of HAProxy in TCP mode, in alternating rounds. It needs Linux, haproxy and
 * redis-benchmark. `planned` counts the errors that clients without retries get in planned failovers, and their pauses. `mixed` has Redis servers under
 * Vedette's sentinels. Each way ends after `--failovers` or `--seconds`, whichever comes first. A plain failover takes about nine
 * seconds, because sentinels wait for eight before they make the old master a replica.
 *
 * `cluster` measures the proxy in front of a cluster. `pauses` has a durable cluster and clients without retries, while a
 * master is killed or switches over, and while a fourth shard gets slots, loses them and falls silent. `cpu` compares the proxy with that
 * of a group. `memory` has 1000 clients that each use one shard.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { keySlot } from '../../dist/base/resp/key-slot.js';
import { startClusterTopology } from '../../dist/apps/topologies/cluster/cluster-topology.js';
import { executablePath } from '../../dist/apps/topologies/programs.js';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import * as harness from './support/harness.mjs';
import { startClusterProxy, startHaproxy, startProxy } from './support/proxies.mjs';

const { alternate, median, platform, printTable, readOptions, redisBenchmark, until, using, withPool } =
  harness;
/** The time after a failover whose pauses still count for it. */
const SETTLING_MS = 300;
const NODE_TIMEOUT_MS = 3000;
/** Masters vote for a shard once in twice the timeout. */
const REST_MS = 2 * NODE_TIMEOUT_MS + 500;
const MANY_CLIENTS = 1000;
const options = readOptions({
  rounds: 5,
  requests: 100_000,
  clients: 50,
  failovers: 200,
  seconds: 60,
  engines: ['vedette', 'stock', 'mixed'],
  ways: ['plain', 'coordinated', 'failover', 'sigterm'],
  durable: false,
  parts: ['pauses', 'cpu', 'memory'],
  trials: 3,
  writers: 16,
  shards: [3, 30],
});

function startGroup(engine, replicas, sentinels) {
  return startSentinelTopology(platform, {
    servers: Array(replicas + 1).fill(engine === 'vedette' ? 'vedette' : 'stock'),
    sentinels: Array(sentinels).fill(engine === 'stock' ? 'stock' : 'vedette'),
    downAfterMs: 5000,
    isDurable: options.durable,
    serverDirectives: engine === 'vedette' ? ['shutdown-on-sigterm failover'] : [],
  });
}

async function compareCpu(pool, group, engine) {
  const sides = [await startProxy(pool, group), await startHaproxy(pool, group)];
  const rows = [];
  for (const depth of [1, 16]) {
    const requests = options.requests * (depth === 1 ? 0.5 : 2);
    const load = { tests: ['set', 'get'], requests, depth, clients: options.clients };
    const rounds = await alternate(options.rounds, sides, (side) => redisBenchmark([side], load));
    const [proxy, HAProxy] = [0, 1].map((side) => median(rounds, (round) => round[side].cpuUs));
    rows.push({
      depth,
      proxy,
      HAProxy,
      ratio: median(rounds, ([ours, theirs]) => theirs.cpuUs / ours.cpuUs),
    });
  }
  printTable(`${engine}: CPU time of a request, in µs`, rows);
}

/** Clients that never retry: pipelines of writes, transactions and scripts, and a blocked pop. */
async function startLoad(address, writerCount = 3, thinkMs = 2) {
  const open = () => new Redis({ ...address, retryStrategy: null, maxRetriesPerRequest: 0 });
  const load = { isRunning: true, errors: [], pipelines: 0, twice: 0, lost: 0, longestMs: 0 };
  const [waiter, ...writers] = Array.from({ length: 1 + writerCount }, open);
  const sha = await waiter.script('LOAD', "return redis.call('INCR', KEYS[1])");
  const write = async (redis, key) => {
    let expected = 0;
    while (load.isRunning) {
      const startMs = performance.now();
      const replies = await redis
        .pipeline()
        .incr(key)
        .get(key)
        .evalsha(sha, 1, key)
        .multi()
        .incr(key)
        .exec()
        .exec();
      load.longestMs = Math.max(load.longestMs, performance.now() - startMs);
      load.pipelines++;
      const errors = replies.flatMap(([error]) => (error === null ? [] : error.message));
      load.errors.push(...errors);
      const value = replies.at(-1)[1]?.[0];
      if (errors.length === 0 && value > expected + 3) load.twice += value - expected - 3;
      if (errors.length === 0 && value < expected + 3) load.lost += expected + 3 - value;
      expected = errors.length === 0 ? value : Number(await redis.get(key));
      await sleep(thinkMs);
    }
  };
  const wait = async () => {
    while (load.isRunning)
      await waiter.blpop('nothing', 1).catch((error) => load.errors.push(`BLPOP: ${error.message}`));
  };
  const ended = Promise.all([wait(), ...writers.map((redis, index) => write(redis, `counter:${index}`))]);
  load.stop = async () => {
    load.isRunning = false;
    await ended;
    for (const redis of [waiter, ...writers]) redis.disconnect();
  };
  return load;
}

/** Resolves with the master when all other servers follow it. */
async function settledMaster(group, former) {
  let master;
  await until(async () => {
    const roles = await Promise.all(group.servers.map((server) => server.call('ROLE').catch(() => [])));
    master = group.servers[roles.findIndex(([role]) => role === 'master')];
    const following = roles.filter((role) => role[3] === 'connected');
    return master !== undefined && master !== former && following.length === roles.length - 1;
  });
  return master;
}

async function failOver(group, master, way) {
  if (way === 'sigterm') {
    process.kill(master.pid, 'SIGTERM');
    await until(async () => master.pid === null);
    await sleep(SETTLING_MS);
    await master.restart();
    return settledMaster(group, master);
  }
  const command = way === 'failover' ? ['FAILOVER'] : ['SENTINEL', 'FAILOVER', 'mymaster'];
  if (way === 'coordinated') command.push('COORDINATED');
  // A sentinel refuses until it has seen the last failover end.
  const target = way === 'failover' ? master : group.sentinels[0];
  await until(() => target.call(...command));
  return settledMaster(group, master);
}

async function measurePlanned(pool, group, engine, way) {
  const load = await startLoad((await startProxy(pool, group)).address);
  let master = await settledMaster(group, null);
  const endMs = performance.now() + 1000 * options.seconds;
  const pausesMs = [];
  while (pausesMs.length < options.failovers && performance.now() < endMs) {
    await group.waitReady();
    load.longestMs = 0;
    master = await failOver(group, master, way);
    await sleep(SETTLING_MS);
    pausesMs.push(Math.round(load.longestMs));
  }
  await load.stop();
  const { errors, pipelines, twice, lost } = load;
  console.log(
    `${engine}, ${way}: ${pausesMs.length} failovers, ${pipelines} pipelines, ${errors.length} errors, ` +
      `${twice} twice, ${lost} lost, median pause ${median(pausesMs)} ms, longest ${Math.max(...pausesMs)} ms`,
  );
  for (const error of new Set(errors)) console.log(`  ${error}`);
}

/** Nodes without the members of `vedette serve`, because twelve members would fill two cores by themselves. */
async function measureClusterPauses(pool, cluster) {
  const [first, , , fourth] = cluster.firstMasters;
  const fourthShard = [fourth, ...(await cluster.replicasOf(fourth))];
  const fourthId = await fourth.call('CLUSTER', 'MYID');
  await Promise.all(
    cluster.nodes.map((node) => node.call('CONFIG', 'SET', 'cluster-allow-replica-migration', 'no')),
  );
  const rebalance = (weight) =>
    harness.run(
      process.execPath,
      executablePath('vedette-cli'),
      ...['--cluster', 'rebalance', `127.0.0.1:${first.address.port}`, '--cluster-yes'],
      ...['--cluster-use-empty-masters', '--cluster-weight', `${fourthId}=${weight}`],
    );
  await rebalance(0);
  const load = await startLoad((await startClusterProxy(pool, cluster)).address, options.writers, 20);
  const rows = [];
  /** @param action resolves when the event is over */
  const measure = async (event, target, trials, action) => {
    const before = { errors: load.errors.length, lost: load.lost, twice: load.twice };
    const pausesMs = [];
    while (pausesMs.length < trials) {
      await cluster.waitReady();
      await sleep(REST_MS);
      load.longestMs = 0;
      await action();
      const { pipelines } = load;
      await sleep(SETTLING_MS);
      await until(async () => load.pipelines > pipelines);
      pausesMs.push(Math.round(load.longestMs));
    }
    rows.push({
      event,
      'target ms': target,
      'median ms': median(pausesMs),
      'longest ms': Math.max(...pausesMs),
      errors: load.errors.length - before.errors,
      lost: load.lost - before.lost,
      twice: load.twice - before.twice,
    });
  };
  const owner = () => cluster.ownerOf(keySlot('counter:0'));
  await measure('none', '', 1, () => sleep(2000));
  await measure('a master is killed', 250, options.trials, async () => {
    const master = await owner();
    await master.kill();
    await sleep(1000);
    await until(owner);
    await master.restart();
  });
  await measure('a master hands over', 150, options.trials, async () => {
    const [replica] = await cluster.replicasOf(await owner());
    await replica.call('CLUSTER', 'FAILOVER');
    await until(async () => (await replica.call('ROLE'))[0] === 'master');
  });
  await measure('a fourth shard gets slots', 500, 1, () => rebalance(1));
  await measure('it loses them and falls silent', 500, 1, async () => {
    await rebalance(0);
    for (const node of fourthShard) node.pause();
    await sleep(3 * NODE_TIMEOUT_MS);
    for (const node of fourthShard) node.resume();
  });
  await load.stop();
  printTable(`A durable cluster: pauses in ${load.pipelines} pipelines`, rows);
  for (const error of new Set(load.errors)) console.log(`  ${error}`);
}

function startShards(count) {
  return startClusterTopology(platform, {
    masters: Array(count).fill('vedette'),
    replicas: [],
    nodeTimeoutMs: 60_000,
  });
}

async function compareClusterCpu(pool, group, cluster) {
  const sides = [await startProxy(pool, group), await startClusterProxy(pool, cluster)];
  const rows = [];
  for (const depth of [1, 16]) {
    const requests = options.requests * (depth === 1 ? 0.5 : 2);
    const load = { tests: ['set', 'get'], requests, depth, clients: options.clients, keys: 10_000 };
    const rounds = await alternate(options.rounds, sides, (side) => redisBenchmark([side], load));
    rows.push({
      depth,
      group: median(rounds, ([ofGroup]) => ofGroup.cpuUs),
      cluster: median(rounds, ([, ofCluster]) => ofCluster.cpuUs),
      ratio: median(rounds, ([ofGroup, ofCluster]) => ofCluster.cpuUs / ofGroup.cpuUs),
      target: 1.3,
    });
  }
  printTable(`The proxy's CPU time for a command with one key, in µs; shards: ${cluster.nodes.length}`, rows);
}

async function measureClusterMemory(pool, cluster) {
  const proxy = await startClusterProxy(pool, cluster);
  const idleBytes = harness.bytesOf(proxy);
  const clients = [];
  try {
    while (clients.length < MANY_CLIENTS) {
      clients.push(new Redis({ ...proxy.address, retryStrategy: null }));
      await clients.at(-1).incr(`counter:${clients.length}`);
    }
    // The proxy closes unused connections once a second.
    await sleep(1500);
    const counts = await Promise.all(cluster.nodes.map((node) => node.info('connected_clients', 'clients')));
    const isSocket = (name) => readlinkSync(`/proc/${proxy.pid}/fd/${name}`).startsWith('socket:');
    return {
      shards: cluster.nodes.length,
      'idle MB': idleBytes / 1e6,
      'with clients MB': harness.bytesOf(proxy) / 1e6,
      'sockets to nodes': readdirSync(`/proc/${proxy.pid}/fd`).filter(isSocket).length - MANY_CLIENTS - 1,
      'clients at nodes': harness.sum(counts.map(Number)),
    };
  } finally {
    for (const client of clients) client.disconnect();
  }
}

async function measureCluster({ parts, shards }) {
  const inCluster = (count, measure) =>
    using(startShards(count), (cluster) => withPool((pool) => measure(pool, cluster)));
  if (parts.includes('pauses')) {
    const starting = startClusterTopology(platform, {
      masters: Array(4).fill('vedette'),
      replicas: Array(8).fill('vedette'),
      nodeTimeoutMs: NODE_TIMEOUT_MS,
      isDurable: true,
      isFast: true,
    });
    await using(starting, (cluster) => withPool((pool) => measureClusterPauses(pool, cluster)));
  }
  // One shard shows the cost of the router alone.
  for (const count of parts.includes('cpu') ? [3, 1] : [])
    await using(startGroup('vedette', 0, 1), (group) =>
      inCluster(count, (pool, cluster) => compareClusterCpu(pool, group, cluster)),
    );
  if (!parts.includes('memory')) return;
  const rows = [];
  for (const count of shards) rows.push(await inCluster(count, measureClusterMemory));
  printTable(`The proxy with ${MANY_CLIENTS} clients that each use one shard`, rows);
}

const isForCluster = options.positionals[0] === 'cluster';
if (isForCluster) await measureCluster(options);
for (const engine of isForCluster ? [] : options.engines) {
  const inGroup = (replicas, sentinels, measure, way) =>
    using(startGroup(engine, replicas, sentinels), (group) =>
      withPool((pool) => measure(pool, group, engine, way)),
    );
  if (options.positionals[0] === 'planned') {
    // Stock sentinels do not know COORDINATED, and stock servers do not hand over.
    const unknown = { stock: ['coordinated', 'sigterm'], mixed: ['sigterm'] }[engine] ?? [];
    const ways = options.ways.filter((way) => !unknown.includes(way));
    for (const way of ways) await inGroup(options.durable ? 2 : 1, 3, measurePlanned, way);
  } else if (engine !== 'mixed') await inGroup(0, 1, compareCpu);
}
