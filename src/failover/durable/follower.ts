/**
 * This server as a replica in a durable group: the handshake with its master, and the membership records in the stream.
 *
 * The master counts a replica's acknowledgements by the status that the replica sent in the handshake, its introduction. So the replica
 * repeats the handshake whenever that introduction is out of date, for example after durable mode was switched on or off.
 */
import { isSameAddress } from './addresses.js';
import type { VoterStatus } from './voter-status.js';
import {
  follow,
  followingRefusal,
  hasDissolved,
  isOtherGroup,
  type FollowingRefusal,
} from './master-acceptance-rules.js';
import type { GroupMember, GroupRecord } from './membership-record.js';
import { compareHistories } from './history-position.js';
import { isFormed } from './quorum.js';
import type { Step } from './election-policy.js';
import type { ServerFacts } from './server-facts.js';
import { compareTerms, type MemberId } from './term.js';
import type { VoterState } from './voter-state.js';

/** The parts of a replica's introduction that its master relies on. */
interface Introduction {
  readonly id: MemberId;
  readonly cannotSave: boolean;
  readonly isHeir: boolean;
}

export class Follower {
  /** The introduction of the master that this replica last accepted; null if that master is not in durable mode. */
  master: VoterStatus | null = null;
  /** The id of the last accepted master, as long as this replica follows the same address. */
  masterId: MemberId | undefined = undefined;
  /** Why this replica refused its master in the last handshake. */
  refusal: FollowingRefusal | null = null;
  /** Since when the master has not led this replica's group; null while it does. */
  masterUnableSinceMs: number | null = null;
  /** This replica's last introduction; null if durable mode was off then. */
  #introduced: Introduction | null = null;
  #isReconnecting = false;
  #isSentToWorkingGroup = false;
  /** The server to which this one is switching over in the current handshake. */
  #successorId: MemberId | null = null;

  constructor(private readonly member: VoterState) {}

  /** The refused master leads another group, which has enough members to acknowledge writes. */
  get isSentToWorkingGroup(): boolean {
    return this.#isSentToWorkingGroup;
  }

  onMasterChanged(): void {
    this.masterId = undefined;
    this.#isSentToWorkingGroup = false;
    this.masterUnableSinceMs = null;
  }

  beginHandshake(facts: ServerFacts): void {
    this.#introduced = this.#introduction(facts, facts.isFsyncOverdue);
    this.#isReconnecting = false;
    this.#successorId = null;
  }

  /**
   * Handles the introduction of the successor in a switchover, so that this server can acknowledge its first write without a second
   * handshake.
   */
  onSuccessorIntroduction(step: Step, localStatus: VoterStatus, successor: VoterStatus): void {
    this.#successorId = successor.id;
    this.onMasterIntroduction(step, localStatus, successor);
  }

  onMasterIntroduction(step: Step, localStatus: VoterStatus, introduction: VoterStatus | null): void {
    const { member } = this;
    const isDissolved = introduction !== null && hasDissolved(introduction, localStatus);
    if (isDissolved) member.forgetGroup();
    // A master without durable mode introduces itself only to report that its group was dissolved.
    const master = isDissolved && introduction.record === null ? null : introduction;
    const self = { ...localStatus, record: member.record, promised: member.promised };
    const isSuccessor = master?.id === this.#successorId;
    const { master: followed } = step.facts;
    const behind = master === null ? null : step.policy.masterBeyondUpstream(self, master);
    // A replica now has the master's address. It may follow this server, and such a cycle would never look for a master.
    const isMasterGone =
      !isSuccessor && behind !== null && followed !== null && isSameAddress(behind, followed);
    this.refusal = followingRefusal(self, master, isSuccessor) ?? (isMasterGone ? 'not-leading' : null);
    this.#isSentToWorkingGroup =
      this.refusal === 'other-group' &&
      master?.isMaster === true &&
      master.record !== null &&
      isFormed(master.record);
    // A master that has lost its data and its file has begun another group.
    if (this.refusal === 'not-leading' || this.refusal === 'other-group')
      this.masterUnableSinceMs ??= step.nowMs;
    else this.masterUnableSinceMs = null;
    if (this.refusal !== null) return;
    this.master = master;
    this.masterId = master?.id;
    if (master === null) return;
    if (isOtherGroup(self, master)) member.forgetGroup();
    member.promise(master.promised);
    if (behind !== null) follow(step, behind);
  }

  onRecord(step: Step, record: GroupRecord): void {
    const group = this.master?.record?.group;
    if (group !== undefined && group !== record.group) {
      // The master had another group before the handshake, or has founded one since. The next handshake shows which.
      this.#reconnect(step);
      return;
    }
    if (record.acknowledgements === 0) {
      this.master = null;
      this.member.forgetGroup();
      return;
    }
    this.member.adopt(record, step.facts.offset);
    // Durable mode was switched on at the master after the handshake.
    if (this.master === null) return this.#reconnect(step);
    // Reconnect, because only the introduction of a leading master gives the offset at which this replica is intact again.
    if (!this.member.isIntact && this.#wasElectedSince(this.master, record)) this.#reconnect(step);
  }

  /** Whether the upstream server started this record's term after its introduction. */
  #wasElectedSince({ id, isMaster, promised }: VoterStatus, record: GroupRecord): boolean {
    const comparison = compareTerms(record.term, promised);
    return record.master === (this.#successorId ?? id) && (isMaster ? comparison > 0 : comparison >= 0);
  }

  onSynchronized(step: Step): void {
    const { member, master } = this;
    // A snapshot includes the master's record.
    if (member.isDiscarded && master !== null && master.record !== null)
      member.adopt(master.record, step.facts.offset);
    member.onSynchronized();
    // A promise to ignore the master does not interrupt a snapshot transfer, so it takes effect now.
    const isIgnored =
      master !== null &&
      compareTerms(master.promised, member.promised) < 0 &&
      member.promised.owner !== this.#successorId;
    if (isIgnored || this.#isOutOfDate(step.facts)) this.#reconnect(step);
  }

  /** The offset at which this recovering replica becomes intact; Infinity if it is intact, or has no leading master. */
  get intactAtOffset(): number {
    return this.member.isIntact || this.master?.isMaster !== true ? Infinity : this.master.history.offset;
  }

  /** This replica has what its leading master had at the handshake. */
  #isCaughtUp(facts: ServerFacts): boolean {
    const { member, master } = this;
    if (
      master?.isMaster !== true ||
      member.mayHaveDiverged ||
      compareTerms(master.promised, member.promised) < 0
    )
      return false;
    return compareHistories(member.history(facts), master.history) >= 0;
  }

  /**
   * Fills in the master's host in a record. A master learns its host only from a replica, and if it died before its next record, no server
   * could give its successor that address.
   */
  withMasterHost(record: GroupRecord, { master: upstream }: ServerFacts): GroupRecord {
    const lacksHost = ({ id, host }: GroupMember): boolean => id === record.master && host === '';
    if (upstream === null || this.masterId !== record.master || !record.members.some(lacksHost))
      return record;
    const complete = (members: readonly GroupMember[]): GroupMember[] =>
      members.map((each) => (lacksHost(each) ? { ...each, host: upstream.host } : each));
    const { members, former } = record;
    return {
      ...record,
      members: complete(members),
      former: former && { ...former, members: complete(former.members) },
    };
  }

  advance(step: Step): void {
    const { record } = this.member;
    if (record !== null) this.member.amend(this.withMasterHost(record, step.facts));
    if (this.#isCaughtUp(step.facts)) this.member.markIntact();
    if (step.facts.isLinkUp && this.#isOutOfDate(step.facts)) this.#reconnect(step);
  }

  #isOutOfDate(facts: ServerFacts): boolean {
    const sent = this.#introduced;
    // An overdue fsync is no reason to reconnect, but a master that was told of one must learn that it has ended.
    const now = this.#introduction(facts, facts.isFsyncOverdue && sent?.cannotSave === true);
    return sent?.id !== now?.id || sent?.cannotSave !== now?.cannotSave || sent?.isHeir !== now?.isHeir;
  }

  #introduction(facts: ServerFacts, isFsyncOverdue: boolean): Introduction | null {
    const { member } = this;
    return facts.acknowledgements === 0
      ? null
      : { id: member.id, cannotSave: member.cannotSave(facts) || isFsyncOverdue, isHeir: member.isHeir };
  }

  #reconnect({ actions }: Step): void {
    if (!this.#isReconnecting) actions.push({ do: 'reconnect' });
    this.#isReconnecting = true;
  }
}
