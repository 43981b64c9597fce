/**
 * Records the folders of members of `vedette serve`, and an archive of backups. Each function writes into `target`, and returns
 * a description of the contents. released-files.mjs calls them.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { startServer } from '../dist/index.js';
import { ServedMembers } from '../test/support/served-members.mjs';
import { FAR_FUTURE_MS } from './released-extensions.mjs';
import { until } from './released-groups.mjs';

const VEDETTE = fileURLToPath(new URL('../bin/vedette', import.meta.url));
const NUMBERS = [1, 2, 3];
const PORT = 7411;
const SERVER_DISTANCE = 10_000;

/** The folders `1` to `3` of a group whose master was killed and came back. They are copied as after a power failure. */
export async function recordMembers(target, { hasWitness }) {
  const group = new ServedMembers(PORT);
  const holders = hasWitness ? [1, 2] : NUMBERS;
  const flags = hasWitness ? ['--witness', group.nameOf(3)] : [];
  const clients = [];
  const connect = (number, port) => {
    const client = new Redis({ host: group.hostOf(number), port, password: 'secret' });
    // The client of the killed member connects again.
    client.on('error', () => undefined);
    clients.push(client);
    return client;
  };
  try {
    for (const number of NUMBERS) group.start(number, holders, ...flags);
    await group.untilReady(...NUMBERS);
    const servers = new Map(holders.map((number) => [number, connect(number, PORT + SERVER_DISTANCE)]));
    const masterNumber = async () => {
      for (const [number, server] of servers) if ((await server.role())[0] === 'master') return number;
      throw new Error('The group has no master');
    };
    const first = await masterNumber();
    const client = connect(first === 1 ? 2 : 1, PORT);
    await write(client, 'before');
    await client.wait(holders.length - 1, 0);
    for (const pid of group.pidsOf(first)) process.kill(pid, 'SIGKILL');
    await group.members.get(first).exit;
    await write(client, 'without');
    group.start(first, holders, ...flags);
    await group.untilReady(...NUMBERS);
    await write(client, 'after');
    await client.call('WAITAOF', 1, holders.length - 1, 0);
    const master = await masterNumber();
    if (master === first) throw new Error('There was no failover');
    const keys = (await client.keys('*:counter')).sort();
    const counters = Object.fromEntries(
      await Promise.all(keys.map(async (key) => [key, await client.get(key)])),
    );
    const pids = NUMBERS.flatMap((number) => group.pidsOf(number));
    for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal);
    for (const number of NUMBERS) await group.members.get(number).exit;
    for (const number of NUMBERS) copyMember(group.folderOf(number), join(target, String(number)));
    const { id } = JSON.parse(readFileSync(join(target, '1', 'member', 'member.json'), 'utf8')).group;
    return { port: PORT, password: 'secret', group: id, master, holders, counters };
  } finally {
    for (const client of clients) client.disconnect();
    await group.close();
  }
}

function copyMember(from, to) {
  cpSync(from, to, { recursive: true, filter: (path) => !/\.(log|lock)$/.test(path) });
  for (const part of ['server', 'sentinel'].map((kind) => join(to, 'member', `${kind}.conf`))) {
    if (existsSync(part)) writeFileSync(part, readFileSync(part, 'latin1').replaceAll(from, '.'), 'latin1');
  }
}

/** An archive with a single backup, the stream of a follower with a FLUSHALL, and a second single backup. */
export async function recordArchive(work, target) {
  const server = await startServer({ processes: true, dir: work, directives: ['enable-debug-command yes'] });
  const source = ['--server', `${server.host}:${server.port}`, '--to', target];
  const moments = [];
  const listing = async () => JSON.parse(await run('backups', target, '--json'));
  const mark = async (name) => {
    const digest = await server.call('DEBUG', 'DIGEST');
    // The stream has a checkpoint each few seconds, and the moment needs one on both sides.
    const newestAfter = async (ms) => {
      await until(async () => newestMs(await listing()) > ms);
      return newestMs(await listing());
    };
    const untilMs = await newestAfter(Date.now() + 1000);
    await newestAfter(untilMs);
    moments.push({ name, untilMs, digest, keyCount: await server.call('DBSIZE') });
  };
  const backUp = async (name) => {
    await run('backup', ...source);
    const [digest, keyCount] = [await server.call('DEBUG', 'DIGEST'), await server.call('DBSIZE')];
    moments.push({ name, untilMs: newestMs(await listing()), digest, keyCount });
  };
  let follower;
  try {
    await write(server, 'single');
    await server.call(
      'FUNCTION',
      'LOAD',
      "#!lua name=kept\nredis.register_function('one', function() return 1 end)",
    );
    await backUp('first single backup');
    await write(server, 'unfollowed');
    follower = spawn(process.execPath, [VEDETTE, 'backup', ...source, '--follow', '--keep', '36500d'], {
      stdio: 'ignore',
    });
    await mark('start of the follower');
    await write(server, 'stream');
    await mark('stream');
    await server.call('FLUSHALL');
    await write(server, 'flushed');
    await mark('after FLUSHALL');
    follower.kill();
    await once(follower, 'exit');
    await write(server, 'last');
    await backUp('second single backup');
  } finally {
    follower?.kill();
    await server.stop();
  }
  return { moments, listing: { ...(await listing()), place: '.' } };
}

function newestMs({ windows }) {
  return Math.max(...windows.map(({ toMs }) => toMs));
}

async function run(...args) {
  return (await promisify(execFile)(process.execPath, [VEDETTE, ...args])).stdout;
}

async function write(server, prefix) {
  for (let count = 0; count < 3; count++) await server.call('INCR', `${prefix}:counter`);
  await server.call('RPUSH', `${prefix}:list`, 'a', 'b', 'c');
  await server.call('HSET', `${prefix}:hash`, 'field', 'value');
  await server.call('SET', `${prefix}:expiring`, 'value', 'PXAT', FAR_FUTURE_MS);
}
