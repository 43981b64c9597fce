/**
 * A master polls the voters that are not its replicas. That is how a witness gets the membership record, and how the servers that the
 * policy names learn whom to follow. A master with too few replicas also finds out why they are missing:
 *
 * - Members that do not respond, or that try in vain to follow this master, may be partitioned from it. The master is then isolated, and
 *   must be replaced if the others can go on.
 * - Members that respond and follow another address only need a REPLICAOF. Sentinels send that only while the master looks healthy, so
 *   these members do not make it isolated.
 * - Members that reject the poll could not vote for another master either.
 * - Another id at a member's address can mean that the member's machine was replaced.
 */
import { addressesOf, hasReplacedMember, isSameAddress, localAddressesOf } from './addresses.js';
import { hasOrHadId } from './voter-status.js';
import {
  allMembers,
  hasMember,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
} from './membership-record.js';
import type { PollResponse, MemberPoll, Poller } from './member-poll.js';
import { acknowledgementsNeeded, hasFormed, isFormed } from './quorum.js';
import type { Step } from './election-policy.js';
import type { ReplicaLink } from './server-facts.js';
import { compareTerms, NO_TERM, type MemberId } from './term.js';
import { RESPONSE_TIMEOUT_MS, RETRY_MS } from './timeouts.js';
import type { WitnessTracker } from './witness-tracker.js';
import type { VoterState } from './voter-state.js';

export class QuorumCheck {
  /** The master cannot reach enough members to acknowledge anything. */
  isIsolated = false;
  /** Since when the master has had too few replicas. */
  #shortSinceMs: number | null = null;
  #nextPollMs = Infinity;
  #poll: MemberPoll | null = null;
  #lastPoll: MemberPoll | null = null;
  /** The last membership record that was sent to the servers that must learn it immediately. */
  #announced: GroupRecord | null = null;

  constructor(
    private readonly member: VoterState,
    private readonly poller: Poller,
    private readonly witnesses: WitnessTracker,
  ) {}

  get lacksReplicas(): boolean {
    return this.#shortSinceMs !== null;
  }

  get wakeAtMs(): number {
    return this.#poll === null ? this.#nextPollMs : Infinity;
  }

  /** Called because a new replica may have replaced a missing member or the witness. */
  pollNow(): void {
    if (this.lacksReplicas || this.witnesses.addresses.length > 0) this.#nextPollMs = -Infinity;
  }

  /**
   * @param responsive the replicas that are in contact with the master
   * @param writesAlone the master needs no replica
   */
  advance(step: Step, record: GroupRecord, responsive: readonly ReplicaLink[], writesAlone: boolean): void {
    const { nowMs, facts } = step;
    const { witnesses } = this;
    witnesses.observe(record, facts.witness, this.#poll);
    this.#finishPoll(step);
    const witnessIds = witnesses.present(record);
    const isConnected = ({ id }: GroupMember): boolean =>
      witnessIds.includes(id) || responsive.some(({ introduction }) => hasOrHadId(introduction, id));
    const missing = allMembers(record).filter(
      (each) => !isConnected(each) && !this.member.isLocalId(each.id),
    );
    // A group that is too small grows only with the consent of its members, or when they turn out to be replaced.
    const cannotGrow = !hasFormed(record) && missing.length > 0;
    const lacksReplicas = cannotGrow || (!writesAlone && this.#lacksQuorum(record, isConnected));
    if (lacksReplicas && !this.lacksReplicas) {
      this.#lastPoll = null;
      this.#nextPollMs = Math.min(this.#nextPollMs, nowMs + RESPONSE_TIMEOUT_MS);
    }
    this.#shortSinceMs = lacksReplicas ? (this.#shortSinceMs ?? nowMs) : null;

    const missingAddresses = [...addressesOf(record, missing, null), ...localAddressesOf(missing)];
    const audience = step.policy.announcementAddresses(facts, missingAddresses, responsive);
    const addresses = [...witnesses.addresses, ...(lacksReplicas ? missingAddresses : []), ...audience];
    // A witness needs each record, and the others only the first one of the term.
    const hasNewRecord =
      this.#announced !== record &&
      (witnesses.addresses.length > 0 || (audience.length > 0 && this.#announced === null));
    this.#announced = record;
    if (addresses.length === 0) {
      this.poller.end(step);
      this.#poll = this.#lastPoll = null;
      this.#nextPollMs = lacksReplicas ? nowMs + RETRY_MS : Infinity;
    } else if (hasNewRecord || (this.#poll === null && nowMs >= this.#nextPollMs)) {
      // A witness with nothing to save must not hold up the next poll, which may find its successor.
      const witnessAddresses = witnesses.responsiveAddresses;
      const timeoutMs = witnesses.informed(record).length === witnessAddresses.length ? RETRY_MS : undefined;
      this.#poll = this.poller.begin(
        step,
        addresses,
        NO_TERM,
        { addresses: witnessAddresses, timeoutMs },
        record,
      );
      this.#nextPollMs = nowMs + RETRY_MS;
    } else if (this.#nextPollMs === Infinity) {
      this.#nextPollMs = nowMs + RESPONSE_TIMEOUT_MS;
    }
    this.isIsolated =
      this.#lastPoll !== null &&
      nowMs >= (this.#shortSinceMs ?? Infinity) + RESPONSE_TIMEOUT_MS &&
      this.#lacksQuorum(record, (each) => isConnected(each) || this.#isWithinReach(each));
  }

  /** Whether another member has been elected in a later term, or the witness ignores this master. */
  hasFoundLaterTerm({ group, term }: GroupRecord): boolean {
    return [...this.responses, ...(this.#poll?.responses ?? [])].some(({ status }) => {
      const { record, promised, isMaster, isWitness } = status;
      const latest = isMaster || isWitness === true ? promised : (record?.term ?? NO_TERM);
      return (record ?? { group }).group === group && compareTerms(latest, term) > 0;
    });
  }

  /** The connection to a witness stays open after the poll. */
  #finishPoll(step: Step): void {
    if (this.#poll?.isComplete !== true) return;
    this.#lastPoll = this.#poll;
    this.#poll = null;
    if (this.witnesses.responsiveAddresses.length === 0) this.poller.end(step);
  }

  /** The members whose machines were replaced by one of `servers`, which have no group file that names the old id. */
  replacedBy(record: GroupRecord, servers: readonly GroupMember[]): readonly MemberId[] {
    const responses = this.responses;
    const isAlive = (old: GroupMember): boolean =>
      servers.some(({ id }) => id === old.id) || responses.some(({ status }) => status.id === old.id);
    const hasReplaced = (server: GroupMember, old: GroupMember): boolean =>
      responses.some(
        ({ address, status, peerHost }) =>
          status.id === server.id && hasReplacedMember(record, old, server, address, peerHost),
      );
    return membershipsOf(record).flatMap((membership) => {
      const newcomers = servers.filter(({ id }) => !hasMember(membership, id));
      return membership.members
        .filter((old) => !isAlive(old) && newcomers.some((server) => hasReplaced(server, old)))
        .map(({ id }) => id);
    });
  }

  get responses(): readonly PollResponse[] {
    return this.#lastPoll?.responses ?? [];
  }

  #isWithinReach(missing: GroupMember): boolean {
    if (this.#lastPoll?.refusing.some((address) => isSameAddress(address, missing)) === true) return true;
    return this.responses.some(({ address, status }) => {
      if (this.member.isLocalId(status.id) || status.masterId === this.member.id) return false;
      return hasOrHadId(status, missing.id) || isSameAddress(address, missing);
    });
  }

  /**
   * Whether too few replicas are available to acknowledge a write. False for a group that is too small anyway, because another master would
   * do no better.
   */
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
