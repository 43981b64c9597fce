/**
 * The voters of a group or shard of `vedette serve`. The record has a list of member names, and each name has one vote. Each server
 * declares its name and its desired membership (`wish`).
 *
 * 1. The list changes only to a desired membership that is agreed.
 * 2. A listed member keeps its vote until another server declares its name or has its group file.
 * 3. A member that the list has dropped loses its vote when all listed members have theirs.
 * 4. A new member that the list lacks is an *applicant*. It votes while it runs, because the others must restart to get their new desired
 *    membership, and may have no majority meanwhile without it.
 * 5. An applicant takes over the vote of a listed member that its desired membership lacks, for as long as that member is absent. So a
 *    group survives a second failure during a replacement.
 * 6. A list from a shard layout awaits no restarts. So its applicants are leaving, and are dismissed when all listed members respond.
 *
 * An applicant has no say in the list. Rule 5 needs a desired membership that is no shorter than the list and names only voters. Under rule
 * 3 the listed members must also respond, unless the dropped one is absent; the record keeps its id, so that it does not apply again.
 */
import { majorityOf } from '../../voting/vote-count.js';
import type { MemberDeclaration, DesiredMembers } from '../member-declaration.js';
import { hasMember, type GroupMember, type GroupRecord, type VoterList } from '../membership-record.js';
import type { MembershipFacts, Voters } from '../membership-change.js';
import type { MemberId } from '../term.js';
import { SHORT_ABSENCE_MS } from '../timeouts.js';

/** A dismissed member stops its server when it learns of its dismissal, so only the latest ones can still apply for a vote. */
const MAX_DISMISSED_IDS = 16;

/**
 * A server that has declared its member name: the master, or a replica or witness that responds. An external replica has no declaration.
 */
export interface DeclaredServer extends MemberDeclaration {
  readonly id: MemberId;
  readonly formerIds: readonly MemberId[];
}

/** The replica acknowledgements that a write needs, chosen so that a write and an election both need about half of the voters. */
export function acknowledgementsOf(voterCount: number): number {
  return Math.max(1, Math.floor((voterCount - 1) / 2));
}

/**
 * The next voters by the declared list; null while the record has no list and cannot get one. A new list gets a record of its own, before
 * any vote changes.
 */
export function declaredVoters(
  record: GroupRecord,
  facts: MembershipFacts,
  declaredServers: readonly DeclaredServer[],
): Voters | null {
  const named = (voter: GroupMember): GroupMember => ({
    ...voter,
    name: [...declaredServers, ...record.members].find(({ id }) => id === voter.id)?.name,
  });
  const voters = record.members.map(named);
  const list = nextList(record.list, voters, declaredServers);
  if (list === undefined) return null;
  if (list !== record.list) return { acknowledgements: record.acknowledgements, members: voters, list };

  const { self, witness, replicas } = facts;
  const isDismissed = ({ id }: GroupMember): boolean =>
    [id, ...formerIdsOf(id, declaredServers)].some((each) => list.dismissed.includes(each));
  const mayVote = (server: GroupMember): boolean =>
    server.name !== undefined &&
    (isListed(list, server) ||
      hasName(voters, server.name) ||
      (server.id !== witness?.id && !isDismissed(server)));
  // The first server with a name gets that name's vote. A member that becomes the witness runs its server until the witness has the vote.
  const present = [
    self,
    ...(witness === null ? [] : [witness]),
    ...replicas.filter(({ id }) => hasMember(record, id)),
    ...replicas.filter(({ id }) => !hasMember(record, id)),
  ]
    .map(named)
    .filter((server) => server.id === self.id || mayVote(server))
    .filter(({ name }, index, all) => !hasName(all.slice(0, index), name));

  const isAbsent = ({ id }: GroupMember): boolean => (facts.absentMs.get(id) ?? 0) >= SHORT_ABSENCE_MS;
  const responding = voters.filter(({ id }) => !facts.absentMs.has(id));
  const applicants = responding.filter((voter) => !isListed(list, voter) && !isDismissed(voter));
  const upcomingList = declaredServers.find(
    ({ id, wish }) =>
      applicants.some((each) => each.id === id) &&
      wish.names.length >= list.names.length &&
      hasAll(wish, voters),
  )?.wish;
  const supersededVoters = voters.filter(
    (voter) => isListed(list, voter) && isAbsent(voter) && !isListed(upcomingList ?? list, voter),
  );
  const isSpare = (voter: GroupMember): boolean => {
    if (isListed(list, voter) || voter.id === self.id) return supersededVoters.includes(voter);
    if (isAbsent(voter)) return hasAll(list, voters);
    return (voter.name === undefined || isDismissed(voter)) && hasAll(list, responding);
  };
  const members = withoutReplaced(voters, present, list, declaredServers).filter((voter) => !isSpare(voter));
  const dismissed = list.version > 0 && hasAll(list, responding) ? applicants : supersededVoters;
  // A group that has lost voters, as by ACCEPT-LOSS, still needs as many acknowledgements for each write as its list implies.
  const minAcknowledgements = Math.min(record.acknowledgements, acknowledgementsOf(list.names.length));
  return {
    acknowledgements: Math.max(acknowledgementsOf(members.length), minAcknowledgements),
    members,
    list: dismissed.length === 0 ? list : withDismissed(list, dismissed),
  };
}

function withDismissed(list: VoterList, voters: readonly GroupMember[]): VoterList {
  const ids = new Set([...voters.map(({ id }) => id), ...list.dismissed]);
  return { ...list, dismissed: [...ids].slice(0, MAX_DISMISSED_IDS) };
}

/** The present servers, and the other voters that none of them replaces. */
function withoutReplaced(
  voters: readonly GroupMember[],
  present: readonly GroupMember[],
  list: VoterList,
  declaredServers: readonly DeclaredServer[],
): GroupMember[] {
  const presentIds = present.flatMap(({ id }) => [id, ...formerIdsOf(id, declaredServers)]);
  const others = voters.filter(({ id }) => !presentIds.includes(id));
  // Two members may have swapped their data directories. The first one to return must not get both votes.
  const surplus = present.length + others.length - Math.min(voters.length, list.names.length);
  const replaced = others.filter(({ name }) => hasName(present, name)).filter((_, index) => index < surplus);
  return [...present, ...others.filter((voter) => !replaced.includes(voter))];
}

function nextList(
  list: VoterList | undefined,
  voters: readonly GroupMember[],
  declaredServers: readonly DeclaredServer[],
): VoterList | undefined {
  const listed = voters.filter((voter) => list === undefined || isListed(list, voter));
  const desired = agreedMembership(list, listed, declaredServers);
  if (desired === undefined || isSameList(desired, list)) return list;
  // A member that has not declared itself may run the release before this rule, and could never get a vote.
  if (list === undefined && !hasAll(desired, declaredServers)) return undefined;
  const dropped = listed.filter((voter) => !isListed(desired, voter));
  return withDismissed({ dismissed: list?.dismissed ?? [], ...desired }, dropped);
}

/**
 * A desired membership is agreed if all members that it names declare it, or else most listed voters. A shard layout was agreed before it
 * got its version.
 */
function agreedMembership(
  list: VoterList | undefined,
  listed: readonly GroupMember[],
  declaredServers: readonly DeclaredServer[],
): DesiredMembers | undefined {
  // No other member can confirm a list of one name.
  const proposals = [list ?? [], declaredServers.map(({ wish }) => wish)]
    .flat()
    .filter(({ names }) => names.length > 1);
  const latest = proposals.toSorted((a, b) => b.version - a.version).at(0);
  if (latest?.version !== 0) return latest;
  const supporters = (desired: DesiredMembers): DeclaredServer[] =>
    declaredServers.filter((each) => isSameList(each.wish, desired));
  const countVotes = (desired: DesiredMembers): number =>
    listed.filter(({ name }) => hasName(supporters(desired), name)).length;
  return (
    proposals.find((desired) => hasAll(desired, supporters(desired))) ??
    proposals.find((desired) => countVotes(desired) >= majorityOf(listed.length))
  );
}

function formerIdsOf(id: MemberId, declaredServers: readonly DeclaredServer[]): readonly MemberId[] {
  return declaredServers.find((each) => each.id === id)?.formerIds ?? [];
}

function isSameList(a: DesiredMembers, b: DesiredMembers | undefined): boolean {
  return a.names.join() === b?.names.join();
}

function isListed({ names }: DesiredMembers, { name }: GroupMember): boolean {
  return name !== undefined && names.includes(name);
}

function hasName(servers: readonly Pick<GroupMember, 'name'>[], name: string | undefined): boolean {
  return name !== undefined && servers.some((each) => each.name === name);
}

function hasAll({ names }: DesiredMembers, servers: readonly Pick<GroupMember, 'name'>[]): boolean {
  return names.every((name) => hasName(servers, name));
}
