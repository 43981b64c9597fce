/**
 * Measures the resident memory of a cache under eviction, of a server after mass deletion, and of a replica that
 * resynchronizes repeatedly. It needs Linux.
 *
 * - `eviction`: with `maxmemory 200mb` and `allkeys-lru` it writes 1.5 times that amount in values of 100 bytes, then of 4 kB, 20 kB, 1 MB
 *   and 100 bytes again. Each type has a fresh server.
 * - `deletion`: it writes 200 MB of strings of one of these sizes, deletes nine keys in ten, and sends a PING every millisecond for five seconds.
 * - `replica`: a replica copies 200 MB of four types four times.
 *
 *   npm run bench -- memory-bounds [eviction] [deletion] [replica] [--server PROGRAM] [--maxmemory-mb 200] [--type hash]
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Connection } from './support/connection.mjs';
import { bytesOf, engineOf, readOptions, until, using, withPool } from './support/harness.mjs';

const MB = 1024 * 1024;
const SIZES = [100, 4000, 20_000, 1_000_000];
const BATCH_BYTES = 500_000;
const TEXT = randomBytes(750_000).toString('base64');

/** The commands that store some elements in a key. */
const WRITES = {
  string: (key, elements) => [['SET', key, elements.join('')]],
  hash: (key, elements) => [['HSET', key, ...elements.flatMap((element, index) => [index, element])]],
  list: (key, elements) => [['RPUSH', key, ...elements]],
  set: (key, elements) => [['SADD', key, ...elements]],
  zset: (key, elements) => [['ZADD', key, ...elements.flatMap((element, index) => [index, element])]],
  stream: (key, elements) => elements.map((element) => ['XADD', key, '*', 'field', element]),
};

const options = readOptions({ server: 'vedette', 'maxmemory-mb': 200, type: Object.keys(WRITES) });
const limitBytes = options['maxmemory-mb'] * MB;

/** Calls `use` with a new server, a connection to it, and its idle memory. */
function withServer(use) {
  return withPool(async (pool) => {
    const server = await pool.start(engineOf(options.server));
    await sleep(500);
    await using(Connection.open(server.address.port), (client) => use(server, client, bytesOf(server)));
  });
}

/** Returns the number of keys. */
async function fill(client, type, sizeBytes, totalBytes) {
  const count = sizeBytes < 1000 ? 1 : sizeBytes < 100_000 ? 10 : 1000;
  const length = sizeBytes / count;
  const elements = Array.from({ length: count }, (_, index) =>
    TEXT.slice(index * length, (index + 1) * length),
  );
  const keys = Math.floor(totalBytes / (sizeBytes + 50));
  await client.sendEach(keys, Math.ceil(BATCH_BYTES / (sizeBytes + 400)), (key) =>
    WRITES[type](`${sizeBytes}:${key}`, elements),
  );
  return keys;
}

const PARTS = {
  async eviction() {
    for (const type of options.type) {
      await withServer(async (server, client, idleBytes) => {
        await client.call('CONFIG', 'SET', 'maxmemory', limitBytes, 'maxmemory-policy', 'allkeys-lru');
        const peaks = [];
        for (const sizeBytes of [...SIZES, SIZES[0]]) {
          await fill(client, type, sizeBytes, 1.5 * limitBytes);
          peaks.push(
            `${sizeBytes} bytes ${((bytesOf(server, 'VmHWM') - idleBytes) / limitBytes).toFixed(2)}`,
          );
        }
        console.log(`${type}: peak above the idle process, times maxmemory, after ${peaks.join('; ')}`);
      });
    }
  },

  async deletion() {
    for (const sizeBytes of SIZES) {
      await withServer(async (server, client, idleBytes) => {
        const keys = await fill(client, 'string', sizeBytes, limitBytes);
        const fullBytes = bytesOf(server) - idleBytes;
        await client.sendEach(keys, 1000, (key) =>
          key % 10 === 0 ? [['PING']] : [['DEL', `${sizeBytes}:${key}`]],
        );
        let longestMs = 0;
        for (const endMs = performance.now() + 5000; performance.now() < endMs; await sleep(1)) {
          const sentMs = performance.now();
          await client.call('PING');
          longestMs = Math.max(longestMs, performance.now() - sentMs);
        }
        const [full, left] = [fullBytes, bytesOf(server) - idleBytes].map((bytes) => Math.round(bytes / MB));
        console.log(
          `${sizeBytes} bytes: ${full} MB; ${left} MB 5 s after deleting nine keys in ten; highest latency ${longestMs.toFixed(1)} ms`,
        );
      });
    }
  },

  replica: () =>
    withServer(async (master, client) => {
      for (const [index, type] of ['string', 'hash', 'list', 'zset'].entries())
        await fill(client, type, [100, 2000, 20_000, 1_000_000][index], limitBytes / 4);
      await withServer(async (replica, _, idleBytes) => {
        for (let round = 0; round < 4; round++) {
          await replica.call('REPLICAOF', '127.0.0.1', String(master.address.port));
          await until(async () => (await replica.info('master_link_status', 'replication')) === 'up');
          await replica.call('REPLICAOF', 'NO', 'ONE');
          await replica.call('SET', 'own', String(round));
        }
        const [peak, idle] = [bytesOf(replica, 'VmHWM'), idleBytes].map((bytes) => Math.round(bytes / MB));
        console.log(`replica: peak of ${peak} MB in four full synchronizations; ${idle} MB idle`);
      });
    }),
};

for (const part of options.positionals.length > 0 ? options.positionals : Object.keys(PARTS))
  await PARTS[part]();
