/** The rules for which master a member of a durable group may follow. */
import { hasOrHadId, type VoterStatus } from './voter-status.js';
import {
  allMembers,
  formatAddress,
  type MemberAddress,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
} from './membership-record.js';
import { votesNeeded, hasFormed, isFormed } from './quorum.js';
import { compareTerms } from './term.js';
import type { StepContext } from './state-machine-types.js';

/** A replica that follows a master gives up its local data, so a member refuses a master for these reasons. */
export type FollowingRefusal =
  /** The master does not know durable groups, or the mode is off there. */
  | 'no-durable-group'
  | 'other-group'
  /** This server has voted for a master or candidate of a later term. */
  | 'earlier-term'
  /** The master does not know yet whether it still is the master. */
  | 'not-leading';

/**
 * Why this server must not follow `master`; null if it may.
 * @param master the master's introduction; null if it does not know durable groups
 * @param isSuccessor this server is switching over to `master`, which sends no stream before it leads
 */
export function followingRefusal(
  self: VoterStatus,
  master: VoterStatus | null,
  isSuccessor = false,
): FollowingRefusal | null {
  // A replica may follow another replica, but its acknowledgements do not count then.
  const isSource = master === null || master.isMaster || master.isFollowing || isSuccessor;
  // A server that was never in a group has no acknowledged writes.
  if (self.record === null) return isSource ? null : 'not-leading';
  if (master === null) return mayHaveAcknowledged(self) ? 'no-durable-group' : null;
  const isOther = isOtherGroup(self, master);
  if (isOther && mayHaveAcknowledged(self)) return 'other-group';
  if (!isSource) return 'not-leading';
  // The terms of different groups say nothing about each other.
  return !isOther && compareTerms(master.promised, self.promised) < 0 ? 'earlier-term' : null;
}

/**
 * The group's master, if this server is a member and follows another replica. The server's acknowledgements count only at the master, and
 * the group may need them to change its membership.
 */
export function masterBeyondUpstream(self: VoterStatus, upstream: VoterStatus): GroupMember | null {
  const { record } = upstream;
  if (upstream.isMaster || record === null || record.master === upstream.id) return null;
  const members = allMembers(record);
  // A master that restarted the group as its only member needs the former members too.
  if (!members.some(({ id }) => hasOrHadId(self, id)) && !wasMemberBefore(self, record)) return null;
  const master = members.find(({ id }) => id === record.master && id !== self.id);
  return master === undefined || master.host === '' ? null : master;
}

export function follow({ actions }: StepContext, { host, port }: MemberAddress): void {
  const reason = `The master of this durable group is ${formatAddress({ host, port })}. Following it.`;
  actions.push({ do: 'follow', master: { host, port }, reason });
}

function wasMemberBefore(self: VoterStatus, later: GroupRecord): boolean {
  const { record } = self;
  if (record?.group !== later.group || compareTerms(record.term, later.term) >= 0) return false;
  return allMembers(record).some(({ id }) => hasOrHadId(self, id));
}

export function isOtherGroup(self: VoterStatus, master: VoterStatus): boolean {
  return self.record !== null && master.record !== null && master.record.group !== self.record.group;
}

/** Whether the master has dissolved the replica's group, and the replica knows of no later master in that group. */
export function hasDissolved(master: VoterStatus, { record, promised }: VoterStatus): boolean {
  return (master.dissolved ?? []).some(
    ({ group, term }) => group === record?.group && compareTerms(term, promised) >= 0,
  );
}

/**
 * Whether a master that has never acknowledged a write steps down, because a replica has the data of another group.
 * @param recentReplicas the replicas that have recently connected to this master
 * @param isForced the operator has chosen this master's data, for example over those of a replica that has missed the dissolution of its
 * group
 */
export function yieldsToOtherGroup(
  self: VoterStatus,
  replica: VoterStatus,
  recentReplicas: readonly VoterStatus[],
  isForced: boolean,
): boolean {
  const other = replica.record;
  if (other === null || (self.record !== null && hasFormed(self.record))) return false;
  // A group that is too small to acknowledge writes may have shrunk, or may have been abandoned right away. Only an empty master yields to
  // it.
  if (self.isEmpty === true) return hasFormed(other) || !hasLedAlone(replica);
  return hasFormed(other) && !isForced && !isAbandoned(other, [self, ...recentReplicas]);
}

/** Whether so many of a group's members are among `servers` and have left the group that the remaining ones cannot elect a master. */
function isAbandoned(record: GroupRecord, servers: readonly VoterStatus[]): boolean {
  const outside = servers.filter((server) => server.record?.group !== record.group);
  const remains = ({ id }: GroupMember): boolean => !outside.some((server) => hasOrHadId(server, id));
  return membershipsOf(record).some((each) => each.members.filter(remains).length < votesNeeded(each));
}

/** Whether the server's record is that of a group which it has begun itself, and which never had enough members to serve. */
export function hasLedAlone(server: VoterStatus): boolean {
  const { record } = server;
  return record !== null && hasOrHadId(server, record.master) && !hasFormed(record);
}

/**
 * Whether the server was a member of a group with enough replicas to acknowledge writes. Empty servers that find only each other found a
 * smaller group, and must be able to leave it.
 */
function mayHaveAcknowledged(self: VoterStatus): boolean {
  if (self.record === null) return false;
  return membershipsOf(self.record).some(
    (membership) => isFormed(membership) && membership.members.some(({ id }) => hasOrHadId(self, id)),
  );
}

export function describeFollowingRefusal(refusal: FollowingRefusal): string {
  switch (refusal) {
    case 'no-durable-group':
      return (
        'it is not in durable mode, and this server has acknowledged writes of a durable group. To follow it, set ' +
        'min-replicas-to-acknowledge to 0 here'
      );
    case 'other-group':
      return (
        'it belongs to another durable group, or has lost its data. To replace the data of this server by its, set ' +
        'min-replicas-to-acknowledge to 0 here, and then to the old value'
      );
    case 'earlier-term':
      return "a later master or candidate has this server's promise";
    case 'not-leading':
      return 'it does not know yet whether it is still the master of its group';
  }
}
