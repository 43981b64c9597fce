/**
 * The addresses at which a candidate polls the other members. Members may have changed their addresses, or be missing from the candidate's
 * record.
 */
import { addressesOf, bestAddress, hasAddress, isSameAddress, localAddressesOf } from './addresses.js';
import { hasOrHadId, type VoterStatus } from './voter-status.js';
import { hasLedAlone, isOtherGroup } from './master-acceptance-rules.js';
import {
  allMembers,
  compareRecords,
  hasMember,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
  type MemberAddress,
} from './membership-record.js';
import type { MemberPoll } from './member-poll.js';
import { membersNeeded } from './quorum.js';
import type { MemberId } from './term.js';
import { RESPONSE_TIMEOUT_MS } from './timeouts.js';
import type { VoterState } from './voter-state.js';
import type { StepContext } from './state-machine-types.js';
import type { ServerFacts } from './server-facts.js';

/** A replica finds its master in the first round, and learns of the other replicas from it. */
const HINT_ROUNDS = 2;

export interface AddressPolicy {
  /** The addresses that a candidate polls in addition to those in its record. */
  extraAddresses(facts: ServerFacts): readonly MemberAddress[];
  /** The addresses that a candidate polls when too few voters respond. */
  fallbackAddresses(facts: ServerFacts): readonly MemberAddress[];
}

interface SearchStep extends StepContext {
  readonly policy: AddressPolicy;
}

export class MemberAddressSearch {
  /** Further addresses at which members may be. */
  #hints: readonly MemberAddress[] = [];
  #hintRoundsLeft = HINT_ROUNDS;
  #endMs = Infinity;

  constructor(
    private readonly member: VoterState,
    /** The latest membership record that the candidate knows. It names the members to poll. */
    public record: GroupRecord,
  ) {}

  /** Returns the addresses for a pre-vote. */
  beginRound(step: SearchStep): readonly MemberAddress[] {
    // After a power failure of all machines a member needs a moment to listen, and to make its new address known.
    this.#endMs = Math.min(this.#endMs, step.nowMs + RESPONSE_TIMEOUT_MS);
    return this.#allAddresses(step);
  }

  /** Adopts a later membership record. Returns true if it has addresses that the candidate has not polled. */
  adoptLaterRecord(step: SearchStep, latest: GroupRecord): boolean {
    if (compareRecords(latest, this.record) <= 0) return false;
    const polled = this.#allAddresses(step);
    this.record = latest;
    return this.#allAddresses(step).some((address) => !hasAddress(polled, address));
  }

  /** Returns true if the responses name addresses that the record does not have. */
  collectHints(step: SearchStep, responses: readonly VoterStatus[]): boolean {
    if (this.#hintRoundsLeft-- <= 0) return false;
    const polled = this.#allAddresses(step);
    const hints = [
      ...step.policy.fallbackAddresses(step.facts),
      ...responses.flatMap(({ visitors = [] }) => visitors),
    ].filter((address) => !hasAddress(polled, address));
    this.#hints = [...this.#hints, ...hints];
    return hints.length > 0;
  }

  /**
   * Whether the candidate and the members that have responded are too few to serve. During a membership change the former membership is
   * checked too. One member may respond at two addresses.
   */
  lacksMembers(responses: readonly VoterStatus[]): boolean {
    const isFound = ({ id }: GroupMember): boolean =>
      this.member.isLocalId(id) || responses.some((each) => hasOrHadId(each, id));
    return membershipsOf(this.record).some(
      (each) => each.members.filter(isFound).length < membersNeeded(each),
    );
  }

  /**
   * Whether to wait briefly for an out-of-sync member that has not responded. It may have just synchronized, and would lose to the new
   * master the writes that the others have lost.
   */
  awaitsOutOfSyncServer({ nowMs }: SearchStep, responses: readonly VoterStatus[]): boolean {
    return (
      nowMs < this.#endMs && this.record.away.some((id) => !responses.some((each) => hasOrHadId(each, id)))
    );
  }

  /** Whether the poll waits for a voter that the last master has not recorded as out of sync. */
  awaitsPresentVoter({ facts }: SearchStep, poll: MemberPoll, silentId?: MemberId): boolean {
    const present = this.#others.filter(({ id }) => id !== silentId && !this.record.away.includes(id));
    return addressesOf(this.record, present, facts.master?.host ?? null).some((each) =>
      poll.isAwaiting(each),
    );
  }

  /** Allows new rounds with hints, and returns the time at which they are to begin. */
  postpone(): number {
    this.#hintRoundsLeft = HINT_ROUNDS;
    return this.#endMs;
  }

  wipedMembers(preVote: MemberPoll): readonly MemberId[] {
    return this.#others.filter((each) => isWiped(this.record, each, preVote)).map(({ id }) => id);
  }

  confirmedAddresses({ responses }: MemberPoll): readonly MemberAddress[] {
    return responses
      .filter(({ status }) => this.#others.some(({ id }) => hasOrHadId(status, id)))
      .map(({ address }) => address);
  }

  /** The addresses for the vote. A local address or a hint is used only if a member has responded there. */
  voteAddresses(step: SearchStep, self: VoterStatus, preVote: MemberPoll): readonly MemberAddress[] {
    // A server of another group may have got the address of a member. A promise would depose its master.
    const isForeign = (address: MemberAddress): boolean =>
      preVote.responses.some(
        (each) => isSameAddress(each.address, address) && isOtherGroup(self, each.status),
      );
    const recorded = this.#recordedAddresses(step).filter((address) => !isForeign(address));
    return [...recorded, ...this.confirmedAddresses(preVote)];
  }

  get #others(): readonly GroupMember[] {
    return allMembers(this.record).filter(({ id }) => !this.member.isLocalId(id));
  }

  #recordedAddresses({ facts }: SearchStep): readonly MemberAddress[] {
    return addressesOf(this.record, this.#others, facts.master?.host ?? null);
  }

  #allAddresses(step: SearchStep): readonly MemberAddress[] {
    const { announcedMaster } = this.member;
    return [
      ...this.#recordedAddresses(step),
      ...step.policy.extraAddresses(step.facts),
      ...localAddressesOf(this.#others),
      ...this.#hints,
      ...(announcedMaster === null ? [] : [announcedMaster]),
    ];
  }
}

/**
 * Whether a member has lost its files: a new server responds at an address that only this member had. The new server is still empty, or has
 * replicated its data since.
 */
function isWiped(record: GroupRecord, member: GroupMember, { responses }: MemberPoll): boolean {
  if (!isSameAddress(bestAddress(record, member), member)) return false;
  const peers = membershipsOf(record).flatMap((each) => (hasMember(each, member.id) ? each.members : []));
  const isNew = (server: VoterStatus): boolean =>
    server.record?.group === record.group
      ? !peers.some(({ id }) => hasOrHadId(server, id))
      : server.hasCopiedData === true ||
        (server.isEmpty === true && (server.record === null || hasLedAlone(server)));
  return responses.some(({ address, status }) => isSameAddress(address, member) && isNew(status));
}
