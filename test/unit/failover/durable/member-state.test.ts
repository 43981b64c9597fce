/** The place in the group's history that a restarted member finds for its dataset. */
import { expect, test } from 'vitest';
import type { GroupRecord } from '../../../../src/failover/durable/group-record.js';
import { MemberState } from '../../../../src/failover/durable/member-state.js';
import type { GroupRandom, ServerFacts } from '../../../../src/failover/durable/steps.js';

const random = { hex: (length: number) => 'a'.repeat(length) } as GroupRandom;

function recordOf(number: number): GroupRecord {
  return { term: { number, owner: 'owner' }, members: [], former: null } as unknown as GroupRecord;
}

test('a former master knows the term of its snapshot, although its replication id has changed during that term', () => {
  const member = new MemberState(random);
  member.adopt(recordOf(1), { replicationId: 'without a backlog', offset: 0 });
  member.propose(recordOf(1), { replicationId: 'first', offset: 300 });
  member.proposal = null;
  member.adopt(recordOf(2), { replicationId: 'second', offset: 900 });

  const restarted = new MemberState(random);
  restarted.restore(member.persistent, { replicationId: 'first', offset: 800, isExact: true }, false);
  expect(restarted.describe({} as ServerFacts).olderHistory).toEqual({ term: recordOf(1).term, offset: 800 });
});
