/**
 * Compares this build with another one for a single client of a durable group with its proxy: the CPU time of the servers and the
 * proxy for a request, and the median latency. A ratio is the median over the rounds of the other build's figure divided by this one's.
 *
 *   npm run bench -- lone-client --other BIN_DIRECTORY [--sizes 100,50000,1000000] [--tests set,get] [--rounds 7] [--clients 1]
 */
import { dirname } from 'node:path';
import { executablePath } from '../../dist/apps/topologies/programs.js';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import {
  alternate,
  cpuNs,
  median,
  platform,
  printTable,
  readOptions,
  redisBenchmark,
  using,
  withPool,
} from './support/harness.mjs';
import { startProxy } from './support/proxies.mjs';

const OWN = dirname(executablePath('vedette'));
const options = readOptions({
  other: OWN,
  sizes: [100, 50_000, 1_000_000],
  tests: ['set', 'get'],
  rounds: 7,
  clients: 1,
});
const BYTES_IN_ROUND = 100e6;
const MOST_REQUESTS = 4000;

/** Calls `use` with the proxy, the master and the replicas. */
function withGroup(pool, directory, use) {
  const engine = { server: `${directory}/vedette-server`, sentinel: `${directory}/vedette-sentinel` };
  const starting = startSentinelTopology(platform, {
    servers: [engine, engine, engine],
    sentinels: [engine],
    downAfterMs: 30_000,
    serverDirectives: ['min-replicas-to-acknowledge 1', 'save ""'],
  });
  return using(starting, async (group) =>
    use([await startProxy(pool, group, `${directory}/vedette`), ...group.servers]),
  );
}

async function measure(members, test, size) {
  const requests = Math.min(MOST_REQUESTS, Math.ceil(BYTES_IN_ROUND / size));
  const beforeNs = members.map((member) => cpuNs(member));
  const result = await redisBenchmark(members, { tests: [test], requests, clients: options.clients, size });
  return {
    ...result,
    partsUs: members.map((member, at) => (cpuNs(member) - beforeNs[at]) / 1000 / requests),
  };
}

async function compare(sides) {
  const rows = [];
  for (const size of options.sizes) {
    for (const members of sides)
      await redisBenchmark(members, { tests: ['set'], requests: 1, clients: 1, size });
    for (const test of options.tests) {
      const rounds = await alternate(options.rounds, sides, (members) => measure(members, test, size));
      const parts = (side) =>
        sides[side].map((_, at) => Math.round(median(rounds, (round) => round[side].partsUs[at]))).join(' ');
      rows.push({
        load: `${test} ${size}`,
        this: parts(0),
        other: parts(1),
        'CPU ratio': median(rounds, ([own, other]) => other.cpuUs / own.cpuUs),
        'latency ratio': median(rounds, ([own, other]) => other.medianMs / own.medianMs),
      });
    }
  }
  printTable('CPU microseconds a request of proxy, master and replicas', rows);
}

await withPool((pool) =>
  withGroup(pool, OWN, (own) => withGroup(pool, options.other, (other) => compare([own, other]))),
);
