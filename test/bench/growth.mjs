/**
 * Measures how costs grow with the size of the data:
 *   costs    the time of each command on values of ten thousand and of a million elements
 *   stalls   the longest time of a command while a huge value or database is built and deleted
 *   memory   the memory of a million strings, compared with redis-server if it is installed
 * The ratios matter more than the times, which depend on the machine.
 *
 * usage: npm run bench -- growth [--huge] [--only costs|stalls|memory]
 *   --huge   measures stalls with ten million elements and seventeen million keys instead of a million of each; needs
 *            gigabytes of memory and some minutes
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { Connection } from './support/connection.mjs';
import { bytesOf, printTable, readOptions, using, withPool } from './support/harness.mjs';

const SMALL = 10_000;
const LARGE = 1_000_000;
const CALLS = 1_000;
const ROUNDS = 5;
const BATCH = 500;
const STALL_BATCH = 200;
const NOTEWORTHY_MS = 10;

const options = readOptions({ huge: false, only: ['costs', 'stalls', 'memory'] });

/**
 * For each type: `fill` returns the commands that build a value, and `commands` are measured on this value. `i` counts
 * the calls, `n` is the number of elements.
 */
const TYPES = {
  list: {
    fill: (i) => ['RPUSH', 'v', `e${i}`],
    commands: {
      LPUSH: (i) => ['LPUSH', 'v', `x${i}`],
      RPOP: () => ['RPOP', 'v'],
      'LINDEX near the head': (i) => ['LINDEX', 'v', String(i % 10)],
      'LINDEX near the tail': (i) => ['LINDEX', 'v', String(-1 - (i % 10))],
    },
  },
  set: {
    fill: (i) => ['SADD', 'v', `e${i}`],
    commands: {
      SADD: (i) => ['SADD', 'v', `x${i}`],
      SISMEMBER: (i, n) => ['SISMEMBER', 'v', `e${(i * 7919) % n}`],
      SRANDMEMBER: () => ['SRANDMEMBER', 'v'],
      SPOP: () => ['SPOP', 'v'],
      SSCAN: (i) => ['SSCAN', 'v', String(i + 1), 'COUNT', '10'],
    },
  },
  hash: {
    fill: (i) => ['HSET', 'v', `e${i}`, `v${i}`],
    commands: {
      HSET: (i) => ['HSET', 'v', `x${i}`, 'y'],
      HGET: (i, n) => ['HGET', 'v', `e${(i * 7919) % n}`],
      HDEL: (i, n) => ['HDEL', 'v', `e${(i * 7919) % n}`],
    },
  },
  'sorted set': {
    fill: (i) => ['ZADD', 'v', String((i * 7919) % 1_000_003), `e${i}`],
    commands: {
      ZADD: (i) => ['ZADD', 'v', String((i * 104729) % 1_000_003), `x${i}`],
      ZRANK: (i, n) => ['ZRANK', 'v', `e${(i * 7919) % n}`],
      ZSCORE: (i, n) => ['ZSCORE', 'v', `e${(i * 7919) % n}`],
      'ZRANGE of 10': (i, n) => ['ZRANGE', 'v', String((i * 7919) % n), String(((i * 7919) % n) + 9)],
      ZPOPMIN: () => ['ZPOPMIN', 'v'],
    },
  },
  stream: {
    fill: (i) => ['XADD', 'v', `${i + 1}-0`, 'f', 'v'],
    commands: {
      XADD: () => ['XADD', 'v', '*', 'f', 'v'],
      'XRANGE of 10': (i, n) => ['XRANGE', 'v', `${((i * 7919) % n) + 1}-0`, '+', 'COUNT', '10'],
    },
  },
  string: {
    fill: (i, n) => (i === 0 ? ['SETRANGE', 'v', String(n * 10), 'x'] : ['PING']),
    commands: {
      SETBIT: (i, n) => ['SETBIT', 'v', String((i * 7919) % n), '1'],
      APPEND: () => ['APPEND', 'v', 'x'],
      GETRANGE: (i, n) => ['GETRANGE', 'v', String((i * 7919) % n), String(((i * 7919) % n) + 9)],
    },
  },
  keys: {
    fill: (i) => ['SET', `key:${i}`, 'v'],
    commands: {
      SET: (i) => ['SET', `new:${i}`, 'v'],
      GET: (i, n) => ['GET', `key:${(i * 7919) % n}`],
      SCAN: (i) => ['SCAN', String(i + 1), 'COUNT', '10'],
      RANDOMKEY: () => ['RANDOMKEY'],
    },
  },
};

/** Calls `use` with a connection to a new server, and with that server. */
function withServer(engine, environment, use) {
  return withPool(async (pool) => {
    const server = await pool.start(engine, [], { environment });
    return using(Connection.open(server.address.port), (client) => use(client, server));
  });
}

/**
 * Microseconds per pipelined call. The result is the minimum of several rounds, because other programs and the compiler
 * only add time.
 */
async function cost(client, command, size) {
  let least = Infinity;
  for (let round = 0; round < ROUNDS; round++) {
    const began = process.hrtime.bigint();
    await client.sendEach(CALLS, BATCH, (i) => [command(i + round * CALLS, size)]);
    least = Math.min(least, Number(process.hrtime.bigint() - began) / 1000 / CALLS);
  }
  return least;
}

async function costs() {
  const rows = [];
  for (const [type, { fill, commands }] of Object.entries(TYPES)) {
    const measured = {};
    await withServer('vedette', {}, async (client) => {
      for (const size of [SMALL, LARGE]) {
        await client.call('FLUSHALL');
        await client.sendEach(type === 'string' ? 1 : size, BATCH, (i) => [fill(i, size)]);
        for (const [name, command] of Object.entries(commands))
          (measured[name] ??= []).push(await cost(client, command, size));
      }
    });
    for (const [command, [small, large]] of Object.entries(measured))
      rows.push({ type, command, small, large, growth: large / small });
  }
  printTable(`Microseconds per pipelined call at ${SMALL} and at ${LARGE} elements`, rows);
}

/** The intervals of garbage collections, in milliseconds since 1970, ascending. */
class Collections {
  intervals = [];

  static ofFile(path) {
    const collections = new Collections();
    for (const line of readFileSync(path, 'utf8').split('\n')) {
      const [began, duration] = line.split(' ').map(Number);
      if (duration > 0) collections.intervals.push([began, began + duration]);
    }
    return collections;
  }

  static ofThisProcess() {
    const collections = new Collections();
    const note = (entries) => {
      for (const { startTime, duration } of entries) {
        const began = performance.timeOrigin + startTime;
        collections.intervals.push([began, began + duration]);
      }
    };
    const observer = new PerformanceObserver((list) => note(list.getEntries()));
    observer.observe({ entryTypes: ['gc'] });
    return Object.assign(collections, {
      end() {
        note(observer.takeRecords());
        observer.disconnect();
      },
    });
  }

  /** The length of each given interval without the garbage collections in it. */
  without(intervals) {
    let next = 0;
    return intervals.map(([began, ended]) => {
      while (next < this.intervals.length && this.intervals[next][1] < began) next++;
      let left = ended - began;
      for (let i = next; i < this.intervals.length && this.intervals[i][0] < ended; i++) {
        left -= Math.min(ended, this.intervals[i][1]) - Math.max(began, this.intervals[i][0]);
      }
      return left;
    });
  }
}

/**
 * Measures how long a command can block other clients while a huge value or database is built and when it is deleted.
 */
async function stalls() {
  const elements = options.huge ? 10_000_000 : LARGE;
  const keys = options.huge ? 17_000_000 : LARGE;
  const rows = [];
  for (const [what, count, fill, end] of [
    ['list', elements, TYPES.list.fill, ['DEL', 'v']],
    ['set', elements, TYPES.set.fill, ['DEL', 'v']],
    ['hash', elements, TYPES.hash.fill, ['DEL', 'v']],
    ['sorted set', elements, TYPES['sorted set'].fill, ['UNLINK', 'v']],
    ['stream', elements, TYPES.stream.fill, ['DEL', 'v']],
    ['database', keys, TYPES.keys.fill, ['FLUSHALL']],
  ]) {
    const own = await grow(count, fill, end, { VEDETTE_MARK_AT_ONCE: 'yes' });
    const all = await grow(count, fill, end, {});
    rows.push({
      value: `${what} of ${count}`,
      own: `${own.longest.toFixed(1)} (${own.long})`,
      deletion: own.ending,
      all: `${all.longestSlow.toFixed(1)} (${all.slow})`,
      seconds: all.seconds,
    });
  }
  printTable(
    `Blocking time while a value or database grows, in ms, with the number of cases above ${NOTEWORTHY_MS}.
own: the longest batch of ${STALL_BATCH} commands without garbage collection; no command took longer.
all: the longest command with garbage collection.`,
    rows,
  );
}

/** Builds a huge value or database on a new server, deletes it, and returns how long clients waited. */
function grow(count, fill, end, environment) {
  const preload = `--import ${new URL('support/collections.mjs', import.meta.url)}`;
  const recording = { NODE_OPTIONS: preload, VEDETTE_COLLECTIONS: 'collections', ...environment };
  return withServer('vedette', recording, (client, server) => growIn(client, server, count, fill, end));
}

async function growIn(client, server, count, fill, end) {
  await client.call(
    'CONFIG',
    'SET',
    'slowlog-log-slower-than',
    NOTEWORTHY_MS * 1000,
    'slowlog-max-len',
    1000,
  );
  const own = Collections.ofThisProcess();
  const batches = [];
  const timed = async (commands) => {
    const began = now();
    await client.sendAll(commands);
    batches.push([began, now()]);
  };
  const startedMs = now();
  for (let i = 0; i < count; i += STALL_BATCH) {
    await timed(Array.from({ length: STALL_BATCH }, (_, j) => fill(i + j, count)));
  }
  const seconds = (now() - startedMs) / 1000;
  await timed([end]);
  const slow = (await server.call('SLOWLOG', 'GET', '1000')).map((entry) => entry[2] / 1000);
  // The observers report a collection in a later turn of their event loops.
  await sleep(200);
  own.end();
  const withoutTheirs = Collections.ofFile(`${server.directory}/collections`).without(batches);
  const withoutOwn = own.without(batches);
  const left = batches.map(([began, ended], i) =>
    Math.max(0, withoutTheirs[i] + withoutOwn[i] - (ended - began)),
  );
  const ending = left.pop();
  return {
    seconds,
    ending,
    longest: left.reduce((longest, time) => Math.max(longest, time), 0),
    long: left.filter((time) => time > NOTEWORTHY_MS).length,
    slow: slow.length,
    longestSlow: Math.max(0, ...slow),
  };
}

function now() {
  return performance.timeOrigin + performance.now();
}

async function memory() {
  const megabytesOf = (engine) =>
    withServer(engine, {}, async (client, server) => {
      const before = bytesOf(server);
      await client.sendEach(LARGE, BATCH, (i) => [['SET', `key:${i}`, 'x'.repeat(64)]]);
      await sleep(3000);
      return (bytesOf(server) - before) / 2 ** 20;
    });
  const ours = await megabytesOf('vedette');
  const stock = spawnSync('redis-server', ['--version']).status === 0 ? await megabytesOf('stock') : NaN;
  const title = `Resident memory of ${LARGE} keys key:<n> with values of 64 bytes, in MiB`;
  printTable(title, [{ ours, stock, ratio: stock / ours }]);
}

for (const part of options.only) await { costs, stalls, memory }[part]();
