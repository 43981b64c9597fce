/**
 * Measures `vedette backup` against `redis-cli --rdb`, and `vedette restore` against `redis-cli --pipe` of the same data. Each
 * load goes into a new server. Of ten keys eight are strings of 64 bytes, one is such a string with an expire time, and one is a hash of
 * five fields. The table has the medians of the rounds.
 *
 *   npm run bench -- backup [--keys 1000000,10000000] [--rounds 3] [--engine vedette]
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
  withPool,
} from './support/harness.mjs';

const VEDETTE = resolve(import.meta.dirname, '../../bin/vedette');
const KEYS_PER_BLOCK = 10_000;
/** Stands for the number of the block in a key. */
const BLOCK = '#####';
const LATER_MS = 4_102_444_800_000;
const MEMORY_POLL_MS = 20;
const { keys, rounds, engine } = readOptions({ keys: [1_000_000, 10_000_000], rounds: 3, engine: 'vedette' });

function commandOf(index, value) {
  const key = `key:${BLOCK}:${index}`;
  if (index % 10 === 1) return ['SET', key, value, 'PXAT', LATER_MS];
  if (index % 10 !== 0) return ['SET', key, value];
  return [
    'HSET',
    key,
    ...[0, 1, 2, 3, 4].flatMap((field) => [`field${field}`, value.slice(12 * field, 12 * field + 12)]),
  ];
}

function writeCommands(path, count) {
  const commands = Array.from({ length: KEYS_PER_BLOCK }, (_, index) =>
    encode(commandOf(index, randomBytes(48).toString('base64'))),
  );
  const file = openSync(path, 'w');
  for (let block = 0; block * KEYS_PER_BLOCK < count; block++) {
    const text = commands.slice(0, count - block * KEYS_PER_BLOCK).join('');
    writeSync(file, text.replaceAll(BLOCK, String(block).padStart(BLOCK.length, '0')));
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

async function measureRound(pool, count, commands) {
  const [file, place] = ['dump.rdb', 'place'].map((name) => join(pool.directory, name));
  for (const path of [file, place]) rmSync(path, { recursive: true, force: true });
  const start = () => pool.start(engineOf(engine), ['repl-diskless-sync-delay 0']);
  const cli = (server, args, input) =>
    measure(server, 'redis-cli', ['-p', server.address.port, ...args], input);
  const vedette = (server, ...args) =>
    measure(server, process.execPath, [VEDETTE, ...args, '--server', `127.0.0.1:${server.address.port}`]);
  const end = async (server) => {
    if ((await server.call('DBSIZE')) !== count) throw new Error('Keys are missing');
    await server.kill();
  };
  const source = await start();
  const pipe = await cli(source, ['--pipe', '--pipe-timeout', 0], commands);
  // The first snapshot of a server runs before V8 has compiled its code. That disadvantage goes to vedette.
  const backup = await vedette(source, 'backup', '--to', place);
  const rdb = await cli(source, ['--rdb', file]);
  await end(source);
  const target = await start();
  const restore = await vedette(target, 'restore', '--from', place);
  await end(target);
  return {
    'redis-cli --rdb': rdb,
    'vedette backup': backup,
    'redis-cli --pipe': pipe,
    'vedette restore': restore,
  };
}

async function compare(pool, count) {
  const commands = join(pool.directory, 'commands');
  writeCommands(commands, count);
  const results = [];
  while (results.length < rounds) results.push(await measureRound(pool, count, commands));
  const rows = Object.entries(results[0]).map(([command, figures]) => ({
    command,
    ...Object.fromEntries(
      Object.keys(figures).map((name) => [name, median(results, (round) => round[command][name])]),
    ),
  }));
  for (const ours of [1, 3]) rows[ours].ratio = rows[ours - 1].seconds / rows[ours].seconds;
  printTable(`${count} keys on ${engine}, load ${loadavg()[0].toFixed(1)}`, rows);
}

for (const count of keys) await withPool((pool) => compare(pool, count));
