/**
 * A master that has too few replicas asks the missing members at their addresses, to find out why they are missing.
 *
 * - Members that do not answer, or that try in vain to follow this master, may be cut off from it. The master is then
 *   isolated, and must be replaced if the others can go on.
 * - Members that answer and follow another address only need an order to follow this master. Sentinels give that order
 *   only while the master looks healthy, so these members do not make it isolated.
 * - Members that refuse to answer could not vote for another master either.
 * - Another id at a member's address can mean that the member's machine was replaced.
 */
import { addressesOf, hasTakenPlace, isSameAddress, localAddressesOf } from './addresses.js';
import { answersFor } from './answer.js';
import { allMembers, hasMember, membershipsOf, type GroupMember, type GroupRecord } from './group-record.js';
import type { MemberState } from './member-state.js';
import type { AddressedAnswer, Poll, Poller } from './poll.js';
import { acknowledgementsNeeded, isFormed } from './quorum.js';
import type { ReplicaLink, Step } from './steps.js';
import { compareTerms, NO_TERM, type MemberId } from './term.js';

/** A replica that has only lost its connection is back within this time. */
const PATIENCE_MS = 500;
const INTERVAL_MS = 1000;

/** The time in which the master has too few replicas. */
interface Shortage {
  readonly sinceMs: number;
  nextPollMs: number;
  poll: Poll | null;
  /** The last poll that has ended. */
  lastPoll: Poll | null;
}

export class QuorumCheck {
  /** The master cannot reach enough members to acknowledge anything. */
  isIsolated = false;
  #shortage: Shortage | null = null;

  constructor(
    private readonly member: MemberState,
    private readonly poller: Poller,
  ) {}

  get isShort(): boolean {
    return this.#shortage !== null;
  }

  get wakeAtMs(): number {
    const shortage = this.#shortage;
    return shortage === null || shortage.poll !== null ? Infinity : shortage.nextPollMs;
  }

  /** Asks again at once, because a new replica may have replaced a missing member. */
  hurry(): void {
    if (this.#shortage !== null) this.#shortage.nextPollMs = -Infinity;
  }

  /** @param responsive the replicas that are in contact with the master */
  advance(step: Step, record: GroupRecord, responsive: readonly ReplicaLink[]): void {
    const { nowMs } = step;
    const isConnected = ({ id }: GroupMember): boolean =>
      responsive.some(({ introduction }) => answersFor(introduction, id));
    const isMissing = (each: GroupMember): boolean => !isConnected(each) && !this.member.isOwn(each.id);
    // A group that is too small grows only with the consent of its members, or when they turn out to be replaced.
    const cannotGrow = !membershipsOf(record).some(isFormed) && allMembers(record).some(isMissing);
    if (!cannotGrow && !this.#lacksQuorum(record, isConnected)) {
      if (this.#shortage !== null) this.poller.end(step);
      this.#shortage = null;
      this.isIsolated = false;
      return;
    }
    this.#shortage ??= { sinceMs: nowMs, nextPollMs: nowMs + PATIENCE_MS, poll: null, lastPoll: null };
    const shortage = this.#shortage;
    if (shortage.poll === null && nowMs >= shortage.nextPollMs) {
      const missing = allMembers(record).filter(isMissing);
      const addresses = [...addressesOf(record, missing, null), ...localAddressesOf(missing)];
      shortage.poll = this.poller.begin(step, addresses, NO_TERM);
      shortage.nextPollMs = nowMs + INTERVAL_MS;
    }
    if (shortage.poll?.isComplete === true) {
      shortage.lastPoll = shortage.poll;
      shortage.poll = null;
      this.poller.end(step);
    }
    this.isIsolated =
      shortage.lastPoll !== null &&
      nowMs >= shortage.sinceMs + PATIENCE_MS &&
      this.#lacksQuorum(record, (each) => isConnected(each) || this.#isWithinReach(each));
  }

  /** Whether a member has answered that it leads the group in a later term. */
  hasFoundLaterMaster({ group, term }: GroupRecord): boolean {
    return this.#answers.some(
      ({ answer }) =>
        answer.isMaster && answer.record?.group === group && compareTerms(answer.promised, term) > 0,
    );
  }

  /** The members whose machines were replaced by one of these servers, which have no file that names the old id. */
  replacedBy(record: GroupRecord, servers: readonly GroupMember[]): readonly MemberId[] {
    const answers = this.#answers;
    const isAlive = (old: GroupMember): boolean =>
      servers.some(({ id }) => id === old.id) || answers.some(({ answer }) => answer.id === old.id);
    const hasReplaced = (server: GroupMember, old: GroupMember): boolean =>
      answers.some(
        ({ address, answer, peerHost }) =>
          answer.id === server.id && hasTakenPlace(record, old, server, address, peerHost),
      );
    return membershipsOf(record).flatMap((membership) => {
      const newcomers = servers.filter(({ id }) => !hasMember(membership, id));
      return membership.members
        .filter((old) => !isAlive(old) && newcomers.some((server) => hasReplaced(server, old)))
        .map(({ id }) => id);
    });
  }

  get #answers(): readonly AddressedAnswer[] {
    return this.#shortage?.lastPoll?.answers ?? [];
  }

  #isWithinReach(missing: GroupMember): boolean {
    if (this.#shortage?.lastPoll?.refusing.some((address) => isSameAddress(address, missing)) === true)
      return true;
    return this.#answers.some(({ address, answer }) => {
      if (this.member.isOwn(answer.id) || answer.masterId === this.member.id) return false;
      return answersFor(answer, missing.id) || isSameAddress(address, missing);
    });
  }

  /** A group that is too small to acknowledge writes lacks nothing that another master would have. */
  #lacksQuorum(record: GroupRecord, isAvailable: (member: GroupMember) => boolean): boolean {
    return membershipsOf(record).some((membership) => {
      const available = membership.members.filter((each) => each.id !== record.master && isAvailable(each));
      return (
        isFormed(membership) &&
        available.length < acknowledgementsNeeded(record, membership, this.member.formerIds)
      );
    });
  }
}
