import { expect, test } from 'vitest';
import { parseMemberName, type MemberName } from '../../../../../src/member/model/member-list.js';
import type { Report } from '../../../../../src/member/model/status-report.js';
import {
  expectRolledOut,
  goalsOfCluster,
  removesShards,
} from '../../../../../src/apps/vedette/reshard/desired-shard-states.js';
import { reportOf } from '../../../../support/reports.js';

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
      return reportOf(name, { master: isLeading ? null : members[0], isLeading, node }, common);
    }),
  );
}

const THREE = [5461, 5462, 5461];
const FOUR = [4096, 4096, 4096, 4096];

test('a rollout removes a shard only if the list lacks its members, even if members are down', () => {
  expect(removesShards(cluster(...THREE).slice(4), listOf(3))).toBe(false);
  expect(removesShards(cluster(16_000, 300, 84), listOf(4))).toBe(false);
  expect(removesShards(cluster(...FOUR), listOf(3))).toBe(true);
});

test('the shard that leaves is drained while it has a master', () => {
  const goals = goalsOfCluster(cluster(...FOUR).slice(0, 11), listOf(3));
  expect(goals.filter(({ isDraining }) => isDraining)).toMatchObject([{ master: { host: 's3-0' } }]);
  expect(() => goalsOfCluster(cluster(...FOUR).slice(0, 9), listOf(3))).toThrow(
    'the shard of s3-0 has no master',
  );
});

test('a list that takes the majority of a remaining shard is refused', () => {
  expect(() => goalsOfCluster(cluster(...THREE), listOf(4).slice(2))).toThrow('would lose two members');
});

test('a rollout is complete when all members are ready with the new list', () => {
  expect(() => expectRolledOut(cluster(...THREE), listOf(4))).toThrow('s0-0:6379 still has another list');
  expect(() => expectRolledOut(cluster(...FOUR).slice(0, 9), listOf(4))).toThrow('s3-0:6379 is not ready');
  expect(() => expectRolledOut(cluster(...FOUR), listOf(4))).not.toThrow();
});
