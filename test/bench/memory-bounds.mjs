/**
 * Measures the resident memory of a cache under eviction, of a server after mass deletion, and of a replica that
 * synchronises again and again. docs/performance.md describes the method. It needs Linux.
 *
 *   npm run bench:memory-bounds -- [eviction] [deletion] [replica] [--server PROGRAM] [--maxmemory-mb 200] [--type hash]
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { encode } from './commands/harness/connection.mjs';
import { MeasuredServer } from './commands/harness/measured-server.mjs';
import { OUR_SERVER } from './support/servers.mjs';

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

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    server: { type: 'string', default: OUR_SERVER },
    'maxmemory-mb': { type: 'string', default: '200' },
    type: { type: 'string', default: Object.keys(WRITES).join() },
  },
});
const limitBytes = Number(values['maxmemory-mb']) * MB;
const root = mkdtempSync(join(tmpdir(), 'vedette-bench-'));

function bytesOf({ pid }, field) {
  return (
    1024 * Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1])
  );
}

async function withServer(use) {
  const server = new MeasuredServer(values.server, 'plain');
  try {
    await server.start(root, 0);
    await sleep(500);
    await use(server, bytesOf(server, 'VmRSS'));
  } finally {
    await server.stop();
  }
}

/** Sends the commands of so many keys in batches. */
async function send({ administrator }, keys, keysInBatch, commandsOf) {
  for (let first = 0; first < keys; first += keysInBatch) {
    const length = Math.min(keysInBatch, keys - first);
    const commands = Array.from({ length }, (_, index) => commandsOf(first + index)).flat();
    await new Promise((done) => administrator.send(commands.map(encode).join(''), commands.length, done));
    if (administrator.error !== null) throw new Error(administrator.error);
  }
}

/** Returns the number of keys. */
async function fill(server, type, sizeBytes, totalBytes) {
  const count = sizeBytes < 1000 ? 1 : sizeBytes < 100_000 ? 10 : 1000;
  const length = sizeBytes / count;
  const elements = Array.from({ length: count }, (_, index) =>
    TEXT.slice(index * length, (index + 1) * length),
  );
  const keys = Math.floor(totalBytes / (sizeBytes + 50));
  await send(server, keys, Math.ceil(BATCH_BYTES / (sizeBytes + 400)), (key) =>
    WRITES[type](`${sizeBytes}:${key}`, elements),
  );
  return keys;
}

const PARTS = {
  async eviction() {
    for (const type of values.type.split(',')) {
      await withServer(async (server, idleBytes) => {
        await server.administrator.call(
          'CONFIG',
          'SET',
          'maxmemory',
          limitBytes,
          'maxmemory-policy',
          'allkeys-lru',
        );
        const peaks = [];
        for (const sizeBytes of [...SIZES, SIZES[0]]) {
          await fill(server, type, sizeBytes, 1.5 * limitBytes);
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
      await withServer(async (server, idleBytes) => {
        const keys = await fill(server, 'string', sizeBytes, limitBytes);
        const fullBytes = bytesOf(server, 'VmRSS') - idleBytes;
        await send(server, keys, 1000, (key) =>
          key % 10 === 0 ? [['PING']] : [['DEL', `${sizeBytes}:${key}`]],
        );
        let longestMs = 0;
        for (const endMs = performance.now() + 5000; performance.now() < endMs; await sleep(1)) {
          const sentMs = performance.now();
          await server.administrator.call('PING');
          longestMs = Math.max(longestMs, performance.now() - sentMs);
        }
        const [full, left] = [fullBytes, bytesOf(server, 'VmRSS') - idleBytes].map((bytes) =>
          Math.round(bytes / MB),
        );
        console.log(
          `${sizeBytes} bytes: ${full} MB; ${left} MB 5 s after deleting nine keys in ten; longest wait ${longestMs.toFixed(1)} ms`,
        );
      });
    }
  },

  replica: () =>
    withServer(async (master) => {
      await master.administrator.call('CONFIG', 'SET', 'repl-diskless-sync-delay', 0);
      for (const [index, type] of ['string', 'hash', 'list', 'zset'].entries())
        await fill(master, type, [100, 2000, 20_000, 1_000_000][index], limitBytes / 4);
      await withServer(async (replica, idleBytes) => {
        for (let round = 0; round < 4; round++) {
          await replica.administrator.call('REPLICAOF', '127.0.0.1', master.port);
          await replica.waitForInfo('replication', 'master_link_status:up');
          await replica.administrator.call('REPLICAOF', 'NO', 'ONE');
          await replica.administrator.call('SET', 'own', round);
        }
        const [peak, idle] = [bytesOf(replica, 'VmHWM'), idleBytes].map((bytes) => Math.round(bytes / MB));
        console.log(`replica: peak of ${peak} MB in four full synchronisations; ${idle} MB idle`);
      });
    }),
};

try {
  for (const part of positionals.length > 0 ? positionals : Object.keys(PARTS)) await PARTS[part]();
} finally {
  rmSync(root, { recursive: true, force: true });
}
