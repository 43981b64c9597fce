/** Builds the membership record with which a master of a durable group starts its term. */
import type { ElectionWin } from './election-outcome.js';
import { hasMember, type GroupMember, type GroupRecord, type Membership } from './membership-record.js';
import type { VoterPolicy } from './membership-change.js';
import type { ServerFacts } from './server-facts.js';
import { termAfter } from './term.js';
import type { VoterState } from './voter-state.js';

/** The first record of a group, whose only member is its master. */
export function foundingRecord(member: VoterState, facts: ServerFacts, group = member.newId()): GroupRecord {
  return {
    group,
    term: termAfter(member.id, [member.promised]),
    version: 1,
    master: member.id,
    acknowledgements: facts.acknowledgements,
    members: [{ id: member.id, ...facts.address }],
    former: null,
    rules: 2,
    witnesses: [],
    away: [],
    since: null,
  };
}

/** Puts this server's new id in place of the former id whose group file it has inherited. That changes no quorum. */
function withLocalId({ acknowledgements, members }: Membership, { id, persistent }: VoterState): Membership {
  const voter = [id, ...persistent.inheritedIds].find((each) =>
    hasMember({ acknowledgements, members }, each),
  );
  return { acknowledgements, members: members.map((each) => (each.id === voter ? { ...each, id } : each)) };
}

/** The first record after an election. */
export function successorRecord(
  member: VoterState,
  facts: ServerFacts,
  victory: ElectionWin,
  policy: VoterPolicy,
): GroupRecord {
  const { record, term, winnerKind } = victory;
  const { id } = member;
  const { acknowledgements, members } = record;
  // A master is always in sync.
  const away = record.away.filter((each) => !member.isLocalId(each));
  const since = away.length === record.away.length ? record.since : member.history(facts);
  const next = { ...record, term, version: 1, master: id, away, since };
  if (winnerKind === 'member') {
    const { former } = record;
    return { ...next, ...withLocalId(record, member), former: former && withLocalId(former, member) };
  }
  // Drop a member whose machine this server has replaced, because it would only raise the number of votes that the next candidate needs. It
  // stays in the former membership, so nothing is lost if it turns out to be alive.
  const isPredecessor = (each: GroupMember): boolean =>
    member.isLocalId(each.id) || policy.isPredecessor(victory, facts, each);
  // A server without replicas does not know its own address.
  const recorded = members.find(
    (each) => isPredecessor(each) && each.host !== '' && !record.witnesses.includes(each.id),
  );
  const self = { ...(recorded ?? facts.address), id, name: record.list && facts.declaration?.name };
  if (winnerKind === 'alone')
    return { ...next, members: [self], former: null, witnesses: [], away: [], since: null };
  const others = members.filter((each) => !isPredecessor(each));
  const replaced = others.length === members.length ? policy.displacedBy(victory) : undefined;
  const kept = others.filter((each) => each !== replaced);
  return { ...next, members: [self, ...kept], former: { acknowledgements, members } };
}
