/**
 * Measures the table of the README: the same client and the same fault for Redis, Valkey and Vedette. Each trial starts new
 * processes, lets ioredis push numbers to lists at full speed, kills the master, and reads the lists from its successor.
 *
 *   npm run bench:headline -- [--seconds 270] [--write]
 *
 * All rows get as many trials as fit into the time, and at least one.
 * `--write` puts the table into README.md and docs/performance.md. The stock programs are those of `npm run fetch-oracles`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { startClusterTopology } from '../../dist/topologies/cluster/cluster-topology.js';
import { startSentinelTopology } from '../../dist/topologies/sentinel-topology.js';
import { productOf } from '../../dist/topologies/stock-programs.js';
import { oracleProgramPath } from '../../scripts/oracles.mjs';
import { median, platform, readOptions, sum, until, using } from './support/harness.mjs';

const TIMEOUT_MS = 1000;
const CLIENTS = 4;
const COMMANDS_AT_A_TIME = 8;
/** Far below the defaults of ioredis, so that the pause is that of the servers. */
const RETRY_MS = 10;
/** The kill comes at a random time within this range, so that it meets each phase of the periodic work of stock servers. */
const LOAD_MS = { least: 500, most: 1500 };
/** A hash tag in the slots of the first master. */
const TAG = '{b}';
const PAGES = ['README.md', 'docs/performance.md'];

const options = readOptions({ seconds: 270, write: false });

class Writer {
  acknowledged = [];
  errors = 0;
  longestWaitMs = 0;
  isStopped = false;

  constructor(redis, key) {
    this.redis = redis.on('error', () => {});
    this.key = key;
    this.ended = this.run();
  }

  async run() {
    // The first connection is no part of the pause.
    await this.redis.exists(this.key);
    for (let next = 0; !this.isStopped;) {
      const sentAtMs = performance.now();
      await Promise.all(Array.from({ length: COMMANDS_AT_A_TIME }, () => this.push(String(next++))));
      this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - sentAtMs);
    }
  }

  push(number) {
    return this.redis.rpush(this.key, number).then(
      () => this.acknowledged.push(number),
      () => this.errors++,
    );
  }

  async finish() {
    this.isStopped = true;
    await this.ended;
    const list = await this.redis.lrange(this.key, 0, -1);
    this.redis.disconnect();
    const present = new Set(list);
    const lost = this.acknowledged.filter((number) => !present.has(number)).length;
    return { lost, twice: list.length - present.size, errors: this.errors };
  }
}

const retrying = { retryStrategy: () => RETRY_MS, maxRetriesPerRequest: null };

const KINDS = {
  Sentinel: {
    start: (engine, isBest) =>
      startSentinelTopology(platform, {
        servers: Array(3).fill(engine),
        sentinels: Array(3).fill(engine),
        downAfterMs: TIMEOUT_MS,
        ...(isBest && { isDurable: true, isFast: true, proxyPort: 0 }),
      }),
    masterOf: (topology) => topology.firstMaster,
    connect: ({ proxy, sentinelAddresses, masterName }) =>
      proxy === null
        ? new Redis({
            ...retrying,
            sentinels: [...sentinelAddresses],
            name: masterName,
            sentinelRetryStrategy: () => RETRY_MS,
          })
        : new Redis({ ...retrying, ...proxy.address }),
  },
  Cluster: {
    start: (engine, isBest) =>
      startClusterTopology(platform, {
        masters: Array(3).fill(engine),
        replicas: Array(isBest ? 6 : 3).fill(engine),
        nodeTimeoutMs: TIMEOUT_MS,
        ...(isBest && { isDurable: true, isFast: true }),
      }),
    masterOf: (topology) => topology.firstMasters[0],
    connect: ({ nodes }) =>
      new Cluster(
        nodes.map(({ address }) => address),
        { retryDelayOnFailover: RETRY_MS, retryDelayOnClusterDown: RETRY_MS, maxRedirections: 10_000 },
      ),
  },
};

function trial({ kind, engine, isBest }) {
  const { start, masterOf, connect } = KINDS[kind];
  return using(start(engine, isBest), async (topology) => {
    const writers = Array.from({ length: CLIENTS }, (_, i) => new Writer(connect(topology), TAG + i));
    const untilAllHaveWritten = async () => {
      // Replies that were under way do not count.
      const goals = writers.map(({ acknowledged }) => acknowledged.length + 2 * COMMANDS_AT_A_TIME);
      await until(() => writers.every(({ acknowledged }, i) => acknowledged.length >= goals[i]));
    };
    await untilAllHaveWritten();
    await sleep(LOAD_MS.least + Math.random() * (LOAD_MS.most - LOAD_MS.least));
    for (const writer of writers) writer.longestWaitMs = 0;
    await masterOf(topology).kill();
    await untilAllHaveWritten();
    const pauseMs = Math.max(...writers.map(({ longestWaitMs }) => longestWaitMs));
    const counts = await Promise.all(writers.map((writer) => writer.finish()));
    const total = (name) => sum(counts.map((count) => count[name]));
    return { pauseMs, lost: total('lost'), twice: total('twice'), errors: total('errors') };
  });
}

async function stockRow(oracle) {
  const engine = {
    server: oracleProgramPath(oracle, 'server'),
    sentinel: oracleProgramPath(oracle, 'sentinel'),
  };
  const { name, version } = await productOf(platform, engine);
  return { name: `${name} ${version.split('.', 2).join('.')}`, engine };
}

function tableOf(rows, load) {
  const lines = rows.map(({ kind, name, trials }) => {
    const total = (field) => sum(trials.map((each) => each[field]));
    const pauseMs = Math.round(median(trials, (each) => each.pauseMs));
    return `| ${kind} | ${name} | ${pauseMs} ms | ${total('lost')} | ${total('twice')} |`;
  });
  return [
    `The master is killed while ioredis writes at full speed, with a timeout of ${TIMEOUT_MS} ms. The pause is the median, and the counts`,
    `are sums. Kills for each row: ${rows[0].trials.length}. Load average of the machine before the run: ${load.toFixed(1)}.`,
    '',
    '| | servers | pause | lost writes | commands run twice |',
    '|---|---|---|---|---|',
    ...lines,
  ].join('\n');
}

const usual = [await stockRow('redis8'), await stockRow('valkey9'), { name: 'Vedette', engine: 'vedette' }];
const best = { engine: 'vedette', isBest: true };
const rows = [
  ...usual.map((row) => ({ ...row, kind: 'Sentinel' })),
  { ...best, kind: 'Sentinel', name: '**Vedette, durable, `down-when-refused`, proxy**' },
  ...usual.map((row) => ({ ...row, kind: 'Cluster' })),
  { ...best, kind: 'Cluster', name: '**Vedette, durable, `down-when-refused`, no election delay**' },
].map((row) => ({ ...row, trials: [] }));

const [load] = loadavg();
// The rows take turns, so that a change of the machine's load meets all of them.
for (
  let longestRoundMs = 0;
  longestRoundMs === 0 || performance.now() + longestRoundMs < options.seconds * 1000;
) {
  const begunMs = performance.now();
  for (const row of rows) {
    row.trials.push(await trial(row));
    console.error(row.kind, row.name, JSON.stringify(row.trials.at(-1)));
  }
  longestRoundMs = Math.max(longestRoundMs, performance.now() - begunMs);
}
const table = tableOf(rows, load);
console.log(table);
for (const page of options.write ? PAGES : []) {
  const file = new URL(`../../${page}`, import.meta.url);
  const place = /(?<=<!-- figures -->\n\n)[^]*(?=\n\n<!-- \/figures -->)/;
  writeFileSync(file, readFileSync(file, 'utf8').replace(place, table));
}
