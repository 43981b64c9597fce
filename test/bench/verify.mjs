/**
 * Measures a consistency check of three members: the master's CPU time against that of a snapshot, and the latency of a writing client.
 * It needs Linux, about four times the size in memory, and eight times on disk.
 *
 *   npm run bench -- verify [--megabytes 200] [--data strings,blobs,hashes,collections] [--rounds 3]
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { ServedMembers } from '../support/served-members.ts';
import { cpuNs, median, percentiles, printTable, readOptions } from './support/harness.mjs';

const PORT = 7410;
const ALL = [1, 2, 3];
const POLL_MS = 100;
const TEXT = createHash('shake256', { outputLength: 1 << 20 }).digest('base64');

const text = (n, length) => TEXT.slice((n * 7919) % 1e6, ((n * 7919) % 1e6) + length);
const times = (count, wordsOf) => Array.from({ length: count }, (_, i) => wordsOf(i)).flat();

/** The nth command that fills the dataset. */
const DATA = {
  strings: (n) => ['MSET', times(100, (i) => [`key:${n}:${i}`, text(100 * n + i, 100)])],
  blobs: (n) => ['SET', `key:${n}`, text(n, 20_000)],
  hashes: (n) => ['HSET', `key:${n}`, times(20, (i) => [`field:${i}`, text(20 * n + i, 20)])],
  collections: (n) => [
    ['HSET', 'ZADD', 'SADD', 'RPUSH'][n % 4],
    `key:${n % 40}`,
    times(100, (i) => [100 * n + i, text(100 * n + i, 40)]),
  ],
};

const options = readOptions({ megabytes: [200], data: Object.keys(DATA), rounds: 3 });

const info = async (client, field) => Number(new RegExp(`^${field}:(.*)`, 'm').exec(await client.info())[1]);

const datasetBytes = async (master) =>
  (await info(master, 'used_memory_dataset')) - (await info(master, 'mem_replication_backlog'));

async function snapshot(master) {
  await master.bgsave();
  while ((await info(master, 'rdb_bgsave_in_progress')) === 1) await sleep(POLL_MS);
}

async function check(master) {
  for (let action = 'START'; ; action = 'STATUS', await sleep(POLL_MS)) {
    const { report } = JSON.parse(await master.call('REPLCONF', 'VERIFY', action));
    if (report === null) continue;
    if (report.members.some(({ state }) => state !== 'agrees')) throw new Error(JSON.stringify(report));
    return;
  }
}

async function costOf(pid, work) {
  const [beforeNs, beganMs] = [cpuNs({ pid }), performance.now()];
  await work();
  return { cpuMs: (cpuNs({ pid }) - beforeNs) / 1e6, wallMs: performance.now() - beganMs };
}

async function latenciesDuring(client, work) {
  const latenciesMs = [];
  const end = work.then(() => true);
  do {
    const sentMs = performance.now();
    await client.incr('probe');
    latenciesMs.push(performance.now() - sentMs);
  } while (!(await Promise.race([end, sleep(2, false)])));
  return latenciesMs;
}

async function measure(client, master, megabytes, commandOf) {
  await client.config(
    'SET',
    'auto-aof-rewrite-percentage',
    0,
    'maxmemory',
    0,
    'consistency-check-interval',
    0,
  );
  for (let n = 0; (await datasetBytes(master)) < megabytes * 1e6;)
    await master.pipeline(times(200, () => [['call', ...commandOf(n++)]])).exec();
  const pid = await info(master, 'process_id');
  await latenciesDuring(client, sleep(3000));
  const rounds = [];
  while (rounds.length < options.rounds) {
    const busy = await latenciesDuring(client, check(master));
    const checked = await costOf(pid, () => check(master));
    const idle = await latenciesDuring(client, sleep(checked.wallMs));
    rounds.push({ busy, idle, checked, saved: await costOf(pid, () => snapshot(master)) });
  }
  const [checkMs, snapshotMs] = ['checked', 'saved'].map((name) =>
    median(rounds.map((round) => round[name].cpuMs)),
  );
  const latency = (name) =>
    percentiles(
      rounds.flatMap((round) => round[name]),
      [0.5, 0.99, 1],
    )
      .map((ms) => ms.toFixed(1))
      .join(' / ');
  return {
    keys: await master.dbsize(),
    'check, s': (median(rounds.map(({ checked }) => checked.wallMs)) / 1000).toFixed(1),
    'check, CPU ms': Math.round(checkMs),
    'snapshot, CPU ms': Math.round(snapshotMs),
    ratio: (checkMs / snapshotMs).toFixed(2),
    'latency without': latency('idle'),
    'latency with': latency('busy'),
  };
}

async function withGroup(use) {
  const members = new ServedMembers(PORT);
  const clients = [];
  const connect = (port) =>
    clients[clients.push(new Redis({ host: members.hostOf(1), port, password: 'secret' })) - 1];
  try {
    for (const number of ALL) members.start(number, ALL, '--down-after', '10s');
    await members.untilReady(...ALL);
    return await use(connect(PORT), connect(PORT + 10_000));
  } finally {
    for (const client of clients) client.disconnect();
    await members.close();
  }
}

const rows = [];
for (const megabytes of options.megabytes)
  for (const data of options.data)
    rows.push({
      MB: megabytes,
      data,
      ...(await withGroup((client, master) => measure(client, master, megabytes, DATA[data]))),
    });
printTable('The cost of a consistency check; latency in ms as median / 99th percentile / maximum', rows);
