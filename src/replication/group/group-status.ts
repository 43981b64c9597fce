/**
 * The state of this server's durable group as one value, for INFO, reports and decisions outside the write path. It is derived from the
 * state machine and from the facts that the machine decides by, so the two cannot disagree.
 */
import { hasAddress } from '../../failover/durable/addresses.js';
import { isVoter } from '../../failover/durable/election-rule.js';
import type { GroupMachine } from '../../failover/durable/group-machine.js';
import { compareHistories, type HistoryPosition } from '../../failover/durable/history-position.js';
import {
  hasMember,
  witnessesIn,
  type GroupRecord,
  type MemberAddress,
} from '../../failover/durable/membership-record.js';
import type { ServerFacts } from '../../failover/durable/server-facts.js';
import type { MemberId, Term } from '../../failover/durable/term.js';
import { waitFor, waitWithoutMaster, type Wait } from '../../failover/durable/unavailability-reason.js';

/** INFO's `durable_state`. */
export type GroupState = 'leading' | 'standing' | 'not-leading' | 'apart' | 'following';

export interface GroupStatus {
  readonly state: GroupState;
  /** False until the server has read its group file, which follows the dataset. Until then `memberId` is provisional. */
  readonly hasStarted: boolean;
  readonly memberId: MemberId;
  /** `min-replicas-to-acknowledge` */
  readonly acknowledgements: number;
  /** The number of connected replicas that the record names, without those whose connections are silent. */
  readonly connectedMembers: number;
  readonly promised: Term;
  /** The time since this server gave its promise to another candidate. */
  readonly promisedOtherForMs: number;
  readonly isCampaigning: boolean;
  /** This server has won an election, and waits for its promotion. */
  readonly isElected: boolean;
  readonly electionPenalty: number;
  /** A write of the AOF or of the group file hangs, or the group file cannot be written. */
  readonly hasDiskProblem: boolean;
  readonly record: GroupRecord | null;
  readonly history: HistoryPosition;
  /** The position of a group's data that this server has loaded without its group file. */
  readonly orphanedHistory: HistoryPosition | null;
  readonly isMember: boolean;
  readonly isVoter: boolean;
  /** The membership change that adds this server is still in progress, so its vote replaces no former member's yet. */
  readonly isJoining: boolean;
  readonly isRecovering: boolean;
  /** This server leads, or is a member whose acknowledgements count at its master, as far as it knows. */
  readonly isInSync: boolean;
  /** A change begins when the master persists its next record. */
  readonly isChangingMembers: boolean;
  /** This server has won an election that an operator or sentinel requested, and has followed no other master since. */
  readonly wasPromotedOnRequest: boolean;
  /** Null unless this server leads. */
  readonly leadership: Leadership | null;
  /** Null while this server acknowledges writes, or receives the stream or a snapshot of a master. */
  readonly wait: Wait | null;
  /** Why the last attempt to become master was refused; empty after a success. */
  readonly refusal: string;
  /** The unresponsive members that may be the only ones with an acknowledged write, if that is why the last election failed. */
  readonly awaitedServers: readonly MemberAddress[];
  /** The members with data whose responses the last election lacked. */
  readonly silentMembers: readonly MemberAddress[];
}

export interface Leadership {
  readonly record: GroupRecord;
  /** The stream's offset and the monotonic time at which this term began. */
  readonly start: { readonly offset: number; readonly atMs: number };
  /** The last committed membership record. */
  readonly committed: GroupRecord | null;
  /** The first record of this term is committed. */
  readonly isEstablished: boolean;
  /** The group goes on if any one of its servers fails now. */
  readonly survivesFailure: boolean;
  /** This server is not isolated, and has connected members to switch over to. */
  readonly canSwitchOver: boolean;
}

/** What the status needs beyond the facts of the state machine. */
export interface LocalCondition {
  readonly state: GroupState;
  readonly hasStarted: boolean;
  readonly isBlockedByDisk: boolean;
  readonly hasDiskProblem: boolean;
  readonly isDiskSlow: boolean;
  readonly connectedMembers: number;
  readonly lacksMasters: boolean;
  readonly configuredPriority: number;
  readonly electionPenalty: number;
}

export function groupStatusOf(
  machine: GroupMachine,
  nowMs: number,
  facts: ServerFacts,
  local: LocalCondition,
): GroupStatus {
  const { member, leader, refusal } = machine;
  const { record, proposal, id } = member;
  const history = member.history(facts);
  return {
    state: local.state,
    hasStarted: local.hasStarted,
    memberId: id,
    acknowledgements: facts.acknowledgements,
    connectedMembers: local.connectedMembers,
    promised: member.promised,
    promisedOtherForMs: nowMs - machine.timer.promisedAtMs,
    isCampaigning: machine.isCampaigning,
    isElected: machine.isElected,
    electionPenalty: local.electionPenalty,
    hasDiskProblem: local.hasDiskProblem,
    record,
    history,
    orphanedHistory: member.orphan?.history ?? null,
    isMember: member.isMember,
    isVoter: isLocalVoter(machine),
    isJoining:
      record !== null && record.former !== null && hasMember(record, id) && !hasMember(record.former, id),
    isRecovering: !member.isIntact,
    isInSync: isInSync(machine, history),
    isChangingMembers: [record, proposal].some((each) => each !== null && each.former !== null),
    wasPromotedOnRequest: machine.wasPromotedOnRequest,
    leadership: leader && {
      record: leader.record,
      start: leader.start,
      committed: leader.committed,
      isEstablished: leader.isEstablished,
      survivesFailure: leader.survivesFailure(nowMs, facts),
      canSwitchOver: local.connectedMembers > 0 && !leader.isIsolated,
    },
    wait: waitOf(machine, nowMs, facts, local),
    refusal: machine.refusalText,
    awaitedServers: refusal?.kind === 'missing-copies' ? refusal.missing : [],
    silentMembers:
      refusal === null || !('missing' in refusal) || record === null
        ? []
        : refusal.missing.filter((address) => !hasAddress(witnessesIn(record), address)),
  };
}

export function isLocalVoter({ member: { persistent } }: GroupMachine): boolean {
  return persistent.record !== null && isVoter(persistent, persistent.record);
}

function isInSync({ leader, follower, member }: GroupMachine, history: HistoryPosition): boolean {
  if (leader !== null) return leader.isEstablished;
  // In a switchover the successor introduced itself before it led, so its position does not apply.
  const isBehind =
    follower.master?.isMaster === true && compareHistories(history, follower.master.history) < 0;
  return member.isMember && !isBehind && member.record?.away.includes(member.id) === false;
}

function waitOf(
  { leader, missingVoters, member }: GroupMachine,
  nowMs: number,
  facts: ServerFacts,
  local: LocalCondition,
): Wait | null {
  if (leader !== null) return local.isBlockedByDisk ? waitFor('disk') : leader.wait(nowMs, facts);
  if (!local.hasStarted || ((facts.isLinkUp || facts.isSynchronizing) && !facts.hasLostMaster)) return null;
  return waitWithoutMaster({
    record: member.record,
    missingVoters,
    lacksMasters: facts.hasLostMaster && local.lacksMasters,
    hasBadDisk: local.hasDiskProblem || local.isDiskSlow,
    mayCampaign: local.configuredPriority !== 0 || (facts.isClusterNode && !facts.electsInShard),
  });
}
