/**
 * Measures the initial copy of `vedette migrate follow` against a full synchronization between two Redis servers, the peak memory of
 * the command, and the pause of the cutover. Sizes are the source's `used_memory`. Of ten keys eight are random strings, one is
 * such a string with an expiry time, and one is a hash of five fields. The target is one server without persistence, like the Redis
 * replica, or with `--members 3` a group of `vedette serve`. The table has the medians of the rounds.
 *
 *   npm run bench -- migration [--megabytes 200,2000] [--value-bytes 100] [--rounds 3] [--members 0] [--engine stock]
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { ServedMembers } from '../support/served-members.ts';
import {
  bytesOf,
  cpuNs,
  engineOf,
  median,
  printTable,
  readOptions,
  run,
  until,
  using,
  withPool,
} from './support/harness.mjs';

const VEDETTE = resolve(import.meta.dirname, '../../bin/vedette');
const MB = 1024 * 1024;
const MEMBER_PORT = 6379;
const FILL = `local block, size, letters = ARGV[1], tonumber(ARGV[2]), {}
for i = 1, 5000 + size do letters[i] = string.char(math.random(48, 122)) end
local text = table.concat(letters)
for i = 1, 5000 do
  local key, value = 'key:' .. block .. ':' .. i, text:sub(i, i + size - 1)
  if i % 10 == 1 then redis.call('SET', key, value, 'EX', 86400)
  elseif i % 10 > 0 then redis.call('SET', key, value)
  else for field = 0, 4 do redis.call('HSET', key, 'field' .. field, value:sub(field * size / 5 + 1, (field + 1) * size / 5)) end end
end`;
const options = readOptions({
  megabytes: [200, 2000],
  'value-bytes': 100,
  rounds: 3,
  members: 0,
  engine: 'stock',
});
const nameOf = ({ address }) => `${address.host}:${address.port}`;

async function synchronize(pool, source) {
  const replica = await pool.start(engineOf(options.engine));
  const startMs = performance.now();
  await replica.call('REPLICAOF', source.address.host, String(source.address.port));
  await until(async () => (await replica.info('master_link_status', 'replication')) === 'up');
  return (performance.now() - startMs) / 1000;
}

async function migrate(source, target) {
  const args = (step) => ['migrate', step, '--from', nameOf(source), '--to', target, '--json'];
  const startMs = performance.now();
  const child = spawn(VEDETTE, args('follow'), { stdio: ['ignore', 'pipe', 'inherit'] });
  const exit = once(child, 'exit');
  try {
    for await (const line of createInterface(child.stdout)) {
      const { event, keys } = JSON.parse(line);
      if (event !== 'copied') continue;
      const figures = {
        'copy s': (performance.now() - startMs) / 1000,
        'own CPU s': cpuNs(child) / 1e9,
        'peak MB': bytesOf(child, 'VmHWM') / MB,
      };
      if (keys !== (await source.call('DBSIZE'))) throw new Error('Keys are missing');
      const { stdout } = await run(VEDETTE, ...args('cutover'));
      await source.call('CONFIG', 'SET', 'min-replicas-to-write', '0');
      return { keys, ...figures, 'pause ms': JSON.parse(stdout.trim().split('\n').at(-1)).pauseMs };
    }
    throw new Error('The migration has failed');
  } finally {
    child.kill();
    await exit;
  }
}

function withTarget(use) {
  if (options.members === 0) return withPool(async (pool) => use(nameOf(await pool.start('vedette'))));
  return using(new ServedMembers(MEMBER_PORT), async (members) => {
    const numbers = Array.from({ length: options.members }, (_, index) => index + 1);
    for (const number of numbers) members.start(number, numbers);
    await members.untilReady(...numbers);
    return await use(`redis://:${members.environment.VEDETTE_PASSWORD}@${members.nameOf(1)}`);
  });
}

async function measure(pool, megabytes) {
  const source = await pool.start(engineOf(options.engine), ['repl-diskless-sync-delay 0']);
  for (let block = 0; Number(await source.info('used_memory', 'memory')) < megabytes * MB; block++)
    await source.call('EVAL', FILL, '0', String(block), String(options['value-bytes']));
  const rounds = [];
  while (rounds.length < options.rounds) {
    const seconds = await withPool((replicas) => synchronize(replicas, source));
    const { keys, ...figures } = await withTarget((target) => migrate(source, target));
    rounds.push({ MB: megabytes, keys, 'Redis s': seconds, ratio: figures['copy s'] / seconds, ...figures });
  }
  return Object.fromEntries(
    Object.keys(rounds[0]).map((name) => [name, median(rounds, (round) => round[name])]),
  );
}

const rows = [];
for (const megabytes of options.megabytes) rows.push(await withPool((pool) => measure(pool, megabytes)));
printTable(`From ${options.engine}, load ${loadavg()[0].toFixed(1)}`, rows);
