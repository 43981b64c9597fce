/**
 * Compares the CPU time of a whole durable group (proxy, master, two replicas, each server with an AOF) with that of a stock master
 * with two replicas and AOFs behind HAProxy in TCP mode, and behind twemproxy. Sentinels do not count. It needs Linux, haproxy,
 * nutcracker (twemproxy) and redis-benchmark.
 *
 *   npm run bench -- group [--stock valkey-server] [--rounds 3] [--percent 100]
 *
 * The three set-ups take turns with each load, from 50 clients on 2000 keys. `--percent` shortens the rounds.
 */
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import * as harness from './support/harness.mjs';
import { startHaproxy, startProxy, startTwemproxy } from './support/proxies.mjs';

const { alternate, engineOf, median, platform, printTable, redisBenchmark, sum, using, withPool } = harness;
const options = harness.readOptions({ stock: 'valkey-server', rounds: 3, percent: 100 });
const SHAPES = [
  { depth: 1, size: 100, requests: 60_000 },
  { depth: 16, size: 100, requests: 400_000 },
  { depth: 1, size: 50_000, requests: 10_000 },
];
const DIRECTIVES = [
  'appendonly yes',
  'auto-aof-rewrite-percentage 0',
  'client-output-buffer-limit replica 0 0 0',
];

function startGroup(engine) {
  return startSentinelTopology(platform, {
    servers: Array(3).fill(engine),
    sentinels: ['vedette'],
    downAfterMs: 30_000,
    isDurable: engine === 'vedette',
    serverDirectives: DIRECTIVES,
  });
}

async function compare(pool, ours, stock) {
  const sides = [
    [await startProxy(pool, ours), ...ours.servers],
    [await startHaproxy(pool, stock), ...stock.servers],
    [await startTwemproxy(pool, stock, await pool.freePort()), ...stock.servers],
  ];
  const rows = [];
  for (const { depth, size, requests } of SHAPES) {
    for (const test of ['set', 'get']) {
      const load = {
        tests: [test],
        requests: (requests * options.percent) / 100,
        depth,
        size,
        clients: 50,
        keys: 2000,
      };
      const rounds = await alternate(options.rounds, sides, (side) => redisBenchmark(side, load));
      rows.push({
        command: test.toUpperCase(),
        pipeline: depth,
        bytes: size,
        Vedette: median(rounds, ([own]) => own.cpuUs),
        HAProxy: median(rounds, ([, other]) => other.cpuUs),
        ratio: median(rounds, ([own, other]) => other.cpuUs / own.cpuUs),
        twemproxy: median(rounds, ([, , other]) => other.cpuUs),
        'its ratio': median(rounds, ([own, , other]) => other.cpuUs / own.cpuUs),
      });
    }
  }
  printTable('CPU time of a request in all processes, in µs', rows);
  console.log(
    `geometric mean ${Math.exp(sum(rows.map(({ ratio }) => Math.log(ratio))) / rows.length).toFixed(2)}`,
  );
}

await withPool((pool) =>
  using(startGroup('vedette'), (ours) =>
    using(startGroup(engineOf(options.stock)), (stock) => compare(pool, ours, stock)),
  ),
);
