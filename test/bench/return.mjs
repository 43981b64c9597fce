/**
 * Measures how long a replica with an AOF needs to catch up: with an empty directory, after a kill, and after a kill and more
 * writes than the backlog in memory holds. It needs about three times the size in memory, and six times on disk.
 *
 *   npm run bench -- return [--megabytes 200,2000] [--servers vedette,valkey-server]
 */
import { createHash } from 'node:crypto';
import { Connection } from './support/connection.mjs';
import { engineOf, printTable, readOptions, until, withPool } from './support/harness.mjs';

const MISSED_MEGABYTES = 90;
const VALUE_BYTES = 2000;
const SETTINGS = [
  'appendonly yes',
  'auto-aof-rewrite-percentage 0',
  'repl-diskless-sync-delay 0',
  'repl-backlog-size 64mb',
];
const VALUE = createHash('shake256', { outputLength: (VALUE_BYTES * 3) / 4 }).digest('base64');

const options = readOptions({ megabytes: [200, 2000], servers: ['vedette', 'valkey-server'] });

async function measure(pool, engine, megabytes) {
  const master = await pool.start(engine, SETTINGS);
  const client = await Connection.open(master.address.port);
  const write = (size) =>
    client.sendEach((size * 1e6) / VALUE_BYTES, 200, (n) => [['SET', `key:${n}`, VALUE]]);
  const place = {};

  /** The time includes a rewrite of the AOF that follows a copy. */
  async function timeReturn() {
    const copies = await master.info('sync_full', 'stats');
    const round = String(await master.call('INCR', 'round'));
    const beganMs = performance.now();
    const replica = await pool.start(
      engine,
      [...SETTINGS, `replicaof 127.0.0.1 ${master.address.port}`],
      place,
    );
    await until(async () => (await replica.call('GET', 'round')) === round);
    await until(
      async () => !/aof_rewrite_(in_progress|scheduled):1/.test(await replica.call('INFO', 'persistence')),
    );
    const seconds = (performance.now() - beganMs) / 1000;
    const hasCopied = (await master.info('sync_full', 'stats')) !== copies;
    place.directory = replica.directory;
    await replica.kill();
    return `${seconds.toFixed(1)} s${hasCopied ? ', full sync' : ''}`;
  }

  await write(megabytes);
  const row = { 'empty directory': await timeReturn(), 'after a kill': await timeReturn() };
  await write(MISSED_MEGABYTES);
  client.close();
  return { ...row, [`after ${MISSED_MEGABYTES} MB of writes`]: await timeReturn() };
}

const rows = [];
for (const megabytes of options.megabytes)
  for (const server of options.servers)
    rows.push({
      MB: megabytes,
      server,
      ...(await withPool((pool) => measure(pool, engineOf(server), megabytes))),
    });
printTable('The time until a replica has all data', rows);
