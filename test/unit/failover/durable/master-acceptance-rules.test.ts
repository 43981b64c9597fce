/** What a witness and a replica do when they meet the master of another group. */
import { describe, expect, it } from 'vitest';
import { followingRefusal } from '../../../../src/failover/durable/master-acceptance-rules.js';
import { newWitness, witnessAfter } from '../../../../src/failover/durable/witness.js';
import { responseOf } from '../../../support/driven-machine.js';
import { memberId, recordOf } from '../../../support/durable-world.js';

const OWN = { ...recordOf(2, 1), term: { number: 5, owner: memberId(0) } };
const OTHER = { ...OWN, group: memberId(7), term: { number: 9, owner: memberId(0) } };

describe('a witness', () => {
  const state = { ...newWitness(memberId(2)), promised: OWN.term, record: OWN };
  const newId = () => memberId(8);

  it('ignores another group that has formed, even in a later term', () => {
    expect(witnessAfter(state, OTHER.term, OTHER, newId)).toBe(state);
  });

  it('joins a new group under a new id, so that it no longer votes in the old one', () => {
    const record = { ...OTHER, members: OTHER.members.slice(0, 1), term: { number: 1, owner: memberId(0) } };
    expect(witnessAfter(state, record.term, record, newId)).toEqual({
      ...newWitness(newId()),
      promised: record.term,
      record,
    });
  });
});

it.each([
  ['other-group', { ...responseOf(0, OTHER), isMaster: true }],
  ['no-durable-group', null],
])('only a replica that may have acknowledged writes refuses to follow: %s', (refusal, master) => {
  expect(followingRefusal(responseOf(1, OWN), master)).toBe(refusal);
  expect(followingRefusal(responseOf(6, OWN), master)).toBeNull();
});
