/** Records the classic files: a snapshot, an append-only log, an ACL file, sentinel.conf and nodes.conf. */
import { cpSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { startCluster, startSentinelTopology, startServer } from '#built/index.js';
import { FAR_FUTURE_MS } from './extensions.ts';
import { until, type Server } from './groups.ts';

/** Writes a dataset with every type and encoding, as a snapshot and as a log with a base file and an increment. */
export async function recordData(target: string, work: string): Promise<object> {
  const directory = join(work, 'data');
  const directives = ['appendonly yes', 'enable-debug-command yes', `aclfile ${join(work, 'users.acl')}`];
  writeFileSync(join(work, 'users.acl'), '');
  const server = await startServer({ processes: true, dir: directory, directives });
  try {
    await fill(server, 'base');
    await server.call('BGREWRITEAOF');
    await until(async () =>
      /aof_rewrite_in_progress:0\r/.test(String(await server.call('INFO', 'persistence'))),
    );
    await fill(server, 'increment');
    await server.call(
      'ACL',
      'SETUSER',
      'reader',
      'on',
      '>secret',
      '~cache:*',
      '%R~log:*',
      '&news.*',
      '+@read',
    );
    await server.call(
      'ACL',
      'SETUSER',
      'worker',
      'on',
      '>other',
      '~*',
      '-@all',
      '+get',
      '+config|get',
      '(~x +set)',
    );
    await server.call('ACL', 'SETUSER', 'app', 'on', 'nopass', "~it's:*", '+@read');
    await server.call('ACL', 'SETUSER', 'nobody', 'off', 'resetpass');
    await server.call('ACL', 'SAVE');
    await server.call('SAVE');
    const [, configuredDirectory] = (await server.call('CONFIG', 'GET', 'dir')) as string[];
    copy(target, configuredDirectory, 'dump.rdb', 'appendonlydir');
    copy(target, work, 'users.acl');
    return {
      digest: await server.call('DEBUG', 'DIGEST'),
      keyCounts: keyCounts(String(await server.call('INFO', 'keyspace'))),
      functions: await server.call('FUNCTION', 'LIST', 'WITHCODE'),
      users: await server.call('ACL', 'LIST'),
    };
  } finally {
    await server.stop();
  }
}

/** Extracts lines such as `db0:keys=32`. */
function keyCounts(section: string): string[] | null {
  return section.match(/^db\d+:keys=\d+/gm);
}

async function fill(server: Server, prefix: string): Promise<void> {
  const call = (command: string, name: string, ...args: (string | number)[]) =>
    server.call(command, `${prefix}:${name}`, ...args);
  const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
  for (const database of [0, 5]) {
    await server.call('SELECT', database);
    await call('SET', 'text', 'Grüße, with a blank');
    await call('SET', 'number', '-1234567890123');
    await call('SET', 'long', 'vedette '.repeat(200));
    await call('SET', 'expiring', 'value', 'PXAT', FAR_FUTURE_MS);
    await call('SETBIT', 'bits', 777, 1);
    await call('RPUSH', 'list', 'a', 17, 'c'.repeat(100));
    await call('RPUSH', 'long list', ...numbers(300).map((number) => `element ${number}`));
    await call('SADD', 'integers', ...numbers(20));
    await call('SADD', 'small set', 'a', 'b', 3);
    await call('SADD', 'large set', ...numbers(600));
    await call('HSET', 'small hash', 'field', 'value', 'count', 3);
    await call('HSET', 'large hash', ...numbers(300));
    await call('ZADD', 'small sorted set', '-inf', 'low', 1.5, 'middle', '+inf', 'high');
    await call('ZADD', 'large sorted set', ...numbers(150).flatMap((number) => [number / 8, `m${number}`]));
    await call('PFADD', 'cardinality', ...numbers(50));
    for (const number of numbers(12)) await call('XADD', 'stream', `${number}-1`, 'name', `entry ${number}`);
    await call('XDEL', 'stream', '3-1');
    await server.call('XGROUP', 'CREATE', `${prefix}:stream`, 'readers', '0');
    await server.call(
      'XREADGROUP',
      'GROUP',
      'readers',
      'alice',
      'COUNT',
      4,
      'STREAMS',
      `${prefix}:stream`,
      '>',
    );
  }
  await server.call('SELECT', 0);
  const library = `#!lua name=${prefix}\nredis.register_function('${prefix}', function(keys) return #keys end)`;
  await server.call('FUNCTION', 'LOAD', library);
}

/** Writes the configuration of a sentinel after a failover. */
export async function recordSentinel(target: string, work: string): Promise<object> {
  const directory = join(work, 'sentinels');
  const topology = await startSentinelTopology({ processes: true, dir: directory, guards: true });
  try {
    await (await topology.master()).kill();
    await topology.waitForFailover();
    const [sentinel] = topology.members.filter(({ role }) => role === 'sentinel');
    // The history of the group reaches the file later than the failover.
    await sentinel.call('SENTINEL', 'FLUSHCONFIG');
    const contents = {
      id: await sentinel.call('SENTINEL', 'MYID'),
      epoch: await currentEpoch(sentinel),
      address: await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'),
    };
    copyFound(directory, /sentinel-1.member\.conf$/, join(target, 'sentinel.conf'));
    return contents;
  } finally {
    await topology.stop();
  }
}

async function currentEpoch(sentinel: Server): Promise<string> {
  const [fields] = (await sentinel.call('SENTINEL', 'MASTERS')) as string[][];
  return fields[fields.indexOf('config-epoch') + 1];
}

/** Writes the nodes.conf of a cluster node that is moving a slot. */
export async function recordCluster(target: string, work: string): Promise<object> {
  const directory = join(work, 'cluster');
  const cluster = await startCluster({ processes: true, dir: directory });
  try {
    const [first, second] = cluster.members;
    const secondId = String(await second.call('CLUSTER', 'MYID'));
    await first.call('CLUSTER', 'SETSLOT', 7, 'MIGRATING', secondId);
    await first.call('CLUSTER', 'SAVECONFIG');
    const nodes = await first.call('CLUSTER', 'NODES');
    copyFound(directory, /node-1.nodes[^/]*\.conf$/, join(target, 'nodes.conf'));
    return { id: await first.call('CLUSTER', 'MYID'), nodes };
  } finally {
    await cluster.stop();
  }
}

function copy(target: string, from: string, ...names: string[]): void {
  for (const name of names) cpSync(join(from, name), join(target, name), { recursive: true });
}

function copyFound(directory: string, pattern: RegExp, to: string): void {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const path = paths.find((candidate) => pattern.test(candidate));
  if (path === undefined) throw new Error(`No ${pattern} among ${paths.join(', ')}`);
  const text = readFileSync(join(directory, path), 'utf8').replaceAll(dirname(directory), '.');
  writeFileSync(to, text);
}
