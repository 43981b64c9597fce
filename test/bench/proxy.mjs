/**
 * Measures the proxy.
 *
 *   npm run bench:proxy -- cpu [--rounds 5] [--requests 100000] [--clients 50] [--engines vedette,stock]
 *   npm run bench:proxy -- planned [--failovers 200] [--seconds 60] [--engines vedette,stock,mixed] [--ways plain,coordinated,failover]
 *
 * `cpu` prints the proxy's CPU time per request beside that of HAProxy in TCP mode, in alternating rounds. It needs Linux, haproxy and
 * redis-benchmark. `planned` counts the errors that clients without retries get in planned failovers. `mixed` has Redis servers under
 * Vedette's sentinels. Each way ends after `--failovers` or `--seconds`, whichever comes first. A plain failover takes about nine
 * seconds, because sentinels wait for eight before they make the old master a replica.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { Redis } from 'ioredis';
import { createNodePlatform } from '../../dist/platform/node/index.js';
import { startSentinelTopology } from '../../dist/topologies/sentinel-topology.js';
import { waitUntil } from '../../dist/topologies/wait.js';
import { freePort } from './support/servers.mjs';
import { median } from './support/statistics.mjs';

const VEDETTE = fileURLToPath(new URL('../../bin/vedette', import.meta.url));
const LIMIT_MS = 60_000;
const platform = createNodePlatform();
const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '5' },
    requests: { type: 'string', default: '100000' },
    clients: { type: 'string', default: '50' },
    failovers: { type: 'string', default: '200' },
    seconds: { type: 'string', default: '60' },
    engines: { type: 'string', default: 'vedette,stock,mixed' },
    ways: { type: 'string', default: 'plain,coordinated,failover' },
  },
});

function startGroup(engine, replicas, sentinels) {
  return startSentinelTopology(platform, {
    servers: Array(replicas + 1).fill(engine === 'vedette' ? 'vedette' : 'stock'),
    sentinels: Array(sentinels).fill(engine === 'stock' ? 'stock' : 'vedette'),
    downAfterMs: 5000,
    serverDirectives: ['repl-diskless-sync-delay 0', 'save ""'],
  });
}

/** Runs a program until `use` has ended. The program must answer PING at the port. */
async function withProgram(program, args, port, use) {
  const child = spawn(program, args, { stdio: 'ignore' });
  await once(child, 'spawn');
  const exit = once(child, 'exit');
  try {
    const ping = () => promisify(execFile)('redis-cli', ['-p', port, 'PING']);
    await waitUntil(platform, LIMIT_MS, () => ping().then(() => null, String));
    return await use({ pid: child.pid, port });
  } finally {
    child.kill('SIGKILL');
    await exit;
  }
}

async function withProxy(group, use) {
  const port = String(await freePort());
  const sentinels = group.sentinels.flatMap(({ address }) => ['--sentinel', `127.0.0.1:${address.port}`]);
  return withProgram(VEDETTE, ['proxy', ...sentinels, '--port', port], port, use);
}

async function withHaproxy(group, use) {
  const port = String(await freePort());
  const directory = mkdtempSync(join(tmpdir(), 'vedette-bench-'));
  const file = join(directory, 'haproxy.cfg');
  const lines = [
    'global',
    'nbthread 1',
    'maxconn 1000',
    'listen redis',
    'mode tcp',
    `bind 127.0.0.1:${port}`,
  ];
  const timeouts = ['connect', 'client', 'server'].map((name) => `timeout ${name} 60s`);
  writeFileSync(
    file,
    [...lines, ...timeouts, `server master 127.0.0.1:${group.servers[0].address.port}`, ''].join('\n'),
  );
  try {
    return await withProgram('haproxy', ['-db', '-f', file], port, use);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function cpuMicroseconds(pid) {
  const ofThread = (id) => Number(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'latin1').split(' ')[0]);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, id) => sum + ofThread(id), 0) / 1000;
}

async function cpuPerRequest({ pid, port }, pipeline) {
  const requests = Number(options.requests) * (pipeline === 1 ? 1 : 4);
  const before = cpuMicroseconds(pid);
  const args = ['-p', port, '-t', 'set,get', '-q', '-c', options.clients, '-n', requests / 2, '-P', pipeline];
  await promisify(execFile)('redis-benchmark', args.map(String));
  return (cpuMicroseconds(pid) - before) / requests;
}

async function compareCpu(engine, ours, theirs) {
  for (const pipeline of [1, 16]) {
    await cpuPerRequest(ours, pipeline);
    const rounds = [];
    for (let round = 0; round < Number(options.rounds); round++) {
      rounds.push([await cpuPerRequest(ours, pipeline), await cpuPerRequest(theirs, pipeline)]);
    }
    const [a, b, ratio] = [([x]) => x, ([, y]) => y, ([x, y]) => x / y].map((of) =>
      median(rounds.map(of)).toFixed(2),
    );
    console.log(`${engine}, ${pipeline} at a time: proxy ${a} µs, HAProxy ${b} µs, ratio ${ratio}`);
  }
}

/** Clients that never retry: pipelines of writes, transactions and scripts, and a blocked pop. */
async function startLoad(port) {
  const open = () => new Redis(Number(port), { retryStrategy: null, maxRetriesPerRequest: 0 });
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
  return async () => {
    load.isRunning = false;
    await ended;
    for (const redis of [waiter, ...writers]) redis.disconnect();
    return load;
  };
}

/** Resolves with the master when all other servers follow it. */
async function settledMaster(group, former) {
  let master;
  await waitUntil(platform, LIMIT_MS, async () => {
    const roles = await Promise.all(group.servers.map((server) => server.call('ROLE').catch(() => [])));
    master = group.servers[roles.findIndex(([role]) => role === 'master')];
    const following = roles.filter((role) => role[3] === 'connected');
    return master !== undefined && master !== former && following.length === roles.length - 1
      ? null
      : `roles: ${roles.join(' / ')}`;
  });
  return master;
}

async function failOver(group, master, way) {
  const command = way === 'failover' ? ['FAILOVER'] : ['SENTINEL', 'FAILOVER', 'mymaster'];
  if (way === 'coordinated') command.push('COORDINATED');
  // A sentinel refuses until it has seen the last failover end.
  const target = way === 'failover' ? master : group.sentinels[0];
  await waitUntil(platform, LIMIT_MS, () => target.call(...command).then(() => null, String));
  return settledMaster(group, master);
}

async function measurePlanned(engine, way) {
  const group = await startGroup(engine, 1, 3);
  try {
    await withProxy(group, async ({ port }) => {
      const stop = await startLoad(port);
      let master = await settledMaster(group, null);
      const endMs = performance.now() + 1000 * Number(options.seconds);
      let count = 0;
      for (; count < Number(options.failovers) && performance.now() < endMs; count++) {
        master = await failOver(group, master, way);
        await sleep(100);
      }
      const { errors, pipelines, twice, lost, longestMs } = await stop();
      console.log(
        `${engine}, ${way}: ${count} failovers, ${pipelines} pipelines, ${errors.length} errors, ` +
          `${twice} twice, ${lost} lost, longest wait ${Math.round(longestMs)} ms`,
      );
      for (const error of new Set(errors)) console.log(`  ${error}`);
    });
  } finally {
    await group.close();
  }
}

for (const engine of options.engines.split(',')) {
  if (positionals[0] === 'planned') {
    // Stock sentinels do not know COORDINATED.
    const ways = options.ways.split(',').filter((way) => engine !== 'stock' || way !== 'coordinated');
    for (const way of ways) await measurePlanned(engine, way);
  } else if (engine !== 'mixed') {
    const group = await startGroup(engine, 0, 1);
    try {
      await withProxy(group, (ours) => withHaproxy(group, (theirs) => compareCpu(engine, ours, theirs)));
    } finally {
      await group.close();
    }
  }
}
