import { describe, expect, it } from 'vitest';
import { membershipsOf, type GroupRecord } from '../../../../src/failover/durable/membership-record.js';
import { isCommitted, requirementsOf } from '../../../../src/failover/durable/quorum.js';
import type { MemberId } from '../../../../src/failover/durable/term.js';
import { SeededRandom } from '../../../../src/base/platform/virtual/seeded-random.js';
import { MemberOffsets } from '../../../../src/replication/group/member-offsets.js';
import type { ReplicaSession } from '../../../../src/replication/master/replica-session.js';
import { memberId, recordOf } from '../../../support/durable-world.js';

/**
 * Whether these replicas and the master can acknowledge. A group that has fewer replicas than `acknowledgements` cannot
 * acknowledge writes; with `asManyAsThereAre` all of its replicas are enough.
 */
function canAcknowledge(
  record: GroupRecord,
  replicas: ReadonlySet<MemberId>,
  asManyAsThereAre: boolean,
): boolean {
  return membershipsOf(record).every(({ members, acknowledgements }) => {
    const others = members.filter(({ id }) => id !== record.master);
    const needed = asManyAsThereAre ? Math.min(acknowledgements, others.length) : acknowledgements;
    return others.filter(({ id }) => replicas.has(id)).length >= needed;
  });
}

interface Acknowledged {
  readonly memberId: MemberId | null;
  readonly offset: number;
}

function sessionsOf(acknowledged: readonly Acknowledged[]): ReplicaSession[] {
  return acknowledged.map(({ memberId: id, offset }) => {
    const session: Pick<ReplicaSession, 'memberId' | 'confirmedOffset'> = {
      memberId: id,
      confirmedOffset: () => offset,
    };
    return session as ReplicaSession;
  });
}

function drawRecord(random: SeededRandom): GroupRecord {
  const record = recordOf(random.integer(5), random.integer(3));
  if (random.integer(2) === 0) return record;
  const { members, acknowledgements } = recordOf(random.integer(5), random.integer(3));
  return { ...record, former: { members, acknowledgements } };
}

describe('the offset that enough members have', () => {
  it('is the greatest for which the rule of the group holds, whatever the members have', () => {
    const random = new SeededRandom('member offsets');
    const members = new MemberOffsets();
    for (let round = 0; round < 2000; round++) {
      const record = drawRecord(random);
      const acknowledged = Array.from({ length: 6 }, (_, index) => ({
        memberId: random.integer(6) === 0 ? null : memberId(index + 1),
        offset: random.integer(5) - 1,
      }));
      const servesAlone = random.integer(2) === 0;
      members.measure(
        { record, servesAlone, requirements: requirementsOf(record, []) },
        sessionsOf(acknowledged),
        false,
      );
      const having = (offset: number): Set<MemberId> =>
        new Set(
          acknowledged.flatMap((each) =>
            each.offset >= offset && each.memberId !== null ? [each.memberId] : [],
          ),
        );
      const reached =
        [3, 2, 1, 0].find((offset) => canAcknowledge(record, having(offset), servesAlone)) ?? -1;
      // Without any replica that is needed, everything counts as confirmed.
      expect(members.reachedOffset === Infinity ? 3 : members.reachedOffset, `round ${round}`).toBe(reached);
      expect(members.canConfirmWrites, `round ${round}`).toBe(canAcknowledge(record, having(0), false));
      expect(members.canConfirmReads, `round ${round}`).toBe(canAcknowledge(record, having(0), servesAlone));
    }
  });

  it.each([
    ['one more of the former members if the master is new to them, even at the address of one', [], 7, false],
    ['no more of them if the master was one of them', [memberId(0)], 9, true],
  ])('needs %s', (_title, formerIds, reachedOffset, isSafe) => {
    const former = ['first', 'second', 'third'].map((name, index) => ({
      id: memberId(index),
      host: name,
      port: 1,
    }));
    const master = { id: memberId(5), host: 'first', port: 1 };
    const record = {
      ...recordOf(2, 1),
      master: master.id,
      members: [master, ...former],
      former: { members: former, acknowledgements: 1 },
    };
    const members = new MemberOffsets();
    const sessions = sessionsOf([
      { memberId: memberId(1), offset: 9 },
      { memberId: memberId(2), offset: 7 },
    ]);
    members.measure(
      { record, servesAlone: false, requirements: requirementsOf(record, formerIds) },
      sessions,
      false,
    );
    expect(members.reachedOffset).toBe(reachedOffset);
    expect(isCommitted(record, { informed: new Set([memberId(1)]), retired: new Set(), formerIds })).toBe(
      isSafe,
    );
  });

  it('counts a replica once that has two connections', () => {
    const members = new MemberOffsets();
    const twice = sessionsOf([
      { memberId: memberId(1), offset: 7 },
      { memberId: memberId(1), offset: 9 },
    ]);
    const record = recordOf(3, 2);
    members.measure({ record, servesAlone: false, requirements: requirementsOf(record, []) }, twice, false);
    expect(members.canConfirmWrites).toBe(false);
    expect(members.reachedOffset).toBe(-1);
  });
});
