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
  expect(Math.round((server.replicationOffset - server.knobs.streamWindowBytes) / MIB)).toBe(0);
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
