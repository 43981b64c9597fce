/**
 * Compares what a request costs in vedette-server and in a stock redis-server. redis-benchmark measures both servers
 * alternately, in several fresh starts, because V8 compiles the code a little differently each time.
 *
 * Two ratios are printed, both above 1 if vedette-server is better: the CPU time of the whole process for a request, and
 * the throughput. On a machine with other work the CPU time is the steadier one.
 *
 *   npm run bench -- requests [--starts 2] [--rounds 2] [--depths 1,16,64] [--tests set,get,incr,lpush,hset,mset]
 *                    [--requests N] [--keyspace 100000] [--size 64] [--clients 50]
 */
import { alternate, median, printTable, readOptions, redisBenchmark, withPool } from './support/harness.mjs';

const options = readOptions({
  starts: 2,
  rounds: 2,
  depths: [1, 16, 64],
  tests: ['set', 'get', 'incr', 'lpush', 'hset', 'mset'],
  requests: 0,
  clients: 50,
  keyspace: 100_000,
  size: 64,
});
/** The rounds by depth and test. */
const results = {};

async function measureStart(pool) {
  const servers = [await pool.start('stock'), await pool.start('vedette')];
  for (const depth of options.depths) {
    for (const test of options.tests) {
      const requests = options.requests || (depth === 1 ? 60_000 : 300_000);
      const load = { ...options, tests: [test], depth, requests, keys: options.keyspace };
      const rounds = await alternate(options.rounds, servers, (server) => redisBenchmark([server], load));
      (results[`${depth} ${test}`] ??= []).push(...rounds);
    }
  }
}

function ratiosOf(rounds) {
  const cpu = median(rounds, ([stock, ours]) => stock.cpuUs / ours.cpuUs);
  const throughput = median(rounds, ([stock, ours]) => ours.perSecond / stock.perSecond);
  return `${cpu.toFixed(2)} (${throughput.toFixed(2)})`;
}

for (let start = 0; start < options.starts; start++) await withPool(measureStart);
printTable(
  'CPU time of a request, redis-server / vedette-server (throughput, vedette-server / redis-server);\n' +
    `median of ${options.starts} starts with ${options.rounds} rounds each, values of ${options.size} bytes`,
  options.depths.map((depth) => ({
    depth,
    ...Object.fromEntries(options.tests.map((test) => [test, ratiosOf(results[`${depth} ${test}`])])),
  })),
);
