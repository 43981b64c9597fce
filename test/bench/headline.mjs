/**
 * Compares the failovers of Vedette, Redis and Valkey, with the same client and the same fault. Each trial is one of
 * `vedette compare`, in which ioredis pushes numbers to lists at full speed, and reads the lists at the end.
 *
 *   npm run bench -- headline [--kills 20] [--rows serve,sentinel,cluster]
 *
 * The stock programs are those of `npm run fetch-oracles`.
 */
import { loadavg } from 'node:os';
import { dirname } from 'node:path';
import { Cluster, Redis } from 'ioredis';
import { PROXY } from '../../dist/apps/vedette/compare/trial/operations.js';
import { oracleProgramPath } from '../../scripts/oracles.ts';
import { measureKills } from './support/failovers.mjs';
import { median, platform, readOptions, sum, until } from './support/harness.mjs';

const CLIENTS = 4;
const COMMANDS_AT_A_TIME = 8;
/** Far below the defaults of ioredis, so that the pause is that of the servers. */
const RETRY_MS = 10;
/** A hash tag in the slots of the first master. */
const TAG = '{b}';

const options = readOptions({ kills: 20, rows: ['serve', 'sentinel', 'cluster'] });
if (options.kills < 1) throw new Error('--kills must be at least 1');

const retrying = { retryStrategy: () => RETRY_MS, maxRetriesPerRequest: null };

/** Under `vedette serve` the clients use a member that stays. */
function connect({ topology, proxy, sentinels, masters }, { variant }) {
  const other = topology.members.find((member) => member !== masters[0]);
  if (proxy !== null)
    return new Redis({ ...retrying, ...(variant === 'served' ? topology.clientAddressOf(other) : proxy) });
  if (sentinels !== null) {
    const { addresses, masterName: name } = sentinels;
    return new Redis({ ...retrying, sentinels: [...addresses], name, sentinelRetryStrategy: () => RETRY_MS });
  }
  return new Cluster(
    topology.members.map(({ address }) => address),
    { retryDelayOnFailover: RETRY_MS, retryDelayOnClusterDown: RETRY_MS, maxRedirections: 10_000 },
  );
}

/** The load of a trial (src/apps/vedette/compare/trial/load.ts). */
class Writers {
  operations = [];
  clientCount = CLIENTS;
  strandedClients = [];
  holdMs = 30_000;
  hasEnded = false;
  #next = 0;

  constructor({ subject, column }) {
    this.clients = Array.from({ length: CLIENTS }, () => connect(subject, column).on('error', () => {}));
  }

  async start() {
    this.writing = this.clients.map(async (redis, client) => {
      while (!this.hasEnded)
        await Promise.all(Array.from({ length: COMMANDS_AT_A_TIME }, () => this.push(redis, client)));
    });
    await until(() => new Set(this.operations.map(({ client }) => client)).size === CLIENTS);
  }

  /** ioredis does not say which server has answered, so the analysis tells by the time, as behind a proxy. */
  async push(redis, client) {
    const [number, dueMs] = [this.#next++, platform.clock.monotonicMs()];
    const outcome = await redis.rpush(TAG + client, number).then(
      () => ({ kind: 'acknowledged', server: PROXY, isStale: false }),
      ({ name }) => ({ kind: 'failed', error: name }),
    );
    this.operations.push({
      kind: 'write',
      number,
      shard: 0,
      client,
      dueMs,
      endMs: platform.clock.monotonicMs(),
      outcome,
    });
  }

  chooseShard = () => 0;

  async finish() {
    this.hasEnded = true;
    const endMs = platform.clock.monotonicMs();
    await Promise.all(this.writing);
    const numbers = (
      await Promise.all(this.clients.map((redis, client) => redis.lrange(TAG + client, 0, -1)))
    ).flat();
    const present = new Set(numbers.map(Number));
    const lost = this.operations.filter(
      ({ number, outcome }) => outcome.kind === 'acknowledged' && !present.has(number),
    );
    return {
      endMs,
      lostWrites: lost.map(({ number }) => number),
      repeats: { count: numbers.length - present.size },
      unchecked: {},
    };
  }

  close() {
    this.hasEnded = true;
    for (const redis of this.clients) redis.disconnect();
  }
}

/** The pause is the highest latency. */
async function trial({ flags, isWanted }) {
  const [{ trials, product, version }] = await measureKills(
    { trials: 1, ...flags },
    isWanted,
    (context) => new Writers(context),
  );
  const [{ latency, writes }] = trials;
  const name = product === undefined ? 'Vedette' : `${product} ${version.split('.', 2).join('.')}`;
  return { name, pauseMs: latency.at(-1).ms, lost: writes.lost, twice: writes.twice };
}

function tableOf(rows, load) {
  const lines = rows.map(({ kind, trials, name = trials[0].name }) => {
    const total = (field) => sum(trials.map((each) => each[field]));
    const pauses = trials.map(({ pauseMs }) => Math.round(pauseMs));
    const range = `${Math.min(...pauses)} to ${Math.max(...pauses)} ms`;
    return `| ${kind} | ${name} | ${Math.round(median(pauses))} ms | ${range} | ${total('lost')} | ${total('twice')} |`;
  });
  return [
    `The master is killed while ioredis writes at full speed. \`vedette serve\` runs as shipped, with its log on disk, and loses a whole member.`,
    `The others have no persistence and a timeout of 1000 ms. The counts are sums.`,
    `Kills for each row: ${rows[0].trials.length}. Load average of the machine before the run: ${load.toFixed(1)}.`,
    '',
    '| mode | servers | pause, median | range | lost writes | commands run twice |',
    '|---|---|---|---|---|---|',
    ...lines,
  ].join('\n');
}

const stock = (oracle) => ({ engine: ['stock'], stockBin: [dirname(oracleProgramPath(oracle, 'server'))] });
const usual = (kind) =>
  [stock('redis8'), stock('valkey9'), { guards: true }].map((flags) => ({
    kind,
    flags: { topology: [kind.toLowerCase()], ...flags },
  }));
const best = (kind, name, flags) => ({
  kind,
  name: `**Vedette, durable, \`down-when-refused\`, ${name}**`,
  flags: { durable: true, ...flags },
  isWanted: ({ durability, variant }) => durability === 'durable' && variant !== undefined,
});
const rows = [
  { kind: 'Serve', name: '**`vedette serve`, three members**', flags: { topology: ['serve'] } },
  ...usual('Sentinel'),
  best('Sentinel', 'proxy', { topology: ['proxy'] }),
  ...usual('Cluster'),
  best('Cluster', 'no proxy', { topology: ['cluster'], fast: true }),
]
  .filter(({ kind }) => options.rows.includes(kind.toLowerCase()))
  .map((row) => ({ ...row, trials: [] }));
if (rows.length === 0) throw new Error('--rows takes serve, sentinel and cluster');

const [load] = loadavg();
// The rows take turns, so that a change of the machine's load meets all of them.
for (let kill = 0; kill < options.kills; kill++) {
  for (const row of rows) {
    row.trials.push(await trial(row));
    console.error(row.kind, JSON.stringify(row.trials.at(-1)));
  }
}
console.log(tableOf(rows, load));
