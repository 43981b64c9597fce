import { describe, expect, test } from 'vitest';
import { parseMemberName, type MemberName } from '../../../../src/member/model/member-list.js';
import type { Report } from '../../../../src/member/model/report.js';
import { areEmptied, planOf } from '../../../../src/apps/vedette/serve/rebalancing-plan.js';

const shardOf = (shard: number): MemberName[] =>
  [0, 1, 2].map((index) => parseMemberName(`s${shard}-${index}`));
const listOf = (shards: number): MemberName[] =>
  Array.from({ length: shards }, (_, shard) => shardOf(shard)).flat();

/** The reports of a whole cluster whose shards have these numbers of slots. The first member of a shard is its master. */
function cluster(...slots: number[]): Report[] {
  const shards = slots.map((_, shard) => ({ members: shardOf(shard) }));
  const common = {
    list: { names: listOf(slots.length), witnesses: [], isCluster: true },
    group: { layout: { version: 1, shards, firstOwners: [] } },
    isReady: true,
  };
  return shards.flatMap(({ members }, shard) =>
    members.map((name, index) => {
      const isLeading = index === 0;
      const node = { id: `${shard}${index}`, slots: isLeading ? slots[shard] : 0 };
      const server = { master: isLeading ? null : members[0], isLeading, counts: true, node };
      return { ...common, name, server } as unknown as Report;
    }),
  );
}

const THREE = [5461, 5462, 5461];
const FOUR = [4096, 4096, 4096, 4096];

describe('before a rollout', () => {
  test('no slot moves unless a shard leaves, even if members are down', () => {
    expect(planOf(cluster(...THREE).slice(4), listOf(3), 'before')).toBeNull();
    expect(planOf(cluster(16_000, 300, 84), listOf(4), 'before')).toBeNull();
  });

  test('the shard that leaves gives up its slots when all members are ready', () => {
    expect(planOf(cluster(...FOUR), listOf(3), 'before')).toMatchObject({
      weights: ['00=1', '10=1', '20=1', '30=0'],
      leaving: shardOf(3),
    });
    expect(planOf(cluster(...FOUR).slice(0, 9), listOf(3), 'before')).toBe('s3-0:6379 is not ready');
  });

  test('a shard is empty only if the others report all slots', () => {
    expect(areEmptied(cluster(...THREE, 0), shardOf(3))).toBe(true);
    expect(areEmptied(cluster(5461, 5461, 5461, 1), shardOf(3))).toBe(false);
    expect(areEmptied(cluster(...FOUR).slice(0, 9), shardOf(3))).toBe(false);
  });
});

describe('after a rollout', () => {
  test('slots wait for the new list', () => {
    expect(planOf(cluster(...THREE), listOf(4), 'after')).toBe('s0-0:6379 still has another list of members');
  });

  test.each([[[...THREE, 0]], [[4096, 5462, 5461, 1365]]])(
    'shards with %j slots get even shares',
    (slots) => {
      expect(planOf(cluster(...slots), listOf(4), 'after')).toMatchObject({
        weights: ['00=1', '10=1', '20=1', '30=1'],
      });
    },
  );

  test('an even cluster is left alone', () => {
    expect(planOf(cluster(...THREE), listOf(3), 'after')).toBeNull();
  });
});
