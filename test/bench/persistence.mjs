/**
 * Measures persistence as ratios within one run: the latency of requests during a save or a rewrite of the log, against
 * the same load without background work; the memory that this work takes; and the time to load the files, against a
 * stock redis-server that loads the same ones.
 *
 *   npm run bench:persistence -- [--keys 1000000] [--seconds 8] [--rounds 3] [--clients 8]
 */
import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Connection } from './support/connection.mjs';
import { bytesOf, median, percentiles, printTable, readOptions, withPool } from './support/harness.mjs';

const BETWEEN_REQUESTS_MS = 1;
const LOGGING = 'appendonly yes';
const { keys, seconds, rounds, clients } = readOptions({
  keys: 1_000_000,
  seconds: 8,
  rounds: 3,
  clients: 8,
});

/** Measures latencies in milliseconds under a steady load, until `work` has ended. */
async function measure(server, work) {
  const latencies = [];
  const load = { isOver: false, requests: 0 };
  const runClient = async () => {
    const client = await Connection.open(server.address.port);
    for (; !load.isOver; await sleep(BETWEEN_REQUESTS_MS)) {
      const key = `key:${Math.floor(Math.random() * keys)}`;
      const began = performance.now();
      await (load.requests++ % 2 === 0 ? client.call('SET', key, 'changed') : client.call('GET', key));
      latencies.push(performance.now() - began);
    }
    client.close();
  };
  const running = Array.from({ length: clients }, runClient);
  const [figures] = await Promise.all([work().finally(() => (load.isOver = true)), ...running]);
  const [p50, p999, longest] = percentiles(latencies, [0.5, 0.999, 1]);
  return { requests: latencies.length, p50, 'p99.9': p999, longest, ...figures };
}

/** Lets the server run a background command again and again. */
async function repeat(server, command, busyField) {
  let [runs, peakBytes, copiedBytes] = [0, 0, 0];
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs; runs++) {
    await server.call(command);
    do {
      await sleep(20);
      peakBytes = Math.max(peakBytes, bytesOf(server));
    } while ((await server.info(busyField, 'persistence')) === '1');
    copiedBytes = Math.max(copiedBytes, Number(await server.info('rdb_last_cow_size', 'persistence')));
  }
  return { 'resident MB': peakBytes / 2 ** 20, runs, 'bytes copied': copiedBytes };
}

/** Returns the directory with the files. */
async function latencies(pool) {
  const server = await pool.start('vedette', [
    LOGGING,
    'auto-aof-rewrite-percentage 0',
    'enable-debug-command yes',
  ]);
  const client = await Connection.open(server.address.port);
  await client.call('DEBUG', 'POPULATE', keys);
  await measure(server, () => sleep(1000));
  const quiet = await measure(server, () => sleep(1000 * seconds));
  const rows = [{ work: 'none', ...quiet, 'resident MB': bytesOf(server) / 2 ** 20 }];
  const busyFields = { BGSAVE: 'rdb_bgsave_in_progress', BGREWRITEAOF: 'aof_rewrite_in_progress' };
  for (const [work, field] of Object.entries(busyFields)) {
    const busy = await measure(server, () => repeat(server, work, field));
    rows.push({ work, ...busy, 'ratio of p99.9': busy['p99.9'] / quiet['p99.9'] });
  }
  printTable(`Requests of ${clients} clients to a server with ${keys} keys, in ms`, rows);
  await client.call('SAVE');
  await new Promise((ended) => server.once('exit', ended) && client.send('SHUTDOWN\r\n', 1, () => {}));
  return server.directory;
}

/** Both servers load the same files, alternately. The time of a start without data is subtracted. */
async function loadTimes(pool, directory, file, directives) {
  const startMs = async (engine, place) => {
    const beganMs = performance.now();
    const server = await pool.start(engine, directives, place);
    const tookMs = performance.now() - beganMs;
    await server.kill();
    return tookMs;
  };
  const loadMs = async (engine) => (await startMs(engine, { directory })) - (await startMs(engine, {}));
  const times = [];
  while (times.length < rounds) times.push([await loadMs('vedette'), await loadMs('stock')]);
  const [ours, stock] = [0, 1].map((side) => median(times, (pair) => pair[side]));
  return { file, ours, stock, ratio: ours / stock };
}

await withPool(async (pool) => {
  const directory = await latencies(pool);
  if (spawnSync('redis-server', ['--version']).status !== 0)
    return console.log('redis-server is not installed, so the load times are not compared');
  return printTable('Time to load, in ms', [
    await loadTimes(pool, directory, 'snapshot', []),
    await loadTimes(pool, directory, 'append-only log', [LOGGING]),
  ]);
});
