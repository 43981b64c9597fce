/**
 * Measures the CPU time and the latency at a load far below saturation: unpipelined requests on 20 connections, half of them writes.
 * Three members of `vedette serve` stand beside three stock servers with logs, three sentinels and HAProxy, and beside a proxy,
 * a master and one replica in bare Node. All their processes count. It needs Linux, python3 and haproxy.
 * With `appendfsync always` three members of etcd take part too, if it is installed.
 *
 *   npm run bench -- everyday [--stock valkey-server] [--etcd etcd] [--rate 2000] [--warm-up 60] [--seconds 5] [--rounds 4] [--keys 500000]
 *                             [--cases everysec,always,rewrite]
 *
 * The sides take turns. Latency counts from the moment at which its request was due. For the last case the groups get `--keys` further
 * keys, and their masters rewrite the log without a break.
 *
 * Below saturation a process sleeps after each event and wakes with cold caches, so a request costs several times as much as at full speed,
 * mostly in the kernel and in Node's sockets. Bare Node shows that lower bound. The tail latency comes from bursts of other work on the shared
 * cores: V8's optimizing compiler, major garbage collections, and the members' reconciliations.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { executablePath } from '../../dist/apps/topologies/programs.js';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { MeasuredGroup } from './against/measured-group.mjs';
import { etcdVersion, startEtcd } from './everyday/etcd.mjs';
import { Connection } from './support/connection.mjs';
import * as harness from './support/harness.mjs';
import { startHaproxy } from './support/proxies.mjs';

const { cpuNs, engineOf, median, percentiles, platform, printTable, run, until, using, withPool } = harness;
const options = harness.readOptions({
  ...{ stock: 'valkey-server', etcd: 'etcd', rate: 2000, 'warm-up': 60 },
  ...{ seconds: 5, rounds: 4, keys: 500_000, cases: ['everysec', 'always', 'rewrite'] },
});
const pathOf = (name) => fileURLToPath(new URL(`everyday/${name}`, import.meta.url));

async function load(side, seconds = options.seconds) {
  const { protocol = 'resp', host = '127.0.0.1', port, password = '', processes } = side;
  const beforeNs = cpuNs(...processes);
  const { stdout } = await run(
    'python3',
    pathOf('load.py'),
    protocol,
    host,
    port,
    password,
    options.rate,
    seconds,
  );
  return { percent: (cpuNs(...processes) - beforeNs) / 1e7 / seconds, waitsMs: JSON.parse(stdout) };
}

/** The CPU time is left out, because that of a stock server's child process is not counted. */
async function loadDuringRewrites(side) {
  const isRewriting = async () =>
    /aof_rewrite_(in_progress|scheduled):1/.test(await side.master.call('INFO', 'persistence'));
  const loading = load(side);
  do {
    if (!(await isRewriting())) await side.master.call('BGREWRITEAOF');
  } while ((await Promise.race([loading, sleep(100)])) === undefined);
  await until(async () => !(await isRewriting()));
  return { waitsMs: (await loading).waitsMs };
}

/** The first side is the stock one. */
async function compare(title, sides, measure = load) {
  const rounds = await harness.alternate(options.rounds, sides, measure);
  return sides.map(({ name }, index) => {
    const waitsMs = rounds.flatMap((round) => round[index].waitsMs);
    const [middle, slow, slower, longest] = percentiles(waitsMs, [0.5, 0.99, 0.999, 1]);
    const cost = rounds[0][0].percent && {
      '% of a core': median(rounds, (round) => round[index].percent),
      ratio: median(rounds, (round) => round[0].percent / round[index].percent),
    };
    return { case: title, servers: name, ...cost, median: middle, '99 %': slow, '99.9 %': slower, longest };
  });
}

async function startBare(pool) {
  const processes = [];
  let ports = [];
  for (const role of ['replica', 'master', 'proxy']) {
    ports = [await pool.freePort(), ...ports];
    const settings = { cwd: pool.directory, stdio: ['ignore', 'pipe', 'inherit'] };
    processes.push(spawn(process.execPath, [pathOf('bare-node.mjs'), role, ...ports], settings));
    await once(processes.at(-1).stdout, 'data');
  }
  return {
    name: 'bare Node',
    port: ports[0],
    processes,
    close: () => processes.forEach((each) => each.kill()),
  };
}

async function measureAll(pool, group, topology, bare) {
  await group.start();
  const { port, processes, login, administrator } = group;
  const ours = {
    name: 'Vedette',
    host: group.host,
    port,
    password: login[0],
    processes,
    master: administrator,
  };
  const haproxy = await startHaproxy(pool, topology);
  const stock = {
    name: 'stock',
    port: haproxy.address.port,
    processes: [haproxy, ...topology.servers, ...topology.sentinels],
    master: await Connection.open(topology.servers[0].address.port),
  };
  const configure = (...words) =>
    Promise.all([administrator, ...topology.servers].map((each) => each.call('CONFIG', 'SET', ...words)));
  await configure('auto-aof-rewrite-percentage', '0', 'appendfsync', 'everysec');
  await Promise.all([ours, bare].map((side) => load(side, options['warm-up'])));
  const rows = options.cases.includes('everysec')
    ? await compare('appendfsync everysec', [stock, ours, bare])
    : [];
  if (options.cases.includes('always')) {
    await configure('appendfsync', 'always');
    const compareWith = (...others) => compare('appendfsync always', [stock, ours, ...others]);
    const hasEtcd = (await etcdVersion(options.etcd)) !== null;
    if (!hasEtcd) console.error(`Skipping etcd, because ${options.etcd} is not installed.`);
    rows.push(...(await (hasEtcd ? using(startEtcd(pool, options.etcd), compareWith) : compareWith())));
    await configure('appendfsync', 'everysec');
  }
  if (options.cases.includes('rewrite')) {
    for (const { master } of [stock, ours])
      await master.sendEach(options.keys, 1000, (n) => [['SET', `kept:${n}`, String(n).padEnd(200, 'v')]]);
    rows.push(...(await compare('rewrite', [stock, ours], loadDuringRewrites)));
  }
  for (const { master } of [stock, ours]) master.close();
  printTable(`${options.rate} requests a second; latencies in ms`, rows);
}

const engines = Array(3).fill(engineOf(options.stock));
const stockGroup = {
  servers: engines,
  sentinels: engines,
  downAfterMs: 30_000,
  serverDirectives: ['appendonly yes'],
};
await withPool((pool) =>
  using(new MeasuredGroup(executablePath('vedette')), (group) =>
    using(startSentinelTopology(platform, stockGroup), (topology) =>
      using(startBare(pool), (bare) => measureAll(pool, group, topology, bare)),
    ),
  ),
);
