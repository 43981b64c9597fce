/**
 * The master of a durable group during one term: it decides the membership, and appends the membership records to the stream.
 *
 * A membership change is on this server's disk before it is in the stream. Otherwise the master could restart with an older record, and
 * lead without polling the members that have the acknowledged writes. Nothing is acknowledged before a record of this term is committed.
 * While a later record is uncommitted, each write must satisfy the quorums of both.
 */
import { haveDistinctAddresses, isSameAddress } from './addresses.js';
import {
  allMembers,
  hasMember,
  isBelowConfiguredQuorum,
  membershipsOf,
  type GroupMember,
  type GroupRecord,
} from './membership-record.js';
import type { HistoryPosition } from './history-position.js';
import { nextRecord, revertedRecord, type MembershipFacts } from './membership-change.js';
import type { Poller } from './member-poll.js';
import {
  onlyInSyncServerOf,
  hasQuorum,
  isCommitted,
  isFormed,
  membersNeeded,
  requirementsOf,
  type Confirmations,
  type QuorumRequirement,
} from './quorum.js';
import { QuorumCheck } from './quorum-check.js';
import { asMember, ReplicaTracker } from './replica-tracker.js';
import type { GroupAction } from './state-machine-types.js';
import type { Step } from './election-policy.js';
import type { ReplicaLink, ServerFacts } from './server-facts.js';
import type { MemberId } from './term.js';
import {
  INITIAL_MEMBERS_WAIT_MS,
  RECONNECTION_MS,
  SHORT_ABSENCE_MS,
  REPLICA_SILENCE_MS,
} from './timeouts.js';
import { waitOfMaster, type Wait } from './unavailability-reason.js';
import { WitnessTracker } from './witness-tracker.js';
import type { VoterState } from './voter-state.js';

const ISOLATED: GroupAction = {
  do: 'log',
  level: 'warning',
  text:
    'This master cannot reach enough members of its durable group, and serves no data until they are ' +
    'back. If they are permanently lost, force its promotion with ACCEPT-LOSS.',
};
const IN_CONTACT: GroupAction = {
  do: 'log',
  level: 'notice',
  text: 'This master reaches enough members of its durable group again.',
};

export class Leader {
  /** The conditions for acknowledging a write. The array is replaced at each change. */
  requirements: readonly QuorumRequirement[] = [];
  /** The group cannot commit a record with the present ids, or has a later master. The master must campaign again. */
  mustCampaign = false;
  /** The master has been unable to acknowledge writes for as long as its policy allows. */
  mustStepDown = false;
  /** The next acknowledgement from a replica can change the leader's state. Otherwise the driver need not report it. */
  awaitsAcknowledgement = true;
  /** Too few members are present to acknowledge a write, and other replicas are waiting to join the write quorum. */
  needsNewMembers = false;
  readonly #replicas = new ReplicaTracker();
  readonly #witnesses = new WitnessTracker();
  readonly #quorumCheck: QuorumCheck;
  /** The history position with which this master was elected, the offset of its stream then, and the time. */
  readonly start: { readonly history: HistoryPosition; readonly offset: number; readonly atMs: number };
  #record: GroupRecord;
  /** The stream offset after the current record; Infinity while the record is being appended. */
  #recordOffset = Infinity;
  /** The revision of the persistent state that contains the proposed record, or else the current one. */
  #revision: number;
  #committed: GroupRecord | null = null;
  /**
   * A raised `min-replicas-to-acknowledge` that cannot be recorded yet, because too few replicas are present. It applies anyway, because
   * the operator wants no write on fewer replicas.
   */
  #unrecordedAcknowledgements = 0;
  /** The end of the stream when `min-replicas-to-acknowledge` was raised; null if no raise is pending. */
  #raisedAtOffset: number | null = null;
  #gatheringSinceMs = Infinity;
  #stepDownAtMs = Infinity;
  readonly #absentSinceMs = new Map<MemberId, number>();
  /** The members that have been present in this term. */
  #seen: readonly MemberId[] = [];
  /** Ids of the record that no server will use again. */
  #retired = new Set<MemberId>();
  #heirs: ReadonlyMap<MemberId, MemberId> = new Map();
  #nextCheckAtMs = Infinity;

  /** Starts the term with its first record. The promise for the term is on disk, unless the group is new. */
  constructor(
    private readonly member: VoterState,
    poller: Poller,
    step: Step,
    private readonly firstRecord: GroupRecord,
    /** The voters that elected this master and have not connected yet. */
    private expected: readonly MemberId[],
  ) {
    const { facts, actions } = step;
    this.start = { history: member.history(facts), offset: facts.offset, atMs: step.nowMs };
    this.#quorumCheck = new QuorumCheck(member, poller, this.#witnesses);
    this.#record = firstRecord;
    this.#revision = member.adopt(firstRecord, facts.offset);
    member.markIntact();
    member.unfreezeHistory();
    this.#setRequirements();
    for (const { link } of facts.replicas) actions.push({ do: 'count', link, id: null });
    actions.push({ do: 'append', record: firstRecord });
  }

  get record(): GroupRecord {
    return this.#record;
  }

  /** Whether a membership record of this term is committed. */
  get isEstablished(): boolean {
    return this.#committed !== null;
  }

  /** The witness is about to let this master go on without a missing replica. */
  get awaitsWitness(): boolean {
    return this.#record.witnesses.some((id) => this.#witnesses.present(this.#record).includes(id));
  }

  /** The last record of this term that is committed. */
  get committed(): GroupRecord | null {
    return this.#committed;
  }

  get #isCommitted(): boolean {
    return this.#committed === this.#record;
  }

  /** This master cannot acknowledge writes, and will step down so that the others go on without it. */
  get isUnable(): boolean {
    return this.#stepDownAtMs !== Infinity;
  }

  get isIsolated(): boolean {
    return this.#quorumCheck.isIsolated;
  }

  /** The other members are enough to elect a master and to acknowledge its writes. */
  get isReplaceable(): boolean {
    const record = this.#record;
    return membershipsOf(record).every(
      (membership) =>
        membership.members.filter(({ id }) => id !== record.master).length >= membersNeeded(membership),
    );
  }

  get wakeAtMs(): number {
    return Math.min(this.#nextCheckAtMs, this.#quorumCheck.wakeAtMs);
  }

  /** Whether the group goes on if any one of its servers fails now. */
  survivesFailure(nowMs: number, facts: ServerFacts): boolean {
    const record = this.#record;
    const isSettled = this.#isCommitted && record.former === null && this.member.proposal === null;
    if (
      !isSettled ||
      isBelowConfiguredQuorum(record, facts.acknowledgements) ||
      !haveDistinctAddresses(record)
    )
      return false;
    const working = this.#present(facts.replicas, nowMs).filter(
      ({ introduction, countedOffset, hasSavedRecords }) =>
        hasMember(record, introduction.id) &&
        !record.away.includes(introduction.id) &&
        countedOffset >= this.#recordOffset &&
        hasSavedRecords &&
        introduction.cannotSave !== true,
    );
    const witnesses = record.members.filter(({ id }) => this.#witnesses.informed(record).includes(id));
    return working.length + witnesses.length >= membersNeeded(record) && !this.member.cannotSave(facts);
  }

  /** Null while this master can acknowledge writes. */
  wait(nowMs: number, { replicas }: ServerFacts): Wait | null {
    const present = this.#present(replicas, nowMs);
    if (this.isEstablished && !this.isIsolated && this.#canAcknowledge(idsOf(present))) return null;
    const connected = this.#replicas
      .responsive(replicas, nowMs)
      .map(({ address, introduction }) => ({ address, status: introduction }));
    const polled = [...connected, ...this.#quorumCheck.responses];
    return waitOfMaster(this.#record, [...this.#absentSinceMs.keys()], polled, (returning, replaced) =>
      isCommitted(this.#record, {
        ...this.#confirmations(new Set([...this.#withWitness(present), ...returning])),
        retired: new Set([...this.#retired, ...replaced]),
      }),
    );
  }

  onAppended(offset: number): void {
    this.#recordOffset = Math.min(this.#recordOffset, offset);
    this.#replicas.onAppended(offset);
  }

  advance(step: Step): void {
    const { nowMs, facts } = step;
    const hasJoined = this.#replicas.observe(step, this.#recordOffset);
    const responsive = this.#replicas.responsive(facts.replicas, nowMs);
    if (hasJoined) this.#quorumCheck.pollNow();
    const wasIsolated = this.isIsolated;
    this.#quorumCheck.advance(step, this.#record, responsive, this.#writesAlone);
    if (this.isIsolated !== wasIsolated) step.actions.push(this.isIsolated ? ISOLATED : IN_CONTACT);
    this.#updateRetired(facts, responsive);
    const present = this.#present(facts.replicas, nowMs);
    this.#updateAbsent(step, present, responsive);
    this.expected = this.expected.filter((id) => this.#absentSinceMs.has(id));
    this.#heirs = heirsAmong(present);
    this.#updateCommitted(facts);
    if (this.#recordOffset !== Infinity && facts.mayAppend) {
      this.#changeMembers(step, present);
      if (this.#replicas.needsRecord) this.#append(step);
    }
    this.mustCampaign = this.#quorumCheck.hasFoundLaterTerm(this.#record) || this.#isStranded(present);
    const hasNewcomer = present.some(
      ({ introduction }) =>
        !hasMember(this.#record, introduction.id) && step.policy.voters.mayJoin(this.#record, introduction),
    );
    const hasReturned = present.some(({ introduction }) => this.#record.away.includes(introduction.id));
    this.needsNewMembers = (hasNewcomer || hasReturned) && !this.#canAcknowledge(idsOf(present));
    this.awaitsAcknowledgement =
      !this.#isCommitted ||
      this.member.proposal !== null ||
      this.#raisedAtOffset !== null ||
      this.#replicas.hasUncounted ||
      hasNewcomer ||
      hasReturned ||
      this.#quorumCheck.lacksReplicas;
    this.#watchHealth(step);
    const deadlines = [
      ...responsive.map((replica) => this.#replicas.silentAtMs(replica, nowMs)),
      ...[...this.#absentSinceMs.values()].map((sinceMs) => sinceMs + SHORT_ABSENCE_MS),
      ...this.reconnecting(nowMs).map(([, sinceMs]) => sinceMs + RECONNECTION_MS),
      this.#gatheringSinceMs + INITIAL_MEMBERS_WAIT_MS,
      this.#stepDownAtMs,
    ];
    this.#nextCheckAtMs = deadlines.filter((atMs) => atMs > nowMs).reduce((a, b) => Math.min(a, b), Infinity);
  }

  /**
   * Whether the voters know that only this server is in sync. If so, they elect no master without it, so it can replace them without their
   * consent.
   */
  get #isOnlyInSyncServer(): boolean {
    const record = this.#committed;
    return record?.former === null && onlyInSyncServerOf(record) !== null;
  }

  get #writesAlone(): boolean {
    return this.isEstablished && this.requirements.every(({ needed }) => needed === 0);
  }

  /**
   * The last contact with the member that went absent most recently, from which that member's election timeout runs. Null if no absent
   * member was present in this term.
   */
  get #lastLossMs(): number | null {
    return this.#seen
      .flatMap((id) => this.#absentSinceMs.get(id) ?? [])
      .reduce<number | null>((a, b) => Math.max(a ?? b, b), null);
  }

  #watchHealth({ nowMs, facts, policy }: Step): void {
    const { saves, claims } = this.member;
    const needsFile = this.needsNewMembers || !this.isEstablished || !claims.isSettled;
    const hasDiskProblem = facts.isLogStalled || facts.log.isFailing || (saves.isFailing && needsFile);
    const isUnable = this.isReplaceable && (this.isIsolated || hasDiskProblem);
    const sinceMs = this.isIsolated ? (this.#lastLossMs ?? nowMs) : nowMs;
    this.#stepDownAtMs = isUnable
      ? Math.min(this.#stepDownAtMs, policy.stepDownAtMs(facts, sinceMs))
      : Infinity;
    const hasSuccessor = facts.replicas.some(({ introduction }) => introduction.cannotSave !== true);
    this.mustStepDown = hasSuccessor && nowMs >= this.#stepDownAtMs;
  }

  #updateCommitted(facts: ServerFacts): void {
    const record = this.#record;
    if (this.#isCommitted || this.#recordOffset === Infinity || !this.member.saves.hasSaved(this.#revision))
      return;
    const replicas = this.#replicas.informed(facts.replicas, this.#recordOffset);
    const informed = new Set([...replicas, ...this.#witnesses.informed(record)]);
    const isFormerSpared = record.former !== null && this.#isOnlyInSyncServer;
    if (!isCommitted(isFormerSpared ? { ...record, former: null } : record, this.#confirmations(informed)))
      return;
    this.#committed = record;
    this.#setRequirements();
  }

  #changeMembers(step: Step, present: readonly ReplicaLink[]): void {
    const { member } = this;
    if (!member.saves.hasSaved(this.#revision)) return;
    if (member.proposal !== null) return this.#appendProposal(step, member.proposal);
    const facts = this.#membershipFacts(step, present);
    const wanted = this.#nextRecord(step, present, facts);
    const next = this.isTooSmallFor(wanted)
      ? this.#nextRecord(step, present, { ...facts, acknowledgements: this.#record.acknowledgements })
      : wanted;
    const confirmed = this.#confirmedFor(step, next, present);
    if (next === null || !this.#mayPropose(next, confirmed)) return this.#holdBack(wanted);
    this.#revision = member.propose(next, step.facts.offset);
    this.#setRequirements();
  }

  /**
   * Whether `next` demands more acknowledgements than the group can give. With such a record the group would look as if it had never
   * acknowledged a write, and would yield to any other group.
   */
  isTooSmallFor(next: GroupRecord | null): boolean {
    const record = this.#record;
    return (
      next !== null && next.acknowledgements > record.acknowledgements && isFormed(record) && !isFormed(next)
    );
  }

  /**
   * The replicas on which the record `next` may rely. A replica that has just died still looks present, so a higher quorum relies only on
   * those that have responded since the raise.
   */
  #confirmedFor(
    step: Step,
    next: GroupRecord | null,
    present: readonly ReplicaLink[],
  ): readonly ReplicaLink[] {
    if (next === null || next.acknowledgements <= this.#record.acknowledgements) {
      this.#raisedAtOffset = null;
      return present;
    }
    if (this.#raisedAtOffset === null) this.#append(step);
    const offset = (this.#raisedAtOffset ??= step.facts.offset);
    return present.filter(({ ackOffset }) => ackOffset > offset);
  }

  #appendProposal(step: Step, proposal: GroupRecord): void {
    if (this.becomesFormedWith(proposal)) step.actions.push({ do: 'announce' });
    this.#unrecordedAcknowledgements = 0;
    this.#record = this.member.record = proposal;
    this.member.proposal = null;
    this.#recordOffset = Infinity;
    this.#append(step);
    this.#setRequirements();
  }

  /**
   * Whether `next` makes the group large enough to acknowledge writes. Sentinels must learn that immediately, because they abandon a group
   * that is too small in favor of any other.
   */
  becomesFormedWith(next: GroupRecord): boolean {
    return !isFormed(this.#record) && isFormed(next);
  }

  #holdBack(wanted: GroupRecord | null): void {
    const setting = wanted?.acknowledgements ?? 0;
    const unrecorded = setting > this.#record.acknowledgements ? setting : 0;
    if (unrecorded === this.#unrecordedAcknowledgements) return;
    this.#unrecordedAcknowledgements = unrecorded;
    this.#setRequirements();
  }

  /**
   * Recomputes the write quorums. The in-sync set of a proposed record applies immediately, because the proposal names the position from
   * which it holds.
   */
  #setRequirements(): void {
    const { proposal, formerIds } = this.member;
    const record = this.#record;
    const proposed = proposal === null ? null : { ...record, away: proposal.away };
    const acknowledgements = this.#unrecordedAcknowledgements;
    const raised = acknowledgements === 0 ? null : { ...record, acknowledgements };
    this.requirements = [...new Set([record, this.#committed, proposed, raised])].flatMap((each) =>
      each === null ? [] : requirementsOf(each, formerIds),
    );
  }

  #nextRecord(step: Step, present: readonly ReplicaLink[], facts: MembershipFacts): GroupRecord | null {
    const record = this.#record;
    const confirmations = this.#confirmations(this.#withWitness(present));
    const couldCommit =
      hasQuorum(record, record, confirmations) || (this.#isCommitted && this.#isOnlyInSyncServer);
    const responses = [
      ...present.map(({ introduction }) => introduction),
      ...this.#witnesses.responses(record),
    ];
    const choice = step.policy.voters.choice(step.facts, responses);
    if (!this.#isCommitted)
      return couldCommit || record === this.firstRecord ? null : revertedRecord(record, facts, choice);
    if (record.former !== null) return nextRecord(record, facts, choice);
    return couldCommit && !this.#isGathering(step, facts) ? nextRecord(record, facts, choice) : null;
  }

  /**
   * Whether the present replicas can commit `next`. An uncommittable change would block all later ones, and no later master could revert
   * it.
   */
  #mayPropose(next: GroupRecord, present: readonly ReplicaLink[]): boolean {
    const { former, acknowledgements } = this.#record;
    if (former !== null || next.acknowledgements < acknowledgements) return true;
    return hasQuorum(next, next, this.#confirmations(this.#withWitness(present)));
  }

  #isGathering(step: Step, { replicas, witness }: MembershipFacts): boolean {
    const { nowMs } = step;
    const listedCount = step.policy.voters.expectedCount(step.facts);
    const count = replicas.length + (witness === null ? 1 : 2);
    const isPartial = this.#record.members.length === 1 && count > 1 && count < listedCount;
    this.#gatheringSinceMs =
      isPartial && listedCount < Infinity ? Math.min(this.#gatheringSinceMs, nowMs) : Infinity;
    return this.#gatheringSinceMs !== Infinity && nowMs < this.#gatheringSinceMs + INITIAL_MEMBERS_WAIT_MS;
  }

  #withWitness(present: readonly ReplicaLink[]): Set<MemberId> {
    return new Set([...idsOf(present), ...this.#witnesses.present(this.#record)]);
  }

  #append({ actions }: Step): void {
    this.#replicas.onAppending();
    actions.push({ do: 'append', record: this.#record });
  }

  /**
   * The replicas that respond and whose acknowledgements count. Retired ids are left out, because the link of a restarted replica's old
   * process can seem to be up.
   */
  #present(replicas: readonly ReplicaLink[], nowMs: number): readonly ReplicaLink[] {
    const retired = formerIdsOf(replicas);
    return this.#replicas
      .responsive(replicas, nowMs)
      .filter((replica) => this.#replicas.isCounted(replica) && !retired.includes(replica.introduction.id));
  }

  #updateRetired(facts: ServerFacts, responsive: readonly ReplicaLink[]): void {
    // The record has the local address of a replica, also if that replica has announced a name.
    const self = { local: facts.localAddress, ...this.#self(facts) };
    const retired = new Set([
      ...this.#retired,
      ...this.member.formerIds,
      ...formerIdsOf(facts.replicas),
      ...this.#quorumCheck.replacedBy(this.#record, [self, ...responsive.map(asMember)]),
    ]);
    this.#retired = new Set(allMembers(this.#record).flatMap(({ id }) => (retired.has(id) ? [id] : [])));
  }

  #updateAbsent(
    { nowMs, facts }: Step,
    present: readonly ReplicaLink[],
    responsive: readonly ReplicaLink[],
  ): void {
    const presentIds = this.#withWitness(present);
    const absent = allMembers(this.#record).filter(({ id }) => id !== this.member.id && !presentIds.has(id));
    // A replica whose link is still open has been absent since its silence began.
    const isSilent = (id: MemberId): boolean => idsOf(facts.replicas).has(id) && !idsOf(responsive).has(id);
    // An earlier master has already waited for a member that the record has as out of sync.
    const wasAway = (id: MemberId): boolean => this.#record.away.includes(id) && !this.expected.includes(id);
    const alreadyMs = (id: MemberId): number =>
      isSilent(id) ? REPLICA_SILENCE_MS : wasAway(id) ? SHORT_ABSENCE_MS : 0;
    const sinceMs = absent.map(({ id }) => this.#absentSinceMs.get(id) ?? nowMs - alreadyMs(id));
    this.#absentSinceMs.clear();
    absent.forEach(({ id }, index) => this.#absentSinceMs.set(id, sinceMs[index]));
    this.#seen = [...presentIds, ...this.#seen.filter((id) => this.#absentSinceMs.has(id))];
  }

  /** In a group with a witness: the replicas that have just lost their links, and since when. */
  reconnecting(nowMs: number): [MemberId, number][] {
    if (this.#record.witnesses.length === 0) return [];
    return [...this.#absentSinceMs].filter(
      ([id, sinceMs]) => this.#seen.includes(id) && nowMs < sinceMs + RECONNECTION_MS,
    );
  }

  #canAcknowledge(presentIds: ReadonlySet<MemberId>): boolean {
    return this.requirements.every(
      ({ replicas, needed }) => replicas.filter((id) => presentIds.has(id)).length >= needed,
    );
  }

  /** Whether all members are back, but too many of them under new ids. Only an election can start a group of the new ids. */
  #isStranded(present: readonly ReplicaLink[]): boolean {
    const informed = this.#withWitness(present);
    const back = new Set(formerIdsOf(present));
    const isBack = ({ id }: GroupMember): boolean =>
      this.member.isLocalId(id) || informed.has(id) || back.has(id);
    return (
      allMembers(this.#record).every(isBack) && !isCommitted(this.#record, this.#confirmations(informed))
    );
  }

  #confirmations(informed: ReadonlySet<MemberId>): Confirmations {
    return { informed, heirs: this.#heirs, retired: this.#retired, formerIds: this.member.formerIds };
  }

  #membershipFacts({ nowMs, facts }: Step, present: readonly ReplicaLink[]): MembershipFacts {
    // A replica with a new id replaces its former id in a single membership change, once it has the data again.
    const returning = formerIdsOf(facts.replicas.filter((replica) => !this.#replicas.isCounted(replica)));
    const self = this.#self(facts);
    const recorded = this.#record.members.find(({ id }) => id === self.id);
    return {
      self: self.host === '' ? (recorded ?? self) : self,
      formerIds: this.member.formerIds,
      replicas: this.#admitted(present).map(asMember),
      witness: this.#witnesses.wanted(this.#record),
      expected: [...this.expected, ...this.reconnecting(nowMs).map(([id]) => id)],
      acknowledged:
        facts.acknowledgedOffset > this.start.offset
          ? { term: this.#record.term, offset: facts.acknowledgedOffset }
          : this.start.history,
      absentMs: new Map([...this.#absentSinceMs].map(([id, sinceMs]) => [id, nowMs - sinceMs])),
      retired: new Set([...this.#retired].filter((id) => !returning.includes(id))),
      acknowledgements: facts.acknowledgements,
    };
  }

  /**
   * The replicas that may be in the next record. A new replica often replaces a member whose death the master has not noticed yet, and with
   * both the group would need one more vote than it can get. So the new replica waits until each member has responded since it joined, or
   * is considered absent.
   */
  #admitted(present: readonly ReplicaLink[]): readonly ReplicaLink[] {
    const record = this.#record;
    const members = present.filter(({ introduction }) => hasMember(record, introduction.id));
    return present.filter(
      (replica) =>
        members.includes(replica) || members.every((each) => this.#replicas.hasSeenJoin(each, replica)),
    );
  }

  /**
   * This master's entry in the record. Behind a sidecar the master sees itself at the same address as its replicas, which know another
   * address for it.
   */
  #self({ address, replicas }: ServerFacts): GroupMember {
    const self = { id: this.member.id, ...address };
    const local = replicas.find((replica) => isSameAddress(replica.address, address))?.introduction
      .masterAddress;
    return local === undefined || isSameAddress(local, address) ? self : { ...self, local };
  }
}

function idsOf(replicas: readonly ReplicaLink[]): Set<MemberId> {
  return new Set(replicas.map(({ introduction }) => introduction.id));
}

function formerIdsOf(replicas: readonly ReplicaLink[]): MemberId[] {
  return replicas.flatMap(({ introduction }) => introduction.formerIds);
}

function heirsAmong(replicas: readonly ReplicaLink[]): Map<MemberId, MemberId> {
  return new Map(
    replicas.flatMap(({ introduction: { id, inheritedIds } }) =>
      inheritedIds.map((old) => [old, id] as const),
    ),
  );
}
