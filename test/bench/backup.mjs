/**
 * Measures `vedette backup` against `redis-cli --rdb`, and `vedette restore` against `redis-cli --pipe` of the same data, on one
 * server and in turn. Of ten keys eight are strings of 64 bytes, one is such a string with an expire time, and one is a hash of
 * five fields. The table has the medians of the rounds.
 *
 *   npm run bench:backup -- [--keys 1000000,10000000] [--rounds 3] [--engine vedette]
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join, resolve } from 'node:path';
import { encode } from './support/connection.mjs';
import {
  cpuNs,
  endedChildrenCpuNs,
  engineOf,
  median,
  printTable,
  readOptions,
  until,
  withPool,
} from './support/harness.mjs';

const VEDETTE = resolve(import.meta.dirname, '../../bin/vedette');
const KEYS_PER_WRITE = 10_000;
const LATER_MS = 4_102_444_800_000;
const MEMORY_POLL_MS = 20;
const { keys, rounds, engine } = readOptions({ keys: [1_000_000, 10_000_000], rounds: 3, engine: 'vedette' });

function commandOf(index, value) {
  const key = `key:${index}`;
  if (index % 10 === 1) return ['SET', key, value, 'PXAT', LATER_MS];
  if (index % 10 !== 0) return ['SET', key, value];
  return [
    'HSET',
    key,
    ...[0, 1, 2, 3, 4].flatMap((field) => [`field${field}`, value.slice(12 * field, 12 * field + 12)]),
  ];
}

function writeCommands(path, count) {
  const file = openSync(path, 'w');
  for (let first = 0; first < count; first += KEYS_PER_WRITE) {
    const text = randomBytes(48 * KEYS_PER_WRITE).toString('base64');
    const length = Math.min(KEYS_PER_WRITE, count - first);
    writeSync(
      file,
      Array.from({ length }, (_, i) => encode(commandOf(first + i, text.slice(64 * i, 64 * i + 64)))).join(
        '',
      ),
    );
  }
  closeSync(file);
}

async function measure(server, program, args, inputPath = '/dev/null') {
  const input = openSync(inputPath, 'r');
  const [startMs, ownNs, serverNs] = [performance.now(), endedChildrenCpuNs(), cpuNs(server)];
  const child = spawn(program, args.map(String), { stdio: [input, 'ignore', 'pipe'] });
  let [errors, peakKb] = ['', 0];
  child.stderr.on('data', (text) => (errors += text));
  // A process that has ended has no such line.
  const poll = setInterval(() => {
    peakKb = Number(
      /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'latin1'))?.[1] ?? peakKb,
    );
  }, MEMORY_POLL_MS);
  const [status] = await once(child, 'exit');
  clearInterval(poll);
  closeSync(input);
  if (status !== 0) throw new Error(`${program} has failed: ${errors}`);
  return {
    seconds: (performance.now() - startMs) / 1000,
    'own CPU s': (endedChildrenCpuNs() - ownNs) / 1e9,
    'server CPU s': (cpuNs(server) - serverNs) / 1e9,
    'peak MB': peakKb / 1024,
  };
}

async function compare(pool, count) {
  const server = await pool.start(engineOf(engine), ['repl-diskless-sync-delay 0']);
  const { host, port } = server.address;
  const [commands, file, place] = ['commands', 'dump.rdb', 'place'].map((name) => join(pool.directory, name));
  const cli = (args, input) => measure(server, 'redis-cli', ['-p', port, ...args], input);
  const vedette = (...args) =>
    measure(server, process.execPath, [VEDETTE, ...args, '--server', `${host}:${port}`]);
  const intoEmptyServer = async (load) => {
    await server.call('FLUSHALL', 'ASYNC');
    await until(async () => (await server.info('lazyfree_pending_objects', 'memory')) === '0');
    const figures = await load();
    if ((await server.call('DBSIZE')) !== count) throw new Error('Keys are missing');
    return figures;
  };
  writeCommands(commands, count);
  const results = [];
  while (results.length < rounds) {
    for (const path of [file, place]) rmSync(path, { recursive: true, force: true });
    const pipe = await intoEmptyServer(() => cli(['--pipe', '--pipe-timeout', 0], commands));
    const [rdb, backup] = [await cli(['--rdb', file]), await vedette('backup', '--to', place)];
    const restore = await intoEmptyServer(() => vedette('restore', '--from', place));
    results.push({
      'redis-cli --rdb': rdb,
      'vedette backup': backup,
      'redis-cli --pipe': pipe,
      'vedette restore': restore,
    });
  }
  const rows = Object.entries(results[0]).map(([command, figures]) => ({
    command,
    ...Object.fromEntries(
      Object.keys(figures).map((name) => [name, median(results, (round) => round[command][name])]),
    ),
  }));
  for (const ours of [1, 3]) rows[ours].ratio = rows[ours].seconds / rows[ours - 1].seconds;
  printTable(`${count} keys on ${engine}, load ${loadavg()[0].toFixed(1)}`, rows);
}

for (const count of keys) await withPool((pool) => compare(pool, count));
