/**
 * Records the directories of members of `vedette serve`, and an archive of backups. Each function writes into `target`, and returns
 * a description of the contents.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { Redis } from 'ioredis';
import { startServer } from '#built/index.js';
import { ServedMembers } from '../../support/served-members.ts';
import { FAR_FUTURE_MS } from './extensions.ts';
import { until } from './groups.ts';
import { runUntilRequest } from './interruption.ts';

const VEDETTE = fileURLToPath(new URL('../../../bin/vedette', import.meta.url));
export const PORT = 7411;
const [PROXY_DISTANCE, SERVER_DISTANCE] = [1000, 10_000];

/** The file of `--config`. Commands override its first two lines. */
const DIRECTIVES = [
  'maxmemory-policy volatile-lru',
  'user retired on >retired ~* +@all',
  'user reader on >reader ~* +@read',
  'slowlog-max-len 77',
];
/** The changes while all members run, and those that the killed member misses. */
const CHANGES = {
  before: ['ACL SETUSER app on >app ~before:* &news.* +@read', 'CONFIG SET maxmemory-policy allkeys-lru'],
  without: ['ACL DELUSER retired', 'ACL SETUSER nobody off', 'CONFIG SET notify-keyspace-events Ex'],
};
const SETTINGS = ['maxmemory-policy', 'notify-keyspace-events', 'slowlog-max-len'];

interface GroupOptions {
  readonly hasWitness?: boolean;
  readonly isCluster?: boolean;
  readonly isStopped?: boolean;
  readonly shardCount?: number;
  readonly goalShardCount?: number;
}

/** The output of `vedette backups --json`. */
interface Listing {
  readonly windows: readonly { readonly toMs: number }[];
}

/**
 * The directories `1` to `3` of a group, or `1` to `9` of a cluster. A master was killed and came back, and the users, the settings and
 * the members' secret have changed. The directories are copied as after a power failure, or with `isStopped` after an orderly stop.
 * With `goalShardCount` a resharding was interrupted between two slot moves.
 */
export async function recordMembers(target: string, options: GroupOptions = {}): Promise<object> {
  const { hasWitness, isCluster = false, isStopped, shardCount, goalShardCount } = options;
  const group = new ServedMembers(PORT);
  const numbers = Array.from({ length: isCluster ? 9 : 3 }, (_, index) => index + 1);
  const holders = hasWitness ? [1, 2] : numbers;
  const [serverPort, proxyPort] = isCluster ? [PORT, PORT + PROXY_DISTANCE] : [PORT + SERVER_DISTANCE, PORT];
  const configuration = join(group.directory, 'further.conf');
  const flags = ['--config', configuration];
  if (hasWitness) flags.push('--witness', group.nameOf(3));
  if (isCluster) flags.push('--cluster');
  if (shardCount !== undefined) flags.push('--shards', String(shardCount));
  const clients: Redis[] = [];
  const connect = (number: number, port: number): Redis => {
    const client = new Redis({
      host: group.hostOf(number),
      port,
      password: 'secret',
      maxRetriesPerRequest: null,
    });
    // The client of the killed member connects again.
    client.on('error', () => undefined);
    clients.push(client);
    return client;
  };
  try {
    writeFileSync(configuration, `${DIRECTIVES.join('\n')}\n`);
    for (const number of numbers) group.start(number, holders, ...flags);
    await group.untilReady(...numbers);
    const servers = new Map(holders.map((number) => [number, connect(number, serverPort)]));
    const isMaster = async (number: number) => (await servers.get(number)!.role())[0] === 'master';
    const first = holders[(await Promise.all(holders.map(isMaster))).indexOf(true)];
    const other = first === 1 ? 2 : 1;
    const client = connect(other, proxyPort);
    const replicaCount = hasWitness ? 1 : 2;
    await write(client, 'before');
    await change(client, CHANGES.before);
    const { status, output } = await group.run('group', 'rotate-secret', group.nameOf(other));
    if (status !== 0) throw new Error(output);
    await client.wait(replicaCount, 0);
    for (const pid of group.pidsOf(first)) process.kill(pid, 'SIGKILL');
    await group.members.get(first)!.exit;
    await write(client, 'without');
    await change(client, CHANGES.without);
    group.start(first, holders, ...flags);
    await group.untilReady(...numbers);
    // The masters of shards return to their machines.
    if (!isCluster && shardCount === undefined && (await isMaster(first)))
      throw new Error('There was no failover');
    await write(client, 'after');
    if (goalShardCount !== undefined) {
      const args = ['group', 'reshard', group.nameOf(other), '--shards', String(goalShardCount)];
      await runUntilRequest(args, group.environment, /MIGRATESLOTS/, 2);
    }
    await client.call('WAITAOF', 1, replicaCount, 0);
    const contents = await describeContents(client);

    if (isStopped) await Promise.all(numbers.map((number) => group.stop(number)));
    else await killAtOnce(group, numbers);
    for (const number of numbers) copyMember(group, number, join(target, String(number)));
    const state = readFileSync(join(target, '1', 'member', 'member.json'), 'utf8');
    const { id } = (JSON.parse(state) as { group: { id: string } }).group;
    const directives = DIRECTIVES;
    const shape = { holders, isCluster, shardCount, goalShardCount };
    return { port: PORT, password: 'secret', group: id, ...shape, directives, ...contents };
  } finally {
    for (const client of clients) client.disconnect();
    await group.close();
  }
}

/** A change is refused while a master is being replaced, and may be sent again. */
async function change(client: Redis, commands: readonly string[]): Promise<void> {
  const isTaken = (command: string) =>
    client.call(...(command.split(' ') as [string, ...string[]])).catch((error: Error) => {
      if (!/^(TRYAGAIN|INCOMPLETE)/.test(error.message)) throw error;
      return null;
    });
  for (const command of commands) await until(async () => (await isTaken(command)) !== null);
}

async function describeContents(client: Redis): Promise<object> {
  const valuesOf = async (names: readonly string[], read: (name: string) => Promise<unknown>) =>
    Object.fromEntries(await Promise.all(names.map(async (name) => [name, await read(name)] as const)));
  return {
    counters: await valuesOf((await client.keys('*:counter')).sort(), (key) => client.get(key)),
    // The other users belong to the members, and a later release may give them other rights.
    users: (await client.acl('LIST')).filter((line) => !/^user (default|vedette-)/.test(line)),
    settings: await valuesOf(SETTINGS, async (name) => ((await client.config('GET', name)) as string[])[1]),
  };
}

export async function killAtOnce(group: ServedMembers, numbers: readonly number[]): Promise<void> {
  const pids = numbers.flatMap((number) => group.pidsOf(number));
  for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal);
  for (const number of numbers) await group.members.get(number)!.exit;
}

export function copyMember(group: ServedMembers, number: number, to: string): void {
  const from = group.folderOf(number);
  cpSync(from, to, { recursive: true, filter: (path) => !/\.(log|lock)$/.test(path) });
  for (const name of readdirSync(to, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.conf')) continue;
    const part = join(to, name);
    const text = readFileSync(part, 'latin1').replaceAll(from, '.').replaceAll(group.directory, '..');
    writeFileSync(part, text, 'latin1');
  }
}

/** An archive with a single backup, the stream of a follower with a FLUSHALL, and a second single backup. */
export async function recordArchive(target: string, work: string): Promise<object> {
  const server = await startServer({ processes: true, dir: work, directives: ['enable-debug-command yes'] });
  const source = ['--server', `${server.host}:${server.port}`, '--to', target];
  const moments: object[] = [];
  const listing = async () => JSON.parse(await run('backups', target, '--json')) as Listing;
  const mark = async (name: string): Promise<void> => {
    const digest = await server.call('DEBUG', 'DIGEST');
    // The stream has a checkpoint each few seconds, and the moment needs one on both sides.
    const newestAfter = async (ms: number): Promise<number> => {
      await until(async () => newestMs(await listing()) > ms);
      return newestMs(await listing());
    };
    const untilMs = await newestAfter(Date.now() + 1000);
    await newestAfter(untilMs);
    moments.push({ name, untilMs, digest, keyCount: await server.call('DBSIZE') });
  };
  const backUp = async (name: string): Promise<void> => {
    await run('backup', ...source);
    const [digest, keyCount] = [await server.call('DEBUG', 'DIGEST'), await server.call('DBSIZE')];
    moments.push({ name, untilMs: newestMs(await listing()), digest, keyCount });
  };
  let follower: ChildProcess | undefined;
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

/** An encrypted archive of a member, with a snapshot, the stream, users and settings. Its key is generated for this record alone. */
export async function recordEncryptedArchive(target: string): Promise<object> {
  const group = new ServedMembers(PORT);
  const identity = await generateIdentity();
  const flags = ['--backup', target, '--backup-encrypt-to', await identityToRecipient(identity)];
  const client = new Redis({ host: group.hostOf(1), port: PORT, password: 'secret', lazyConnect: true });
  const untilArchived = (ms: number): Promise<void> =>
    until(async () => {
      const { status, output } = await group.run('backups', target, '--json');
      return status === 0 && newestMs(JSON.parse(output) as Listing) > ms;
    });
  let contents: object;
  try {
    group.start(1, [1]);
    await group.untilReady(1);
    await write(client, 'snapshot');
    await change(client, CHANGES.before);
    client.disconnect();
    await group.stop(1);
    group.start(1, [1], ...flags);
    await group.untilReady(1);
    await untilArchived(Date.now());
    await client.connect();
    await write(client, 'stream');
    await untilArchived(Date.now() + 1000);
    contents = await describeContents(client);
  } finally {
    client.disconnect();
    await group.close();
  }
  return { identity, ...contents };
}

function newestMs({ windows }: Listing): number {
  return Math.max(...windows.map(({ toMs }) => toMs));
}

async function run(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [VEDETTE, ...args])).stdout;
}

export async function write(
  server: { call(command: string, ...args: (string | number)[]): Promise<unknown> },
  prefix: string,
): Promise<void> {
  for (let count = 0; count < 3; count++) await server.call('INCR', `${prefix}:counter`);
  await server.call('RPUSH', `${prefix}:list`, 'a', 'b', 'c');
  await server.call('HSET', `${prefix}:hash`, 'field', 'value');
  await server.call('SET', `${prefix}:expiring`, 'value', 'PXAT', FAR_FUTURE_MS);
}
