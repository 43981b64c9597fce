/**
 * Measures one server with very many keys: how long filling, BGSAVE, a full synchronisation and a start take, for a dataset
 * and for a tenth of it, and the longest time for which a client had to wait meanwhile. Needs twice the memory of the
 * dataset.
 *
 *   npm run bench:large-dataset -- [--keys 10000000] [--size 1024] [--engine vedette] [--without-replica]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Connection } from './support/connection.mjs';
import { engineOf, percentiles, printTable, readOptions, until, withPool } from './support/harness.mjs';

const KEYS_AT_A_TIME = 1000;
const PROBE_PAUSE_MS = 1;

const options = readOptions({ keys: 10_000_000, size: 1024, engine: 'vedette', 'without-replica': false });
const engine = engineOf(options.engine);
const value = 'x'.repeat(options.size);

/** Measures how long `work` takes. Meanwhile a client of `server` sends one request after another. */
async function step(name, keyCount, server, work) {
  const client = server && (await Connection.open(server.address.port));
  const waitsMs = [];
  const beganMs = performance.now();
  const took = { seconds: null };
  const probe = async () => {
    for (; took.seconds === null; await sleep(PROBE_PAUSE_MS)) {
      const sentMs = performance.now();
      await client.call('SET', `key:${Math.floor(Math.random() * keyCount)}`, value);
      waitsMs.push(performance.now() - sentMs);
    }
    client.close();
  };
  await Promise.all([
    client && probe(),
    work().then(() => (took.seconds = (performance.now() - beganMs) / 1000)),
  ]);
  const [p99, longest] = client ? percentiles(waitsMs, [0.99, 1]) : [];
  const perMillion = (took.seconds / keyCount) * 1e6;
  return { step: name, ...took, 'a million keys': perMillion, 'p99 wait, ms': p99, 'longest, ms': longest };
}

async function trial(pool, keyCount) {
  const server = await pool.start(engine);
  const client = await Connection.open(server.address.port);
  const fill = () => client.sendEach(keyCount, KEYS_AT_A_TIME, (key) => [['SET', `key:${key}`, value]]);
  const save = async () => {
    await client.call('BGSAVE');
    await until(async () => (await server.info('rdb_bgsave_in_progress', 'persistence')) === '0');
  };
  const rows = [await step('filling', keyCount, server, fill), await step('BGSAVE', keyCount, server, save)];
  if (!options['without-replica']) {
    const replica = await pool.start(engine);
    const synchronise = async () => {
      await replica.call('REPLICAOF', '127.0.0.1', String(server.address.port));
      await until(async () => (await replica.call('ROLE')).includes('connected'));
    };
    rows.push(await step('full sync', keyCount, server, synchronise));
    await replica.kill();
  }
  client.close();
  await server.kill();
  rows.push(
    await step('start', keyCount, null, () => pool.start(engine, [], { directory: server.directory })),
  );
  printTable(`${keyCount} keys with ${value.length} bytes`, rows);
}

for (const count of [options.keys / 10, options.keys]) await withPool((pool) => trial(pool, count));
