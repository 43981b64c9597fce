/**
 * Compares a durable group (`min-replicas-to-acknowledge 1`) with plain replication: a master with two replicas each, and
 * redis-benchmark on both masters alternately. In the durable group a reply waits until a replica has the write, so the
 * latency grows by a round trip, and the replicas send an acknowledgement after each turn.
 *
 *   npm run bench -- durable [--rounds 3] [--depths 1,16] [--tests set,get] [--clients 50] [--requests N]
 */
import { durableGroupProblem } from '../../dist/apps/topologies/durability.js';
import { replicationProblem } from '../../dist/apps/topologies/readiness.js';
import * as harness from './support/harness.mjs';

const { alternate, median, printTable, readOptions, redisBenchmark, until, withPool } = harness;
const options = readOptions({ rounds: 3, depths: [1, 16], tests: ['set', 'get'], clients: 50, requests: 0 });

/** Starts a master with two replicas, and resolves when the master may acknowledge with both. */
async function startGroup(pool, acknowledgements) {
  const start = (...more) =>
    pool.start('vedette', [`min-replicas-to-acknowledge ${acknowledgements}`, ...more]);
  const master = await start();
  const following = `replicaof 127.0.0.1 ${master.address.port}`;
  const replicas = [await start(following), await start(following)];
  await until(async () => (await replicationProblem(master, replicas)) === null);
  await until(async () => (await durableGroupProblem([master, ...replicas])) === null);
  return [master, ...replicas];
}

async function compare(groups, test, depth) {
  const requests = options.requests || (depth === 1 ? 60_000 : depth * 25_000);
  const load = { tests: [test], depth, requests, clients: options.clients, size: 16 };
  const rounds = await alternate(options.rounds, groups, (group) => redisBenchmark(group, load));
  const both = (field, digits) =>
    [0, 1].map((side) => median(rounds, (round) => round[side][field]).toFixed(digits)).join(' -> ');
  return {
    test,
    depth,
    throughput: median(rounds, ([plain, durable]) => durable.perSecond / plain.perSecond),
    'requests/s': both('perSecond', 0),
    'median ms': both('medianMs', 2),
    '99% ms': both('slowMs', 2),
    'CPU us/request': both('cpuUs', 1),
  };
}

await withPool(async (pool) => {
  const groups = [await startGroup(pool, 0), await startGroup(pool, 1)];
  const rows = [];
  for (const depth of options.depths)
    for (const test of options.tests) rows.push(await compare(groups, test, depth));
  printTable(
    `Median of ${options.rounds} alternating rounds, plain -> durable; CPU time of all servers`,
    rows,
  );
});
