/**
 * Compares the failovers of Vedette, Redis and Valkey, with the same client and the same fault. Each trial starts new
 * processes, lets ioredis push numbers to lists at full speed, kills the master, and reads the lists from its successor.
 *
 *   npm run bench -- headline [--kills 20] [--rows serve,sentinel,cluster] [--port 12500] [--write]
 *
 * `--write` puts the table into docs/performance.md, with the measured rows alone, and needs 20 kills.
 * The stock programs are those of `npm run fetch-oracles`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { startClusterTopology } from '../../dist/apps/topologies/cluster/cluster-topology.js';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { productOf } from '../../dist/apps/topologies/stock-programs.js';
import { oracleProgramPath } from '../../scripts/oracles.mjs';
import { ServedMembers } from '../support/served-members.mjs';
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
const PAGE = 'docs/performance.md';

const LEAST_KILLS = 20;
const THREE = [1, 2, 3];

const options = readOptions({
  kills: LEAST_KILLS,
  rows: ['serve', 'sentinel', 'cluster'],
  port: 12_500,
  write: false,
});
if (options.kills < (options.write ? LEAST_KILLS : 1))
  throw new Error(`--kills must be at least 1, and ${LEAST_KILLS} with --write`);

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

/** Three members with their defaults. The clients use a member that stays, and the master's whole member is killed. */
async function startMembers() {
  const members = new ServedMembers(options.port);
  const addressOf = (number) => ({ host: members.hostOf(number), port: members.port, password: 'secret' });
  try {
    for (const number of THREE) members.start(number, THREE);
    await members.untilReady(...THREE);
    const redis = new Redis(addressOf(1));
    const pid = Number(
      /process_id:(\d+)/.exec(await redis.info('server').finally(() => redis.disconnect()))[1],
    );
    const master = THREE.find((number) => members.pidsOf(number).includes(pid));
    const running = new Map(THREE.map((number) => [number, members.pidsOf(number)]));
    const kill = (number) => {
      for (const each of running.get(number)?.toReversed() ?? []) process.kill(each, 'SIGKILL');
      running.delete(number);
    };
    return {
      address: addressOf((master % THREE.length) + 1),
      kill: () => kill(master),
      // An orderly stop would wait for switchovers that nobody needs.
      close() {
        THREE.forEach(kill);
        return members.close();
      },
    };
  } catch (error) {
    await members.close();
    throw error;
  }
}

const KINDS = {
  Serve: {
    start: startMembers,
    masterOf: (group) => group,
    connect: ({ address }) => new Redis({ ...retrying, ...address }),
  },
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
    const pauses = trials.map(({ pauseMs }) => Math.round(pauseMs));
    const range = `${Math.min(...pauses)} to ${Math.max(...pauses)} ms`;
    return `| ${kind} | ${name} | ${Math.round(median(pauses))} ms | ${range} | ${total('lost')} | ${total('twice')} |`;
  });
  return [
    `The master is killed while ioredis writes at full speed. \`vedette serve\` runs as shipped, with its log on disk, and loses a whole member.`,
    `The others have no persistence and a timeout of ${TIMEOUT_MS} ms. The counts are sums.`,
    `Kills for each row: ${rows[0].trials.length}. Load average of the machine before the run: ${load.toFixed(1)}.`,
    '',
    '| | servers | pause, median | range | lost writes | commands run twice |',
    '|---|---|---|---|---|---|',
    ...lines,
  ].join('\n');
}

const usual = [await stockRow('redis8'), await stockRow('valkey9'), { name: 'Vedette', engine: 'vedette' }];
const best = { engine: 'vedette', isBest: true };
const rows = [
  { kind: 'Serve', name: '**`vedette serve`, three members**' },
  ...usual.map((row) => ({ ...row, kind: 'Sentinel' })),
  { ...best, kind: 'Sentinel', name: '**Vedette, durable, `down-when-refused`, proxy**' },
  ...usual.map((row) => ({ ...row, kind: 'Cluster' })),
  { ...best, kind: 'Cluster', name: '**Vedette, durable, `down-when-refused`, no election delay**' },
]
  .filter(({ kind }) => options.rows.includes(kind.toLowerCase()))
  .map((row) => ({ ...row, trials: [] }));
if (rows.length === 0) throw new Error('--rows takes serve, sentinel and cluster');

const [load] = loadavg();
// The rows take turns, so that a change of the machine's load meets all of them.
for (let kill = 0; kill < options.kills; kill++) {
  for (const row of rows) {
    row.trials.push(await trial(row));
    console.error(row.kind, row.name, JSON.stringify(row.trials.at(-1)));
  }
}
const table = tableOf(rows, load);
console.log(table);
if (options.write) {
  const file = new URL(`../../${PAGE}`, import.meta.url);
  const place = /(?<=<!-- figures -->\n\n)[^]*(?=\n\n<!-- \/figures -->)/;
  writeFileSync(file, readFileSync(file, 'utf8').replace(place, table));
}
