import { expect, test } from 'vitest';
import { checkWrites } from '../../../../../../src/apps/vedette/compare/program/write-markers.js';
import type { Write } from '../../../../../../src/apps/vedette/compare/program/recorded-traffic.js';

/** Up to eight writes. @param bits those of the writes that have survived, from the left */
function check(changes: readonly Partial<Write>[], bits: number, mayBeEvicted = false) {
  const usual = {
    shard: 0,
    database: 0,
    activity: 'RPUSH jobs',
    digest: null,
    reply: 'success',
    mayBeLost: true,
    isMarked: true,
  } as const;
  const writes = changes.map((change, number) => ({ number, changeCounts: [], ...usual, ...change }));
  const markers = { bitmap: String.fromCharCode(bits), mayBeEvicted };
  return checkWrites({ writes, unpairedWrites: 0 }, ({ database }) => (database === 0 ? markers : undefined));
}

test.each([
  [false, { lostWrites: [0, 1, 4, 5], unchecked: {} }],
  [true, { lostWrites: [4, 5], unchecked: { evicted: 2 } }],
])(
  'a missing marker is a lost write only if no eviction can have taken it (evictions: %s)',
  (evicts, expected) => {
    const { lostWrites, unchecked } = check(Array<Partial<Write>>(8).fill({}), 0b0011_0011, evicts);
    expect({ lostWrites, unchecked }).toEqual(expected);
  },
);

test('each write that cannot be checked has a reason', () => {
  const { lostWrites, unchecked } = check([{ shard: null }, { database: 1 }, { isMarked: false }], 0);
  expect([lostWrites, unchecked]).toEqual([[], { keyless: 1, unreadable: 1, refused: 1 }]);
});

const unanswered = { digest: 'a', reply: null, mayBeLost: false };

test.each<[string, Partial<Write>[], number, number, number]>([
  ['ran without a reply, and again', [unanswered, { digest: 'a' }], 0b1100_0000, 1, 0],
  ['did not survive its first run', [unanswered, { digest: 'a' }], 0b0100_0000, 0, 0],
  ['was not repeated', [unanswered, { digest: 'b' }], 0b1100_0000, 0, 0],
  ['is sent routinely', [{ digest: 'a' }, unanswered, { digest: 'a' }], 0b1110_0000, 0, 1],
  ['changed nothing the second time', [unanswered, { digest: 'a', changeCounts: [7, 8] }], 0b1100_0000, 0, 0],
  [
    'could not be measured the second time',
    [unanswered, { digest: 'a', changeCounts: [NaN, NaN] }],
    0b1100_0000,
    1,
    0,
  ],
  ['was measured across a snapshot', [unanswered, { digest: 'a', changeCounts: [7, 1] }], 0b1100_0000, 1, 0],
  ['found nothing the second time', [unanswered, { digest: 'a', mayBeLost: false }], 0b1100_0000, 0, 0],
  ['was refused first', [{ ...unanswered, reply: 'error' }, { digest: 'a' }], 0b1100_0000, 0, 0],
])('the repetitions of a write that %s', (_title, writes, bits, count, possible) => {
  expect(check(writes, bits).repeats).toMatchObject({ count, possible });
});

test('a repetition names its command and keys, and whether it was seen to change data', () => {
  expect(check([unanswered, { digest: 'a', changeCounts: [7, 9] }], 0b1100_0000).repeats).toMatchObject({
    command: 'RPUSH jobs',
    hasChangedData: true,
  });
});
