/** A durable group whose clients write faster than its replicas can follow. */
import { describe, expect, test } from 'vitest';
import { BareGroup } from '../../../support/bare-group.js';
import { VirtualClient } from '../../../support/proxied-cluster.js';
import { makeSlow } from '../../../support/slow-commands.js';

const MIB = 1024 * 1024;
const SMALL_LIMITS = ['client-output-buffer-limit replica 1mb 256kb 60', 'repl-backlog-size 256kb'];
const UNION = 'SUNIONSTORE {a}union {a}set';
const times = <Item>(count: number, item: Item): Item[] => new Array<Item>(count).fill(item);

function connect(group: BareGroup, name: string, server = 'a'): VirtualClient {
  return new VirtualClient(group, name, { host: group.address(server), port: 6379 });
}

function sendUnions(group: BareGroup, count: number): VirtualClient {
  const writer = connect(group, 'writer');
  writer.call('SADD {a}set member');
  writer.send(...times(count, UNION));
  return writer;
}

const droppedCount = (group: BareGroup): number =>
  group.service('a').server.statistics.outputLimitDisconnections;

describe.each(['three', 'witness', 'shard'] as const)('in the layout "%s"', (shape) => {
  test('a write above the output limit drops no replica', () => {
    const group = new BareGroup({ shape, directives: SMALL_LIMITS });
    expect(connect(group, 'writer').call(['SET', 'key', 'x'.repeat(8 * MIB)])).toBe('OK');
    group.advance(2000);
    expect([droppedCount(group), group.masters]).toEqual([0, ['a']]);
  });

  test('slow replicas slow the writer down, and another client waits for little of its work', () => {
    const group = new BareGroup({ shape });
    makeSlow('sunionstore', ({ kind }) => (kind === 'master' ? 20 : 10));
    const writer = sendUnions(group, 500);
    group.advance(4000);
    expect(group.write()).toBeLessThan(250);
    expect(writer.take(500)).toEqual(times(500, 1));
    expect(group.masters).toEqual(['a']);
  });
});

test('the master executes the next slow write while the replicas replay the last one', () => {
  const group = new BareGroup();
  makeSlow('sunionstore', 200);
  const startMs = group.nowMs;
  sendUnions(group, 20).take(20);
  expect(group.nowMs - startMs).toBeLessThan(1.3 * 20 * 200);
});

test('the master keeps no more than its window for replicas that do not read', () => {
  const group = new BareGroup({ directives: SMALL_LIMITS });
  const { server } = group.service('a');
  const writer = connect(group, 'writer');
  group.each('bc', 'freeze');
  writer.send(...times(24, ['SET', 'key', 'x'.repeat(MIB)]));
  group.advance(1000);
  expect(Math.round((server.propagation.streamOffset - server.knobs.streamWindowBytes) / MIB)).toBe(0);
  expect(group.call('a', 'PING')).toBe('PONG');
  group.resume('b');
  expect(writer.take(24)).toEqual(times(24, 'OK'));
  // No write depends on the replica that is still frozen.
  expect(droppedCount(group)).toBe(1);
});

test('throttled clients get an answer when the quorum is lost', () => {
  const group = new BareGroup();
  makeSlow('sunionstore', 10);
  sendUnions(group, 500);
  group.each('bc', 'freeze');
  group.advance(500);
  expect(connect(group, 'other').codes('SET key value')).toEqual([
    expect.stringMatching(/NOREPLICAS|NOTLEADING/),
  ]);
});

test('a replica answers while it replays a long backlog, and has all of it afterwards', () => {
  const group = new BareGroup();
  const { server } = group.service('c');
  const callers = makeSlow('sunionstore', (client) => (client.server === server ? 20 : 0));
  sendUnions(group, 300).take(300);
  group.advance(100);
  expect(connect(group, 'checker', 'c').call('PING')).toBe('PONG');
  const replayed = (): number => callers.filter((client) => client.server === server).length;
  expect(replayed()).toBeLessThan(30);
  group.kill('a');
  group.write();
  expect(replayed()).toBe(300);
});

test('a deposed master drops its queued work', () => {
  const group = new BareGroup();
  const callers = makeSlow('smembers', 25);
  const reader = connect(group, 'reader');
  reader.send(...times(2000, 'SMEMBERS set'));
  group.advance(200);
  group.pause('a');
  group.untilHolds(() => group.masters.some((name) => name !== 'a'));
  group.resume('a');
  group.advance(10_000);
  expect(reader.isClosed).toBe(true);
  expect(callers.length).toBeLessThan(50);
});

test('a large write that waits for the replicas is an overload', () => {
  const group = new BareGroup();
  const { runQueue } = group.service('a').server;
  makeSlow('set', ({ kind }) => (kind === 'master' ? 400 : 0));
  const writer = connect(group, 'writer');
  writer.send(...times(8, ['SET', 'key', 'x'.repeat(MIB)]));
  group.advance(2000);
  expect(runQueue.overload?.command).toBe('set');
  writer.take(8);
  group.advance(2000);
  expect(runQueue.overload).toBeNull();
});

test('replicas get the result of an expensive union, and repeat a cheap one', () => {
  const group = new BareGroup();
  const callers = makeSlow('zunionstore', 0);
  const writer = connect(group, 'writer');
  writer.call(['ZADD', 'day', ...times(1000, 0).flatMap((_, index) => [`${index / 7}`, `member:${index}`])]);
  for (const [count, runs] of [
    [2, 3],
    [300, 1],
  ]) {
    writer.call('SET sum old EX 100');
    expect(writer.call(['ZUNIONSTORE', 'sum', `${count}`, ...times(count, 'day')])).toBe(1000);
    group.advance(100);
    const [master, replica] = ['a', 'c'].map((name) => [
      group.call(name, 'ZRANGE', 'sum', 0, -1, 'WITHSCORES'),
      group.call(name, 'TTL', 'sum'),
    ]);
    expect([replica, callers.splice(0).length]).toEqual([master, runs]);
  }
});

test('a replica answers while it replays the writes that arrived during its full resynchronization', () => {
  const group = new BareGroup({ directives: ['key-load-delay 20000'] });
  connect(group, 'filler').pipeline(...times(50, 0).map((_, index) => `SET filler:${index} x`));
  group.join();
  const name = group.names.at(-1)!;
  const { server } = group.service(name);
  const callers = makeSlow('sunionstore', (client) => (client.server === server ? 20 : 0));
  const replayed = (): number => callers.filter((client) => client.server === server).length;
  group.untilHolds(() => server.persistenceStatus.loading !== null && server.role !== 'master');
  sendUnions(group, 100).take(100);
  expect(replayed()).toBe(0);
  group.untilHolds(() => replayed() > 0);
  expect(connect(group, 'checker', name).call('PING')).toBe('PONG');
  expect(replayed()).toBeLessThan(30);
  group.untilHolds(() => replayed() === 100);
});

test('huge writes reach the replicas in order, alone and in a transaction', () => {
  const group = new BareGroup({ shape: 'witness' });
  const [first, second] = ['x', 'y'].map((letter) => ['APPEND', 'key', letter.repeat(17 * MIB)]);
  connect(group, 'writer').pipeline(first, 'MULTI', 'APPEND key 1', second, 'APPEND key 2', 'EXEC');
  const ranges = [
    [17 * MIB - 1, 17 * MIB + 1],
    [34 * MIB, -1],
  ];
  expect(ranges.map(([from, to]) => group.call('b', 'GETRANGE', 'key', from, to))).toEqual(['x1y', 'y2']);
});
