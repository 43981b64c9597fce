import { expect, it } from 'vitest';
import { ShardModel, type ShardBounds, type ShardRule } from './shards.js';

const THERE_AND_BACK: ShardBounds = { shards: 2, moves: 3, elections: 2 };
const ONWARDS: ShardBounds = { shards: 3, moves: 2, elections: 1 };

it.each([THERE_AND_BACK, ONWARDS])(
  'a slot keeps its key and one owner over $moves moves between $shards shards',
  (bounds) => {
    const { violation, trace, stateCount } = new ShardModel(bounds).search();
    expect(violation, trace).toBeNull();
    expect(stateCount).toBeGreaterThan(1000);
  },
);

it.each<[ShardRule, RegExp]>([
  ['the grant is committed before it is sent', /two shards/],
  ['granted slots are not served', /two shards/],
  ['a successor inherits the grant', /two shards/],
  ['a successor takes its slots from the log', /key is lost/],
  ['an answer waits for a commit', /key is lost/],
  ['a question ends the import', /two shards/],
  ['the target remembers the move', /two shards/],
  ['a claim only causes a question', /one owner/],
  ['a granted or migrating slot is not held', /one owner/],
])('the search finds a violation without the rule that %s', (rule, expected) => {
  const { violation, trace } = new ShardModel(ONWARDS, rule).search();
  expect(violation, trace).toMatch(expected);
});
