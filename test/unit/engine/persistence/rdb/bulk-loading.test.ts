/** Values that are built in bulk equal those that commands build element by element. */
import { describe, expect, it } from 'vitest';
import { HashIndex } from '../../../../../src/data/keyspace/store/hash-index.js';
import { withFooter } from '../../../../../src/engine/persistence/rdb/dump-payload.js';
import { ValueTypeCode } from '../../../../../src/data/rdb/format.js';
import { RdbOutput } from '../../../../../src/data/rdb/output.js';
import { ReplicationWorld } from '../../../../support/replication-world.js';

type Pair = readonly [member: string, score: number];

function payloadOf(type: ValueTypeCode, write: (output: RdbOutput) => void): string {
  const output = new RdbOutput(false);
  output.byte(type);
  write(output);
  return withFooter(output.take(), 11).latin1Slice();
}

function pairsPayload(pairs: readonly Pair[]): string {
  return payloadOf(ValueTypeCode.SortedSet2, (output) => {
    output.lengthOf(pairs.length);
    for (const [member, score] of pairs) {
      output.string(member);
      output.double(score);
    }
  });
}

function listpackPayload(type: ValueTypeCode, elements: readonly string[]): string {
  return payloadOf(type, (output) => {
    for (const element of elements) output.listpack.append(element);
    output.endListpack();
  });
}

describe('a large sorted set of a snapshot', () => {
  // Three levels of the tree, with many equal scores.
  const ascending = Array.from({ length: 16_000 }, (_, i): Pair => [`m${100_000 + i}`, i >> 2]);
  const descending = ascending.toReversed();

  it.each([
    ['descends', descending],
    [
      'descends with exceptions',
      [...descending.filter((_, i) => i % 500 !== 7), ...descending.filter((_, i) => i % 500 === 7)],
    ],
    ['ascends', ascending],
  ])('has its order and ranks if the snapshot %s', (_, pairs) => {
    const world = new ReplicationWorld();
    const server = world.start('server');
    const connection = server.connect();
    server.send(connection, 'RESTORE', 'z', 0, pairsPayload(pairs));
    world.until(() => connection.replies().length > 0);
    expect(server.call('ZRANGE', 'z', 0, -1)).toEqual(ascending.map(([member]) => member));
    for (let rank = 0; rank < ascending.length; rank += 119)
      expect(server.call('ZRANK', 'z', ascending[rank][0])).toBe(rank);
    expect(server.call('ZREMRANGEBYRANK', 'z', 1, -2)).toBe(ascending.length - 2);
    expect(server.call('ZRANGE', 'z', 0, -1)).toEqual([ascending[0][0], descending[0][0]]);
  });

  it('is refused with a repeated member', () => {
    const server = new ReplicationWorld().start('server');
    const pairs: Pair[] = [...descending.slice(0, 300), [descending[5][0], -1]];
    server.call('RESTORE', 'z', 0, pairsPayload(pairs));
    expect(server.logged('Duplicate zset fields detected')).toHaveLength(1);
    expect(server.call('EXISTS', 'z')).toBe(0);
  });
});

describe('a large collection of a snapshot', () => {
  it.each([
    [ValueTypeCode.Set, 1, 'Duplicate set members detected'],
    [ValueTypeCode.Hash, 2, 'Duplicate hash fields detected'],
  ])('of type %i is refused with a repeated member, wherever that is', (type, stride, reason) => {
    const server = new ReplicationWorld().start('server');
    for (const repeated of [1, 100, 640, 998, 999]) {
      const payload = payloadOf(type, (output) => {
        output.lengthOf(1000);
        for (let i = 0; i < 1000 * stride; i++) output.string(`m${i === repeated * stride ? i - stride : i}`);
      });
      server.call('RESTORE', 'key', 0, payload);
    }
    expect(server.logged(reason)).toHaveLength(5);
    expect(server.call('EXISTS', 'key')).toBe(0);
  });

  it.each([-2, -1, 7])('a list with list-max-listpack-size %i has its elements and can change', (setting) => {
    const server = new ReplicationWorld().start('server');
    server.call('CONFIG', 'SET', 'list-max-listpack-size', setting);
    const elements = Array.from({ length: 5000 }, (_, i) =>
      i < 3000 ? String(i % 100) : `${i}`.padEnd(i % 300, '.'),
    );
    for (let i = 0; i < elements.length; i += 500)
      server.call('RPUSH', 'list', ...elements.slice(i, i + 500));
    server.call('DEBUG', 'RELOAD');
    expect(server.call('LRANGE', 'list', 0, -1)).toEqual(elements);
    expect(server.call('LINDEX', 'list', 4321)).toBe(elements[4321]);
    server.call('LTRIM', 'list', 2998, 3001);
    expect(server.call('LRANGE', 'list', 0, -1)).toEqual(elements.slice(2998, 3002));
  });
});

describe('an index with an announced size', () => {
  it.each([30_000, 1000, 2 ** 53])(
    'finds its references, and grows with them if the size is %i',
    (announced) => {
      const index = new HashIndex();
      index.expect(announced);
      const hashOf = (reference: number): number => Math.imul(reference, 0x9e3779b1);
      for (let reference = 1; reference <= 30_000; reference++) index.insert(hashOf(reference), reference);
      const found: number[] = [];
      index.scan(0, Infinity, found);
      expect(new Set(found).size).toBe(30_000);
      expect(
        found.every((each) => index.referenceAt(hashOf(each), index.find(hashOf(each), -1)) === each),
      ).toBe(true);
      expect(index.sizeBytes).toBeLessThan(30_000 * 100);
    },
  );
});

describe('RESTORE with REPLACE', () => {
  it('reports a new key, and drops the old expire time', () => {
    const world = new ReplicationWorld();
    const server = world.start('server');
    const listener = server.connect();
    server.call('SET', 'h', 'old', 'EX', 100);
    server.call('CONFIG', 'SET', 'notify-keyspace-events', 'Kgn');
    server.send(listener, 'SUBSCRIBE', '__keyspace@0__:h');
    server.call('RESTORE', 'h', 0, listpackPayload(ValueTypeCode.HashListpack, ['f', 'v']), 'REPLACE');
    const heard: unknown[] = [];
    world.until(() => heard.push(...listener.replies()) >= 3);
    expect(heard.slice(1, 3)).toEqual(
      ['new', 'restore'].map((event) => ['message', '__keyspace@0__:h', event]),
    );
    expect([server.call('HGETALL', 'h'), server.call('TTL', 'h')]).toEqual([['f', 'v'], -1]);
  });
});

describe('a listpack', () => {
  it('gives a sorted set its order, whatever the order of its own', () => {
    const server = new ReplicationWorld().start('server');
    const elements = ['b', '1', 'a', '1', 'c', '-0', 'd', '-inf'];
    server.call('RESTORE', 'z', 0, listpackPayload(ValueTypeCode.SortedSetListpack, elements));
    expect(server.call('ZRANGE', 'z', 0, -1, 'WITHSCORES')).toEqual([
      'd',
      '-inf',
      'c',
      '0',
      'a',
      '1',
      'b',
      '1',
    ]);
  });

  it('keeps integers of every width', () => {
    const server = new ReplicationWorld().start('server');
    const powers = [0, 7, 12, 15, 23, 31, 53, 63].map((bits) => 1n << BigInt(bits));
    const elements = powers.flatMap((power) => [-power, power - 1n, -power - 1n, power]).map(String);
    const pairs = elements.flatMap((element, i) => [`f${i}`, element]);
    server.call('RESTORE', 'h', 0, listpackPayload(ValueTypeCode.HashListpack, pairs));
    expect(server.call('HVALS', 'h')).toEqual(elements);
  });
});
