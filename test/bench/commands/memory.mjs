/** The resident memory that many small values add to a fresh server. Each command adds one value. */
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesOf } from '../support/harness.mjs';
import { encode } from '../support/connection.mjs';

const VALUE = 'v'.repeat(64);
const BATCH_COMMANDS = 2000;
/** Both servers return memory that they have freed only after some idle time. */
const IDLE_MS = 6000;

const tenth = (number) => Math.floor(number / 10);

export const memoryCases = [
  { id: 'string', name: 'strings of 64 bytes', command: (n) => ['SET', `key:${n}`, VALUE] },
  {
    id: 'expiring',
    name: 'strings of 64 bytes that expire',
    command: (n) => ['SET', `key:${n}`, VALUE, 'EX', 100_000],
  },
  { id: 'hash', name: 'hashes of ten fields', command: (n) => ['HSET', `h:${tenth(n)}`, `f${n}`, `v${n}`] },
  { id: 'list', name: 'lists of ten elements', command: (n) => ['RPUSH', `l:${tenth(n)}`, `v${n}`] },
  { id: 'set', name: 'sets of ten members', command: (n) => ['SADD', `s:${tenth(n)}`, `v${n}`] },
  { id: 'integer-set', name: 'sets of ten integers', command: (n) => ['SADD', `s:${tenth(n)}`, n] },
  { id: 'zset', name: 'sorted sets of ten members', command: (n) => ['ZADD', `z:${tenth(n)}`, n, `v${n}`] },
  {
    id: 'stream',
    name: 'streams of ten entries',
    command: (n) => ['XADD', `x:${tenth(n)}`, '*', 'field', `v${n}`],
  },
  { id: 'long-stream', name: 'entries of one stream', command: (n) => ['XADD', 'x', '*', 'field', `v${n}`] },
];

/** Fills fresh servers, and returns the bytes by which each has grown. */
export async function measureMemory(servers, { command }, count) {
  await sleep(1000);
  const before = servers.map((server) => bytesOf(server));
  for (let first = 0; first < count; first += BATCH_COMMANDS) {
    const length = Math.min(BATCH_COMMANDS, count - first);
    const batch = Array.from({ length }, (_, index) => encode(command(first + index))).join('');
    for (const { administrator, program } of servers) {
      await new Promise((done) => administrator.send(batch, length, done));
      if (administrator.error !== null) throw new Error(`${program}: ${administrator.error}`);
    }
  }
  await sleep(IDLE_MS);
  return servers.map((server, index) => bytesOf(server) - before[index]);
}
