/** Groups that elect by themselves, without sentinels, when the master's port refuses connections. */
import { describe, expect, it } from 'vitest';
import { BareGroup } from '../../../support/bare-group.js';

const LAYOUT = { timeoutMs: 3000, slowestSyncMs: 2 };
/** The lease and a few round trips, in virtual time. It is less than any period of polls or retries after the lease. */
const ELECTION_MS = 90;

function expectQuickSuccessor(group: BareGroup): void {
  const term = group.stateOf('a')!.status().promised.number;
  group.each('a', 'kill');
  group.advance(ELECTION_MS);
  expect(group.masters.map((name) => group.stateOf(name)!.status().promised.number)).toEqual([term + 1]);
  expect(group.write()).toBeLessThan(ELECTION_MS);
}

describe.each(['three', 'five', 'witness', 'unlisted'] as const)('in a group of the shape %s', (shape) => {
  it('a killed master is replaced at once, in one election', () => {
    expectQuickSuccessor(new BareGroup({ shape, ...LAYOUT }));
  });

  it('a master stays whose port refuses only one replica', () => {
    const group = new BareGroup({ shape, ...LAYOUT });
    const { promised } = group.stateOf('a')!.status();
    group.virtualWorld.network.reject(['b'], ['a']);
    group.advance(2 * LAYOUT.timeoutMs);
    group.write();
    expect([group.masters, group.stateOf('b')!.status().promised]).toEqual([['a'], promised]);
  });
});

it.each([
  ['three', 'b'],
  ['three', 'c'],
  ['witness', 'w'],
] as const)(
  'a killed master of the shape %s is replaced at once although %s notices it later',
  (shape, late) => {
    const group = new BareGroup({ shape, ...LAYOUT });
    group.advance(100);
    group.virtualWorld.network.setLatency(['a'], [late], late === 'w' ? 30 : 10);
    expectQuickSuccessor(group);
  },
);

it('the successor of a killed master does not wait for a voter that was silent before', () => {
  const group = new BareGroup({ shape: 'five', ...LAYOUT });
  group.each('e', 'freeze');
  group.advance(LAYOUT.timeoutMs);
  expectQuickSuccessor(group);
});

it('a master that refuses both replicas answers no read when its successor leads', () => {
  const group = new BareGroup(LAYOUT);
  group.virtualWorld.network.reject(['b', 'c'], ['a']);
  group.untilHolds(() => group.masters.some((name) => name !== 'a'), LAYOUT.timeoutMs / 2);
  expect(group.call('a', 'GET', 'key-1')).toBeInstanceOf(Error);
});
