/** Values that are built in bulk equal those that commands build element by element. */
import { describe, expect, it } from 'vitest';
import { withFooter } from '../../../../src/persistence/rdb/dump-payload.js';
import { ValueTypeCode } from '../../../../src/rdb/format.js';
import { RdbOutput } from '../../../../src/rdb/output.js';
import { ReplicationWorld } from '../../../support/replication-world.js';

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
