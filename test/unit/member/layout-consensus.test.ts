/** Members propose different layouts, and see each other's votes late or not at all. */
import { expect, test } from 'vitest';
import { SeededRandom } from '../../../src/base/platform/virtual/seeded-random.js';
import { decideConsensus } from '../../../src/member/decisions/layout-consensus.js';
import type { LayoutVote, ShardedLayout } from '../../../src/member/model/layout.js';
import { parseMemberName } from '../../../src/member/model/member-list.js';

const names = ['a', 'b', 'c', 'newcomer'].map((host) => parseMemberName(host));
const committed: ShardedLayout = {
  version: 1,
  firstOwners: [],
  shards: [],
  machines: names.slice(0, 3),
  isChanging: false,
};
const proposals = names.map((_, index) => ({ ...committed, version: 2, firstOwners: [`${index}`] }));
const SEEDS = Array.from({ length: 300 }, (_, seed) => seed);
const CHAOTIC_STEPS = 150;

/** The number of different layouts that are committed. @param store what a member keeps of its vote */
function commitCount(seed: number, store = (vote: LayoutVote) => vote): number {
  const random = new SeededRandom(`${seed}`);
  const histories = names.map((): LayoutVote[] => []);
  const commits = new Set<ShardedLayout>();
  for (let step = 0; step < CHAOTIC_STEPS + 100; step++) {
    const isCalm = step >= CHAOTIC_STEPS;
    const own = random.integer(names.length);
    const reports = names.flatMap((name, index) => {
      if (isCalm || index === own) return { name, layoutVote: histories[index].at(-1) };
      return random.chance(0.4) ? [] : { name, layoutVote: histories[index].at(-1 - random.integer(2)) };
    });
    const mayOutbid = !isCalm && random.chance(0.2);
    const next = decideConsensus({
      self: names[own],
      committed,
      reports,
      proposal: proposals[own],
      mayOutbid,
    });
    if (next.kind === 'vote') histories[own].push(store(next.vote));
    if (next.kind === 'commit') commits.add(next.layout);
  }
  return commits.size;
}

test('exactly one of several concurrent layouts is committed', () => {
  expect(SEEDS.filter((seed) => commitCount(seed) !== 1)).toEqual([]);
});

test('these schedules commit two layouts if a new promise forgets the accepted one', () => {
  const forgetful = (vote: LayoutVote): LayoutVote =>
    vote.accepted?.ballot.round === vote.promised.round ? vote : { ...vote, accepted: undefined };
  expect(SEEDS.some((seed) => commitCount(seed, forgetful) > 1)).toBe(true);
});
