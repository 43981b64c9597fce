/** The decisions of `fix` about an open slot, case by case. */
import { describe, expect, test } from 'vitest';
import {
  decideOpenSlot,
  classifyClaims,
  withMostKeys,
  type SlotClaim,
} from '../../../../../../src/apps/vedette-cli/cluster/plan/open-slot-repair-plan.js';

interface Case {
  readonly owner: string;
  readonly migrating?: readonly string[];
  readonly importing?: readonly string[];
  readonly intendedTarget?: string;
  readonly keys?: Readonly<Record<string, number>>;
}

function decide({ owner, migrating = [], importing = [], intendedTarget, keys = {} }: Case) {
  return decideOpenSlot({
    owner,
    migrating,
    importing,
    intendedTarget: intendedTarget ?? null,
    keyCount: (node) => keys[node] ?? 0,
  });
}

describe('an open slot', () => {
  test.each<[string, Case, object]>([
    [
      'one node migrating and one importing: the move is finished',
      { owner: 'a', migrating: ['a'], importing: ['b'], keys: { a: 3, b: 2 } },
      { kind: 'finish-move', source: 'a', target: 'b' },
    ],
    [
      'only importing nodes: all keys go to the owner',
      { owner: 'a', importing: ['b', 'c'], keys: { b: 1 } },
      { kind: 'gather-at-owner', from: ['b', 'c'] },
    ],
    [
      'importing at the owner itself: only the keys of other nodes move',
      { owner: 'a', importing: ['a', 'b'] },
      { kind: 'gather-at-owner', from: ['b'] },
    ],
    [
      'several importing nodes without keys: the move to the intended target is finished',
      { owner: 'a', migrating: ['a'], importing: ['b', 'c'], intendedTarget: 'c' },
      { kind: 'finish-move-and-close', source: 'a', target: 'c', close: ['b'] },
    ],
    [
      'several importing nodes without the intended target: the slot is closed everywhere',
      { owner: 'a', migrating: ['a'], importing: ['b', 'c'], intendedTarget: 'd' },
      { kind: 'close-everywhere', nodes: ['a', 'b', 'c'] },
    ],
    [
      'several importing nodes, one of them with keys: the correct values are unknown',
      { owner: 'a', migrating: ['a'], importing: ['b', 'c'], intendedTarget: 'c', keys: { b: 1 } },
      { kind: 'unknown' },
    ],
    [
      'only migrating at the owner: the slot stays there',
      { owner: 'a', migrating: ['a'], keys: { a: 7 } },
      { kind: 'close-at-source', node: 'a' },
    ],
    [
      'migrating at a node without keys that is not the owner: the slot is closed there',
      { owner: 'b', migrating: ['a'] },
      { kind: 'close-at-source', node: 'a' },
    ],
    [
      'migrating at a node with keys that is not the owner: the repair is unknown',
      { owner: 'b', migrating: ['a'], keys: { a: 1 } },
      { kind: 'unknown' },
    ],
    [
      'two migrating nodes: the repair is unknown',
      { owner: 'a', migrating: ['a', 'b'] },
      { kind: 'unknown' },
    ],
    ['open only at its new owner: the slot is closed already', { owner: 'a' }, { kind: 'done' }],
  ])('%s', (_, facts, expected) => {
    expect(decide(facts)).toEqual(expected);
  });
});

function claim(node: string, facts: Partial<SlotClaim<string>> = {}): SlotClaim<string> {
  return { node, ownsSlot: false, keyCount: 0, isMigrating: false, isImporting: false, ...facts };
}

describe('the roles of the nodes with an open slot', () => {
  test('the only node that claims the slot is the owner if no other node has keys', () => {
    const parties = classifyClaims([
      claim('a', { ownsSlot: true, isMigrating: true, keyCount: 5 }),
      claim('b', { isImporting: true }),
      claim('c'),
    ]);
    expect(parties).toEqual({
      owners: ['a'],
      owner: 'a',
      migrating: ['a'],
      importing: ['b'],
      unexpectedHolders: [],
    });
  });

  test('the node that claims the slot stays the owner if both ends of a move have keys', () => {
    const parties = classifyClaims([
      claim('a', { ownsSlot: true }),
      claim('b', { isImporting: true, keyCount: 1 }),
    ]);
    expect(parties).toMatchObject({ owners: ['a'], owner: 'a', importing: ['b'] });
  });

  test('a target that has taken the slot is the owner, although the source still claims it', () => {
    const parties = classifyClaims([
      claim('a', { ownsSlot: true, isMigrating: true }),
      claim('b', { ownsSlot: true }),
    ]);
    expect(parties).toMatchObject({ owners: ['a', 'b'], owner: 'b' });
  });

  test('a node that has keys without an open slot counts as importing', () => {
    const parties = classifyClaims([
      claim('a', { ownsSlot: true, isMigrating: true }),
      claim('b', { keyCount: 2 }),
    ]);
    expect(parties).toMatchObject({ owner: 'a', importing: ['b'], unexpectedHolders: ['b'] });
  });

  test('the node with the most keys, or the first of equals, is chosen as the owner', () => {
    expect(
      withMostKeys([claim('a', { keyCount: 1 }), claim('b', { keyCount: 4 }), claim('c', { keyCount: 4 })]),
    ).toBe('b');
    expect(withMostKeys([claim('a'), claim('b')])).toBe('a');
    expect(withMostKeys([])).toBeNull();
  });
});
