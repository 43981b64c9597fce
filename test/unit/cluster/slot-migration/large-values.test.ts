/** Values that exceed the limits for requests move to another shard, its replica and its AOF. */
import { afterEach, expect, test, vi } from 'vitest';
import { keySlot } from '../../../../src/base/resp/key-slot.js';
import { digestOfDatabases } from '../../../../src/engine/commands/debug/digest.js';
import { ClusterWorld } from '../../../support/cluster-world.js';

const SLOT = keySlot('{b}');
const LIMITS = ['proto-max-bulk-len', '1mb', 'client-query-buffer-limit', '1mb'];
const LONG_BYTES = 1_100_000;
const FILL = `
  for i = 1, 24 do
    local text = string.rep(string.char(64 + i), 50000)
    redis.call('RPUSH', '{b}list', text)
    redis.call('SADD', '{b}set', text)
    redis.call('ZADD', '{b}zset', i / 3, text)
    redis.call('HSET', '{b}hash', i, text)
    redis.call('XADD', '{b}stream', i .. '-1', 'field', text .. text)
  end
  redis.call('HPEXPIRE', '{b}hash', 900000, 'FIELDS', 2, 3, 4)
  redis.call('PEXPIRE', '{b}list', 900000)
  redis.call('XGROUP', 'CREATE', '{b}stream', 'group', 0)
  redis.call('XREADGROUP', 'GROUP', 'group', 'reader', 'COUNT', 9, 'STREAMS', '{b}stream', '>')
  redis.call('XTRIM', '{b}stream', 'MAXLEN', 22)
  redis.call('XDEL', '{b}stream', '5-1')`;

afterEach(() => void vi.restoreAllMocks());

function filled(...commands: readonly (readonly (string | number)[])[]): ClusterWorld {
  const cluster = ClusterWorld.of(2, 1, ['appendonly yes']);
  expect(cluster.call('m1', 'EVAL', FILL, 1, '{b}')).toBeNull();
  for (const command of commands) cluster.call('m1', ...command);
  for (const name of cluster.names) expect(cluster.call(name, 'CONFIG', 'SET', ...LIMITS)).toBe('OK');
  return cluster;
}

function move(cluster: ClusterWorld): { state: string; message: string } {
  cluster.call('m1', 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', SLOT, SLOT, 'NODE', cluster.id('m2'));
  const [entry] = cluster.cluster('m1').actions.slotMigrations.list;
  cluster.until(() => ['success', 'failed'].includes(entry.state), 10_000);
  cluster.advance(1500);
  return entry;
}

function digestAt(cluster: ClusterWorld, name: string): string {
  const { keyspace, platform } = cluster.service(name).server;
  return digestOfDatabases(keyspace.databases, platform.hash);
}

function detailsAt(cluster: ClusterWorld, name: string): unknown[] {
  const pending = cluster.call(name, 'XPENDING', '{b}stream', 'group', '-', '+', 20) as unknown[][];
  const info = cluster.call(name, 'XINFO', 'STREAM', '{b}stream') as unknown[];
  return [
    pending.map(([id, consumer, , count]) => [id, consumer, count]),
    ['length', 'max-deleted-entry-id', 'entries-added'].map((field) => info[info.indexOf(field) + 1]),
    cluster.call(name, 'XINFO', 'GROUPS', '{b}stream'),
    cluster.call(name, 'HPEXPIRETIME', '{b}hash', 'FIELDS', 2, 2, 3),
    cluster.call(name, 'PEXPIRETIME', '{b}list'),
  ];
}

function expectWholeMove(cluster: ClusterWorld): void {
  const [digest, details] = [digestAt(cluster, 'm1'), detailsAt(cluster, 'm1')];
  expect(move(cluster)).toMatchObject({ state: 'success' });
  expect([digestAt(cluster, 'm2'), digestAt(cluster, 'r2-1')]).toEqual([digest, digest]);
  expect(detailsAt(cluster, 'm2')).toEqual(details);
  for (const name of ['r2-1', 'm2']) cluster.kill(name);
  cluster.restart('m2');
  cluster.advance(1000);
  expect(digestAt(cluster, 'm2')).toBe(digest);
}

test('every type moves, also a string and an element from before the limits were lowered', () => {
  expectWholeMove(
    filled(['SETRANGE', '{b}text', LONG_BYTES, 'x'], ['RPUSH', '{b}list', 'x'.repeat(LONG_BYTES)]),
  );
});
