/** Members propose different layouts, and see each other's votes late or not at all. One may lose its disk. */
import { expect, test } from 'vitest';
import { SeededRandom } from '../../../../src/base/platform/virtual/seeded-random.js';
import { decideConsensus } from '../../../../src/member/decisions/shard-layout-consensus.js';
import type { Layout, LayoutVote, ShardedLayout } from '../../../../src/member/model/shard-layout.js';
import { parseMemberName } from '../../../../src/member/model/member-list.js';

const names = ['a', 'b', 'c', 'newcomer'].map((host) => parseMemberName(host));
const unrecorded: ShardedLayout = {
  version: 1,
  firstOwners: [],
  shards: [],
  machines: names.slice(0, 3),
  isChanging: false,
};
const recorded = {
  ...unrecorded,
  voters: unrecorded.machines.map((name, index) => ({ name, id: `${index}` })),
};
const SEEDS = Array.from({ length: 1000 }, (_, seed) => seed);
const CHAOTIC_STEPS = 150;

interface Conditions {
  readonly committed?: ShardedLayout;
  readonly losesDisk?: boolean;
  /** What a member keeps of its vote. */
  readonly store?: (vote: LayoutVote) => LayoutVote;
}

/** The number of different layouts that are committed. */
function commitCount(seed: number, { committed = recorded, losesDisk, store }: Conditions = {}): number {
  const random = new SeededRandom(`${seed}`);
  const histories = names.map((name, index) => [
    { name, id: `${index}`, layoutVote: undefined as LayoutVote | undefined },
  ]);
  const lossStep = losesDisk === true ? random.integer(40) : null;
  const proposals = new Map<string, Layout>();
  const commits = new Set<Layout>();
  for (let step = 0; step < CHAOTIC_STEPS + 100; step++) {
    const isCalm = step >= CHAOTIC_STEPS;
    const own = random.integer(names.length);
    if (step === lossStep) histories[own].push({ name: names[own], id: 'f', layoutVote: undefined });
    const self = histories[own].at(-1)!;
    const reports = histories.flatMap((history, index) => {
      if (isCalm || index === own) return history.at(-1)!;
      return random.chance(0.4) ? [] : (history.at(-1 - random.integer(2)) ?? history[0]);
    });
    const proposal = proposals.get(self.id) ?? { ...committed, version: 2, firstOwners: [self.id] };
    proposals.set(self.id, proposal);
    // The ballot of a lost disk stalls, so one more is needed.
    const mayOutbid = isCalm ? step < CHAOTIC_STEPS + 20 : random.chance(0.2);
    const next = decideConsensus({ self, committed, reports, proposal, mayOutbid });
    if (next.kind === 'vote') histories[own].push({ ...self, layoutVote: store?.(next.vote) ?? next.vote });
    if (next.kind === 'commit') commits.add(next.layout);
  }
  return commits.size;
}

test.each([false, true])(
  'exactly one of several concurrent layouts is committed (a disk is lost: %s)',
  (losesDisk) => {
    expect(SEEDS.filter((seed) => commitCount(seed, { losesDisk }) !== 1)).toEqual([]);
  },
);

test('these schedules commit two layouts if a new promise forgets the accepted one', () => {
  const store = (vote: LayoutVote): LayoutVote =>
    vote.accepted?.ballot.round === vote.promised.round ? vote : { ...vote, accepted: undefined };
  expect(SEEDS.some((seed) => commitCount(seed, { store }) > 1)).toBe(true);
});

test('these schedules commit two layouts if a member with a new disk counts like its former one', () => {
  expect(SEEDS.some((seed) => commitCount(seed, { committed: unrecorded, losesDisk: true }) > 1)).toBe(true);
});
