/**
 * Measures the proxy.
 *
 *   npm run bench:proxy -- cpu [--rounds 5] [--requests 100000] [--clients 50] [--engines vedette,stock]
 *   npm run bench:proxy -- planned [--failovers 200] [--seconds 60] [--engines vedette,stock,mixed] [--ways plain,coordinated,failover,sigterm] [--durable]
 *
 * `cpu` prints the proxy's CPU time per request beside that of HAProxy in TCP mode, in alternating rounds. It needs Linux, haproxy and
 * redis-benchmark. `planned` counts the errors that clients without retries get in planned failovers, and their pauses. `mixed` has Redis servers under
 * Vedette's sentinels. Each way ends after `--failovers` or `--seconds`, whichever comes first. A plain failover takes about nine
 * seconds, because sentinels wait for eight before they make the old master a replica.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { startSentinelTopology } from '../../dist/topologies/sentinel-topology.js';
import * as harness from './support/harness.mjs';
import { startHaproxy, startProxy } from './support/proxies.mjs';

const { alternate, median, platform, printTable, readOptions, redisBenchmark, until, using, withPool } =
  harness;
/** The time after a failover whose pauses still count for it. */
const SETTLING_MS = 300;
const options = readOptions({
  rounds: 5,
  requests: 100_000,
  clients: 50,
  failovers: 200,
  seconds: 60,
  engines: ['vedette', 'stock', 'mixed'],
  ways: ['plain', 'coordinated', 'failover', 'sigterm'],
  durable: false,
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
async function startLoad(port) {
  const open = () => new Redis(port, { retryStrategy: null, maxRetriesPerRequest: 0 });
  const load = { isRunning: true, errors: [], pipelines: 0, twice: 0, lost: 0, longestMs: 0 };
  const [waiter, ...writers] = Array.from({ length: 4 }, open);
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
      await sleep(2);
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
  const load = await startLoad((await startProxy(pool, group)).address.port);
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

for (const engine of options.engines) {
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
