/** Elections end on disks that work, however slowly. The time is virtual. */
import { expect, test } from 'vitest';
import type { Layout } from '../../../simulation/bursts/voters.js';
import { BareGroup } from '../../../support/bare-group.js';

const TIMEOUT_MS = 3000;
/** The first two attempts only show that the disks are slow. */
const SYNCS = 24;

const kill = (group: BareGroup): void => group.each('a', 'kill');
const freeze = (group: BareGroup): void => group.each('a', 'freeze');
const restartBesideOne = (group: BareGroup): void => {
  group.each('ac', 'kill');
  group.each('a', 'start');
};

test.each<[number, string, string, Partial<Layout>, (group: BareGroup) => void]>([
  [1500, 'b', 'the master is killed', {}, kill],
  [4000, 'abc', 'the master is killed', {}, kill],
  [1500, 'abc', 'the master is frozen', {}, freeze],
  [1500, 'a', 'the master restarts without c', {}, restartBesideOne],
  [1500, 'b', 'the master restarts without c', {}, restartBesideOne],
  [1500, 'b', 'the master is killed beside the witness w', { shape: 'witness' }, kill],
  [1500, 'w', 'the master is killed beside the witness w', { shape: 'witness' }, kill],
  [1500, 'abcde', 'the master of five is killed', { shape: 'five' }, kill],
  [600, 'abc', 'the master of a shard is killed', { shape: 'shard' }, kill],
  // As in Redis, a node is silent while it saves nodes.conf.
  [1500, 'abcxy', 'the master of a shard is killed', { shape: 'shard', timeoutMs: 10_000 }, kill],
])('an fsync takes %i ms at %s, and %s', (syncMs, slow, _event, layout, fail) => {
  const directives = [
    `min-replicas-acknowledge-timeout ${(layout.timeoutMs ?? TIMEOUT_MS) + 1000}`,
    ...(layout.shape === 'shard' ? ['cluster-down-when-refused yes'] : []),
  ];
  const group = new BareGroup({ timeoutMs: TIMEOUT_MS, directives, ...layout });
  for (const name of slow) group.virtualWorld.host(name).disk.syncLatency = syncMs;
  fail(group);
  expect(group.write()).toBeLessThan(TIMEOUT_MS + SYNCS * syncMs);
});
