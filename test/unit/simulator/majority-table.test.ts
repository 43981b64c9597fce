/** The table by which the simulator demands that members of `vedette serve` serve. */
import { expect, test } from 'vitest';
import { mustServe, type MemberFacts } from '../../simulator/serve/majority-table.js';

/** A word for each member: its state or `witness`, then `-away`, `-left-out` and `-stale` as they apply. */
function demands(words: string): boolean {
  const members = words.split(' ').map((word): MemberFacts & { isPresent: boolean } => ({
    isWitness: word.startsWith('witness'),
    state: word.startsWith('unsure') ? 'unsure' : word.startsWith('empty') ? 'empty' : 'whole',
    isLeftOut: word.includes('-left-out'),
    isCertainlyInSync: !/-left-out|-stale/.test(word),
    isPresent: !/-away|-left-out/.test(word),
  }));
  return mustServe(
    members,
    members.filter(({ isPresent }) => isPresent),
  );
}

test.each([
  'whole whole unsure-away',
  'whole-stale whole whole-away',
  'unsure whole whole-left-out',
  'unsure unsure whole-left-out',
  'unsure unsure unsure',
  'whole whole empty',
  'whole whole whole unsure-away empty-away',
  'whole whole unsure whole-away whole-left-out',
  'unsure unsure',
  'whole empty',
  'whole whole-away witness',
  'unsure whole-left-out witness',
  'unsure unsure witness-away',
])('a group must serve: %s', (words) => expect(demands(words)).toBe(true));

test.each([
  'whole whole-away whole-away',
  'unsure whole whole-away',
  'empty whole whole-left-out',
  'empty unsure whole',
  'whole whole unsure whole-away whole-away',
  'whole whole-away',
  'unsure empty',
  'whole-stale whole-away witness',
  'unsure whole-away witness',
  'whole whole-away witness-away',
])('a group may wait: %s', (words) => expect(demands(words)).toBe(false));
