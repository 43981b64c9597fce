/**
 * Writes the files of this version to test/compatibility/VERSION-COMMIT/, with a description of their contents: a snapshot, an
 * append-only log, an ACL file, sentinel.conf, nodes.conf, and the directories of released-groups.mjs,
 * released-extensions.mjs, released-members.mjs and released-migrations.mjs.
 * `npm run release:record` runs it for a release. A test opens the files with every later version.
 */
import {
  cpSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCluster, startSentinelTopology, startServer } from '../dist/index.js';
import { FAR_FUTURE_MS, recordDialect, recordSessions } from './released-extensions.mjs';
import { releaseFolder, ROOT } from './released-folder.mjs';
import {
  recordDiskBacklog,
  recordDurableGroup,
  recordDurableMessages,
  recordImport,
  recordReplication,
  until,
} from './released-groups.mjs';
import { recordArchive, recordEncryptedArchive, recordMembers } from './released-members.mjs';
import { recordMigrations } from './released-migrations.mjs';

const target = releaseFolder();
const work = mkdtempSync(join(tmpdir(), 'vedette-files-'));
try {
  rmSync(join(target, 'files'), { recursive: true, force: true });
  mkdirSync(join(target, 'files'), { recursive: true });
  const contents = {
    data: await writeData(),
    sentinel: await writeSentinel(),
    cluster: await writeCluster(),
    replication: await recordReplication(...folders('replication')),
    'disk-backlog': await recordDiskBacklog(...folders('disk-backlog')),
    durable: await recordDurableGroup(...folders('durable')),
    import: await recordImport(...folders('import')),
    'redis-dialect': await recordDialect(...folders('redis-dialect'), 'redis'),
    'valkey-dialect': await recordDialect(...folders('valkey-dialect'), 'valkey'),
    sessions: await recordSessions(...folders('sessions')),
    members: await recordMembers(join(target, 'files', 'members')),
    'stopped-members': await recordMembers(join(target, 'files', 'stopped-members'), { isStopped: true }),
    witness: await recordMembers(join(target, 'files', 'witness'), { hasWitness: true }),
    'cluster-members': await recordMembers(join(target, 'files', 'cluster-members'), { isCluster: true }),
    'sharded-members': await recordMembers(join(target, 'files', 'sharded-members'), { shardCount: 2 }),
    'resharding-members': await recordMembers(join(target, 'files', 'resharding-members'), {
      shardCount: 2,
      goalShardCount: 3,
    }),
    migrations: await recordMigrations(join(target, 'files', 'migrations')),
    archive: await recordArchive(...folders('archive')),
    'encrypted-archive': await recordEncryptedArchive(join(target, 'files', 'encrypted-archive')),
  };
  const messages = await recordDurableMessages(join(work, 'messages'));
  writeFileSync(join(target, 'durable-messages.json'), `${JSON.stringify(messages, null, 2)}\n`);
  writeFileSync(join(target, 'contents.json'), `${JSON.stringify(contents, null, 1)}\n`);
  checkPortable();
} finally {
  rmSync(work, { recursive: true, force: true });
}

/** Git keeps no empty folder, Windows refuses some names, and a path of this machine means nothing on another one. */
function checkPortable() {
  for (const name of readdirSync(target, { recursive: true, encoding: 'utf8' })) {
    const path = join(target, name);
    if (!/^[\w./-]+$/.test(name)) throw new Error(`${path} has a name that some systems refuse`);
    if (lstatSync(path).isDirectory()) {
      if (readdirSync(path).length === 0) throw new Error(`${path} is an empty folder`);
    } else if ([`${tmpdir()}/`, ROOT].some((local) => readFileSync(path).includes(local))) {
      throw new Error(`${path} has a path of this machine`);
    }
  }
}

/** Writes a dataset with every type and encoding, as a snapshot and as a log with a base file and an increment. */
async function writeData() {
  const directory = join(work, 'data');
  const directives = ['appendonly yes', 'enable-debug-command yes', `aclfile ${join(work, 'users.acl')}`];
  writeFileSync(join(work, 'users.acl'), '');
  const server = await startServer({ processes: true, dir: directory, directives });
  try {
    await fill(server, 'base');
    await server.call('BGREWRITEAOF');
    await until(async () => /aof_rewrite_in_progress:0\r/.test(await server.call('INFO', 'persistence')));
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
    const [, configuredDirectory] = await server.call('CONFIG', 'GET', 'dir');
    copy(configuredDirectory, 'dump.rdb', 'appendonlydir');
    copy(work, 'users.acl');
    return {
      digest: await server.call('DEBUG', 'DIGEST'),
      keyCounts: keyCounts(await server.call('INFO', 'keyspace')),
      functions: await server.call('FUNCTION', 'LIST', 'WITHCODE'),
      users: await server.call('ACL', 'LIST'),
    };
  } finally {
    await server.stop();
  }
}

/** Extracts lines such as `db0:keys=32`. */
function keyCounts(section) {
  return section.match(/^db\d+:keys=\d+/gm);
}

async function fill(server, prefix) {
  const call = (command, name, ...args) => server.call(command, `${prefix}:${name}`, ...args);
  const numbers = (count) => Array.from({ length: count }, (_, index) => index + 1);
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
async function writeSentinel() {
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
    copyFound(directory, /sentinel-1.member\.conf$/, 'sentinel.conf');
    return contents;
  } finally {
    await topology.stop();
  }
}

async function currentEpoch(sentinel) {
  const [fields] = await sentinel.call('SENTINEL', 'MASTERS');
  return fields[fields.indexOf('config-epoch') + 1];
}

/** Writes the nodes.conf of a cluster node that is moving a slot. */
async function writeCluster() {
  const directory = join(work, 'cluster');
  const cluster = await startCluster({ processes: true, dir: directory });
  try {
    const [first, second] = cluster.members;
    const target = await second.call('CLUSTER', 'MYID');
    await first.call('CLUSTER', 'SETSLOT', 7, 'MIGRATING', target);
    await first.call('CLUSTER', 'SAVECONFIG');
    const nodes = await first.call('CLUSTER', 'NODES');
    copyFound(directory, /node-1.nodes[^/]*\.conf$/, 'nodes.conf');
    return { id: await first.call('CLUSTER', 'MYID'), nodes };
  } finally {
    await cluster.stop();
  }
}

function copy(from, ...names) {
  for (const name of names) cpSync(join(from, name), join(target, 'files', name), { recursive: true });
}

function copyFound(directory, pattern, name) {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const path = paths.find((candidate) => pattern.test(candidate));
  if (path === undefined) throw new Error(`No ${name} among ${paths.join(', ')}`);
  const text = readFileSync(join(directory, path), 'utf8').replaceAll(work, '.');
  writeFileSync(join(target, 'files', name), text);
}

/** The folder in which servers run, and the one for their recorded files. */
function folders(name) {
  return [join(work, name), join(target, 'files', name)];
}
