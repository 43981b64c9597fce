/** A master of a durable group that is cut off from its replicas, while sentinels and clients reach it. */
import { describe, expect, it } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

/** The reply to PING on a connection that is named like a sentinel's. */
function pingAsSentinel(group: Group, name: string): string {
  const replies: unknown[] = [];
  const link = group.client(name, replies);
  link.send(['CLIENT', 'SETNAME', 'sentinel-0a1b2c3d-cmd'], null);
  link.send(['PING'], (reply) => replies.push(reply));
  group.until(() => replies.length > 0);
  link.close();
  return String(replies[0]);
}

function untilIsolated(group: Group): void {
  group.untilHolds(() => group.info('a').durable_isolated === '1', 5000);
}

describe('a master without its replicas', () => {
  it.each<[string, (group: Group) => () => void]>([
    ['both ways', (group) => group.virtualWorld.network.partition(['a'], ['b', 'c'])],
    ['from the master', (group) => group.virtualWorld.network.partitionOneWay(['a'], ['b', 'c'])],
    ['to the master', (group) => group.virtualWorld.network.partitionOneWay(['b', 'c'], ['a'])],
  ])('is down for sentinels alone while packets are lost %s', (_title, cut) => {
    const group = new Group(['a', 'b', 'c']);
    const heal = cut(group);
    group.send('a', ['SET', 'key', 'value'], () => undefined);
    untilIsolated(group);
    expect(pingAsSentinel(group, 'a')).toContain('NOREPLICAS');
    expect(group.call('a', 'PING')).toBe('PONG');
    expect(String(group.call('a', 'SET', 'key', 'other'))).toContain('NOREPLICAS');
    heal();
    group.untilWrites('a', 1000);
    expect(pingAsSentinel(group, 'a')).toBe('PONG');
  });

  it('stays up for sentinels if the other members could not go on without it', () => {
    const group = new Group(['a', 'b']);
    group.kill('b');
    untilIsolated(group);
    expect(pingAsSentinel(group, 'a')).toBe('PONG');
  });

  it('stays up for sentinels while a member only needs their order to follow it', () => {
    const group = new Group(['a', 'b', 'c']);
    group.kill('a');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.advance(5000);
    expect(pingAsSentinel(group, 'b')).toBe('PONG');
  });

  it('stays up for sentinels while the mode is off at its replicas', () => {
    const group = new Group(['a', 'b', 'c']);
    for (const name of ['b', 'c']) group.call(name, 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 0);
    group.advance(3000);
    expect(pingAsSentinel(group, 'a')).toBe('PONG');
  });

  it('follows its successor as soon as it reaches it', () => {
    const group = new Group(['a', 'b', 'c']);
    const heal = group.virtualWorld.network.partition(['a'], ['b', 'c']);
    untilIsolated(group);
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('c', 'b');
    heal();
    group.untilUp('a');
    group.untilSafe('b');
  });

  it('disconnects its clients, so that they ask the sentinels again', () => {
    const group = new Group(['a', 'b', 'c']);
    const connect = (...command: string[]): unknown[] => {
      const replies: unknown[] = [];
      group.client('a', replies).send(command, (reply) => replies.push(reply));
      group.advance(100);
      return replies;
    };
    const before = [connect('GET', 'key'), connect('SUBSCRIBE', 'news'), connect('BLPOP', 'list', '0')];
    const monitoring = connect('INFO');
    group.virtualWorld.network.partition(['a'], ['b', 'c']);
    untilIsolated(group);
    expect(connect('SET', 'key', 'value')).toEqual([
      expect.objectContaining({ code: 'NOREPLICAS' }),
      'closed',
    ]);
    expect(connect('SUBSCRIBE', 'news')).toEqual(['closed']);
    expect(before.map((replies) => replies.at(-1))).toEqual(['closed', 'closed', 'closed']);
    expect(monitoring).toHaveLength(1);
  });
});

describe('a master behind a slow link', () => {
  const LARGE = 'x'.repeat(2_000_000);

  /** About 300 kB per second reach each replica. */
  function slowGroup(): Group {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'CONFIG', 'SET', 'min-replicas-acknowledge-timeout', 30_000);
    const { network } = group.virtualWorld;
    network.socketBufferBytes = 16_384;
    network.setLatency(['a'], ['b', 'c'], { minMs: 50, maxMs: 50 });
    return group;
  }

  it('keeps its replicas while one command takes seconds to reach them', () => {
    const group = slowGroup();
    const replies: unknown[] = [];
    group.send('a', ['SET', 'key', LARGE], (reply) => replies.push(reply));
    group.advance(4000);
    expect(replies).toEqual([]);
    expect(pingAsSentinel(group, 'a')).toBe('PONG');
    group.untilHolds(() => replies.length > 0, 20_000);
    expect(replies).toEqual(['OK']);
  });

  it('is isolated when the rest of that command is lost', () => {
    const group = slowGroup();
    group.send('a', ['SET', 'key', LARGE], () => undefined);
    group.advance(2000);
    group.virtualWorld.network.partitionOneWay(['a'], ['b', 'c']);
    untilIsolated(group);
    expect(pingAsSentinel(group, 'a')).toContain('NOREPLICAS');
  });
});
