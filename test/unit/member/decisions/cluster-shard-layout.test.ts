import { describe, expect, test } from 'vitest';
import { sizeOf } from '../../../../src/member/decisions/durable-mode-switch.js';
import {
  firstSlots,
  leavingShards,
  nextLayout,
} from '../../../../src/member/decisions/cluster-shard-layout.js';
import { checkedList, parseMemberName, type MemberName } from '../../../../src/member/model/member-list.js';
import type { Layout } from '../../../../src/member/model/status-report.js';

/** The letter of a name is its zone. */
const names = (text: string): MemberName[] =>
  text
    .split(' ')
    .filter(Boolean)
    .map((word) => parseMemberName(word));
const zoneOf = (name: MemberName): string => name[0];
const shown = ({ shards }: Pick<Layout, 'shards'>): string[] =>
  shards.map(({ members }) => members.join(' ').replaceAll(':6379', ''));
const next = (layout: Layout, list: string, isDrained = false): Layout =>
  nextLayout(
    layout,
    names(list),
    zoneOf,
    () => '',
    () => isDrained,
  );
const NINE = 'a1 a2 a3 b1 b2 b3 c1 c2 c3';
const first = next({ version: 0, shards: [], firstOwners: [] }, NINE);

describe('the layout of a cluster', () => {
  test('has one copy of each shard, and one preferred master, in each zone', () => {
    expect(shown(first)).toEqual(['a1 b1 c1', 'b2 c2 a2', 'c3 a3 b3']);
    expect([0, 1, 2].map((index) => firstSlots(index, 3))).toEqual([
      [0, 5460],
      [5461, 10922],
      [10923, 16383],
    ]);
  });

  test('makes a shard of three new members, and leaves fewer as spares', () => {
    expect(next(first, `${NINE} a4 b4`)).toBe(first);
    expect(shown(next(first, `${NINE} a4 b4 c4`))).toEqual([...shown(first), 'a4 b4 c4']);
  });

  test('gives the place of an unlisted member to a new one of a missing zone', () => {
    expect(shown(next(first, 'a2 a3 b1 b3 c1 c2 c3 b9 a9'))).toEqual(['a9 b1 c1', 'b9 c2 a2', 'c3 a3 b3']);
  });

  test('makes shards only of members with the same label, also if their zones are the same', () => {
    const labeled = (layout: Layout, list: string): Layout =>
      nextLayout(
        layout,
        names(list),
        zoneOf,
        (name) => name[1],
        () => false,
      );
    const list = 'a1 b1 c1 a2 a2x b2 c3 d3 a3';
    const layout = labeled({ version: 0, shards: [], firstOwners: [] }, list);
    expect(shown(layout)).toEqual(['a1 b1 c1', 'b2 a2 a2x', 'c3 d3 a3']);
    expect(labeled(layout, `${list} a4 b4 c5`)).toBe(layout);
    expect(shown(labeled(layout, `${list.replace('a1 ', '')} a4 b1x`))[0]).toBe('b1x b1 c1');
  });

  test('drops the shard that loses most members when it has no slots, and uses its other member', () => {
    const grown = next(first, `${NINE} a4 b4 c4`);
    const list = 'a2 a3 b1 b2 b3 c1 c2 c3 a4';
    expect(shown({ shards: leavingShards(grown, names(list)) })).toEqual(['a4 b4 c4']);
    expect(next(grown, list)).toBe(grown);
    expect(shown(next(grown, list, true))).toEqual(['a4 b1 c1', 'b2 c2 a2', 'c3 a3 b3']);
  });
});

describe('a list of members', () => {
  test.each([
    ['a', '', 0, 1],
    ['a b', '', 1, 2],
    ['a b', 'c', 1, 2],
    ['a b c', 'c', 1, 2],
    ['a b c', '', 1, 2],
    ['a b c d e', '', 2, 3],
  ])(
    'of "%s" with the witness "%s" needs %i replicas and %i sentinels',
    (members, witnesses, acknowledgements, quorum) => {
      expect(sizeOf(checkedList(names(members), names(witnesses), false))).toEqual({
        acknowledgements,
        quorum,
      });
    },
  );

  test.each([
    ['a b A:6379', false, 'has a:6379 twice'],
    ['a:7000 a:9000', false, 'would both use a:9000'],
    ['a:50000', false, 'a port from 1 to 45535'],
    ['a b"c', false, 'is not HOST or HOST:PORT'],
    ['a b c', true, 'needs 9 members'],
  ])('"%s" is refused', (members, isCluster, problem) => {
    expect(() => checkedList(names(members), [], isCluster)).toThrow(problem);
  });
});
