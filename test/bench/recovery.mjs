/**
 * Measures how long a server needs to get its data back, beside a stock server that has got the same commands: a save, a full
 * synchronization, and a start from the snapshot and from the log. The start of an empty server is subtracted. During the save
 * and the synchronization a client writes one key after the other, and notes how long it waits. Needs twice the memory of a
 * dataset.
 *
 *   npm run bench -- recovery [--data strings,documents,collections] [--scale 1] [--ours vedette] [--stock valkey-server]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Connection } from './support/connection.mjs';
import {
  bytesOf,
  cpuNs,
  engineOf,
  percentiles,
  printTable,
  readOptions,
  sum,
  until,
  withPool,
} from './support/harness.mjs';

const PROBE_PAUSE_MS = 2;
const SETTINGS = ['repl-diskless-sync-delay 0', 'auto-aof-rewrite-percentage 0'];
const LOGGING = [...SETTINGS, 'appendonly yes'];

let state = 1;
/** The same numbers for both servers (xorshift). */
function below(limit) {
  state ^= state << 13;
  state ^= state >>> 17;
  state ^= state << 5;
  return (state >>> 0) % limit;
}
const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));
const hex = (digits) => times(digits / 2, () => (256 + below(256)).toString(16).slice(1)).join('');
const scored = (count) => times(count, () => [below(1e9), hex(14)]).flat();
const WORDS = times(500, () => hex(4 + 2 * below(4)));
const title = () => times(6, () => WORDS[below(WORDS.length)]).join(' ');

/** For each kind of data: the number of rounds, and the commands of one. */
const DATA = {
  strings: [2_000_000, (i) => [['SET', `session:${i}`, hex(64), 'EX', 86_400]]],
  documents: [
    200_000,
    (i) => [['SET', `page:${i}`, JSON.stringify(times(20, () => ({ id: below(1e6), title: title() })))]],
  ],
  collections: [
    100_000,
    (i) => [
      [
        'HSET',
        `user:${i}`,
        ...times(15, (field) => [`field${field}`, field % 2 ? below(1e9) : hex(16)]).flat(),
      ],
      ['ZADD', `recent:${i}`, ...scored(15)],
      ['ZADD', `board:${i % 10}`, ...scored(5)],
      ['RPUSH', `queue:${i % 100}`, ...times(5, () => hex(40))],
      ['XADD', `events:${i % 10}`, `${i + 1}-1`, 'kind', 'click', 'user', i],
    ],
  ],
};

const options = readOptions({ data: Object.keys(DATA), scale: 1, ours: 'vedette', stock: 'valkey-server' });

/** Measures some work of running servers. The first one has the client. */
async function whileServing(servers, work) {
  const client = await Connection.open(servers[0].address.port);
  const waitsMs = [];
  const [beganMs, beganNs] = [performance.now(), cpuNs(...servers)];
  const took = { seconds: null };
  const probe = async () => {
    for (; took.seconds === null; await sleep(PROBE_PAUSE_MS)) {
      const sentMs = performance.now();
      await client.call('INCR', 'probe');
      waitsMs.push(performance.now() - sentMs);
    }
  };
  await Promise.all([probe(), work().then(() => (took.seconds = (performance.now() - beganMs) / 1000))]);
  client.close();
  const [p99Ms, longestMs] = percentiles(waitsMs, [0.99, 1]);
  return {
    ...took,
    cpuSeconds: (cpuNs(...servers) - beganNs) / 1e9,
    p99Ms,
    longestMs,
    peakBytes: bytesOf(servers.at(-1), 'VmHWM'),
  };
}

async function start(pool, engine, directives, place) {
  const beganMs = performance.now();
  const server = await pool.start(engine, directives, place);
  await until(async () => (await server.info('loading', 'persistence')) === '0');
  const seconds = (performance.now() - beganMs) / 1000;
  const figures = { seconds, cpuSeconds: cpuNs(server) / 1e9, peakBytes: bytesOf(server, 'VmHWM') };
  await server.kill();
  return figures;
}

/** Returns the figures by step. */
async function measure(pool, engine, [rounds, commandsOf]) {
  const master = await pool.start(engine, LOGGING);
  const client = await Connection.open(master.address.port);
  state = 1;
  await client.sendEach(Math.round(rounds * options.scale), 500, commandsOf);
  client.close();
  const steps = {};
  steps.save = await whileServing([master], async () => {
    await master.call('BGSAVE');
    await until(async () => (await master.info('rdb_bgsave_in_progress', 'persistence')) === '0');
  });
  const replica = await pool.start(engine, SETTINGS);
  steps['full synchronization'] = await whileServing([master, replica], async () => {
    await replica.call('REPLICAOF', '127.0.0.1', String(master.address.port));
    await until(async () => (await replica.info('master_link_status', 'replication')) === 'up');
  });
  await Promise.all([replica.kill(), master.kill()]);
  const empty = await start(pool, engine, SETTINGS, {});
  for (const [file, directives] of Object.entries({ snapshot: SETTINGS, log: LOGGING })) {
    const { seconds, cpuSeconds, peakBytes } = await start(pool, engine, directives, {
      directory: master.directory,
    });
    steps[`start from the ${file}`] = {
      seconds: seconds - empty.seconds,
      cpuSeconds: cpuSeconds - empty.cpuSeconds,
      peakBytes,
    };
  }
  return steps;
}

const rows = [];
for (const data of options.data) {
  const ours = await withPool((pool) => measure(pool, engineOf(options.ours), DATA[data]));
  const stock = await withPool((pool) => measure(pool, engineOf(options.stock), DATA[data]));
  for (const [step, { seconds, cpuSeconds, p99Ms, longestMs, peakBytes }] of Object.entries(ours)) {
    rows.push({
      data,
      step,
      seconds,
      stock: stock[step].seconds,
      ratio: stock[step].seconds / seconds,
      'CPU seconds': cpuSeconds,
      'p99 wait, ms': p99Ms,
      'longest, ms': longestMs,
      'peak MB': peakBytes / 2 ** 20,
    });
  }
}
printTable("The ratio is the stock server's time divided by ours", rows);
const ratios = rows.map(({ ratio }) => ratio);
const mean = Math.exp(sum(ratios.map(Math.log)) / ratios.length);
console.log(`geometric mean ${mean.toFixed(2)}; lowest ${Math.min(...ratios).toFixed(2)}`);
