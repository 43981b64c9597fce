/**
 * The state machine of one server in a durable group.
 *
 * Redis replication is asynchronous, so a failover can promote a replica that lacks writes which clients were told had succeeded. A durable
 * group prevents that by adding Raft-style terms and quorums to the ordinary replication stream. The invariant is that every later master
 * has every acknowledged write, whether an operator, a sentinel, the cluster or the server's own policy requested the promotion. Only an
 * operator's ACCEPT-LOSS overrides it, and timeouts affect only availability.
 *
 * The master acknowledges a write when a quorum of in-sync replicas has it (quorum.ts). Who votes and who is in sync is stored in the
 * membership record (membership-record.ts), which the leader appends to the stream and changes by joint consensus (leader.ts). A server leads
 * only after it has won an election, or when it founds a new group. A candidate first runs a pre-vote, which disturbs nobody, and then
 * collects promises: persisted votes to ignore the masters of earlier terms (candidacy.ts, voter.ts). It wins with a quorum of promises if
 * the responses also prove that it has every acknowledged write (election-rule.ts), and it leads when the old master's read lease has expired.
 * A policy (election-policy.ts) decides when to campaign and whom to follow. It can delay or veto an election, but cannot win one.
 *
 * This file has the roles (follower, elected, saving, leader, deposed) and the transitions between them. The machine is pure: `step` takes
 * an event, the time and the server's facts, and returns the state to persist and the actions to perform (state-machine-types.ts). An action that depends
 * on persisted state is returned only after the event `persisted`.
 */
import type { VoterStatus } from './voter-status.js';
import { Candidacy } from './candidacy.js';
import type { ElectionLoss, ElectionWin } from './election-outcome.js';
import { CandidateCatchUp } from './candidate-catch-up.js';
import { ElectionTimer } from './election-timer.js';
import { EmptyStart } from './empty-start.js';
import { foundingRecord, successorRecord } from './initial-membership-record.js';
import { Follower } from './follower.js';
import { hasDissolved, yieldsToOtherGroup } from './master-acceptance-rules.js';
import type { GroupRecord } from './membership-record.js';
import { invariant } from './invariant.js';
import { Leader } from './leader.js';
import type { Campaign, CampaignTrigger, Policy, Step } from './election-policy.js';
import type { MachineView } from './machine-view.js';
import { Poller } from './member-poll.js';
import { SeenPeers } from './seen-peers.js';
import type {
  CampaignRequest,
  GroupAction,
  GroupEvent,
  GroupOutput,
  GroupRandom,
} from './state-machine-types.js';
import type { TimedFacts, ServerFacts } from './server-facts.js';
import { describeElectionRefusal, lacksResponses, type ElectionRefusal } from './election-rule.js';
import { compareTerms, forcedTermAfter, NO_TERM, type MemberId, type Term } from './term.js';
import { GIVE_UP_MS, REFUSAL_REPORT_MS } from './timeouts.js';
import { Voter } from './voter.js';
import type { Wait } from './unavailability-reason.js';
import { VoterState } from './voter-state.js';

/**
 * The events that the link to the master emits in the middle of its work. An election does not advance on them, because a promotion would
 * close the link, which would then go on as if it were open. It advances when the timer for `wakeAtMs` fires.
 */
const LINK_EVENTS: ReadonlySet<GroupEvent['kind']> = new Set([
  'handshake-begun',
  'master-introduced',
  'successor-introduced',
  'record-received',
  'dataset-discarded',
  'reloaded',
  'synchronized',
  'caught-up',
]);

type Role =
  /** A replica, or any server without durable mode. */
  | { readonly kind: 'follower' }
  /** The server has won an election, and waits for its promotion. */
  | { readonly kind: 'elected'; readonly victory: ElectionWin; readonly isForced: boolean }
  /**
   * The master is persisting its first record, which names it by an id that the other members do not know. They may need that id's vote as
   * soon as they have the record, even after a crash of this server.
   */
  | {
      readonly kind: 'saving';
      readonly record: GroupRecord;
      readonly revision: number;
      readonly voters: readonly MemberId[];
      readonly isForced: boolean;
    }
  | { readonly kind: 'leader'; readonly leader: Leader; readonly isForced: boolean }
  /** A server that has the role of master but does not lead its group. */
  | { readonly kind: 'deposed' };

const STALLED: GroupAction = {
  do: 'log',
  level: 'warning',
  text: 'The write of the durable-group-file is stuck. Until it completes, this server cannot take part in failovers or membership changes.',
};

const STEPS_DOWN: GroupAction = {
  do: 'log',
  level: 'warning',
  text: 'This master cannot acknowledge writes, and steps down.',
};

const FOLLOWER: Role = { kind: 'follower' };
const DEPOSED: Role = { kind: 'deposed' };

export class GroupMachine implements MachineView {
  readonly member: VoterState;
  readonly follower: Follower;
  readonly voter: Voter;
  readonly timer = new ElectionTimer();
  readonly policyFor: (facts: ServerFacts) => Policy;
  /** Why the last attempt to become master was refused; null after a success. */
  refusal: ElectionRefusal | null = null;
  /** The voters that were missing in the last election; null once this server has led or followed. */
  missingVoters: Wait | null = null;
  /** This server has won an election that an operator or sentinel requested, and has followed no other master since. */
  wasPromotedOnRequest = false;
  #role: Role = FOLLOWER;
  #hasStarted = false;
  #isEnabled = false;
  readonly #poller = new Poller();
  readonly #catchUp: CandidateCatchUp;
  /** The election attempt in progress, in any role. A leader goes on leading during its pre-vote. */
  #candidacy: Candidacy | null = null;
  /** The callers that wait for the end of the candidacy. */
  #requests: number[] = [];
  /** When this master next campaigns, or founds a new group. */
  #campaignAtMs = Infinity;
  /** The last campaign of this master lacked responses, so a replica that connects may be the missing voter. */
  #lacksResponses = false;
  /** This master has stepped down, and has neither led nor followed since. */
  #hasSteppedDown = false;
  readonly #seen = new SeenPeers();
  readonly #emptyStart = new EmptyStart();
  /** The promised term because of which a replica last refused to follow this master. */
  #replicaPromise = NO_TERM;

  constructor(
    readonly random: GroupRandom,
    policiesOf: (core: MachineView) => (facts: ServerFacts) => Policy,
  ) {
    this.member = new VoterState(random);
    this.follower = new Follower(this.member);
    this.voter = new Voter(this.member);
    this.#catchUp = new CandidateCatchUp(this.member);
    this.policyFor = policiesOf(this);
  }

  get refusalText(): string {
    return this.refusal === null ? '' : describeElectionRefusal(this.refusal);
  }

  get leader(): Leader | null {
    return this.#role.kind === 'leader' ? this.#role.leader : null;
  }

  /** This server leads because the operator has accepted the loss of writes. */
  get isForced(): boolean {
    return this.#role.kind === 'leader' && this.#role.isForced;
  }

  /** An election is under way, or its winner is about to lead. */
  get isCampaigning(): boolean {
    return this.#candidacy?.isTentative === false || this.#role.kind === 'saving';
  }

  get isElected(): boolean {
    return this.#role.kind === 'elected';
  }

  /** The latest time at which the driver must send the event `look`. */
  get wakeAtMs(): number {
    const roleMs =
      this.#candidacy?.wakeAtMs ?? Math.min(this.#campaignAtMs, this.leader?.wakeAtMs ?? this.timer.pollAtMs);
    return Math.min(roleMs, this.#poller.wakeAtMs, this.member.saves.wakeAtMs);
  }

  status(context: TimedFacts): VoterStatus {
    const { facts } = context;
    return {
      isMaster: this.leader !== null,
      hasLostMaster: this.policyFor(facts).hasLostMaster(context),
      isUnable: (this.leader?.isUnable ?? this.#hasSteppedDown) || undefined,
      isEmpty: facts.isEmpty || undefined,
      wasBehind: this.timer.behindAtMs !== null,
      masterId: this.follower.masterId,
      dissolved: this.#seen.dissolved,
      ...this.member.describe(facts),
    };
  }

  step(event: GroupEvent, nowMs: number, facts: ServerFacts): GroupOutput {
    const step: Step = { nowMs, facts, policy: this.policyFor(facts), actions: [] };
    this.member.saves.diskLatency.fsyncMs = facts.usualFsyncMs ?? 0;
    if (this.#hasStarted) this.#followSetting(step, 'doubt');
    this.#handle(step, event);
    this.#advance(step, LINK_EVENTS.has(event.kind));
    this.#checkInvariants();
    const { member } = this;
    return { persist: member.saves.beginWrite(nowMs) ? member.persistent : null, actions: step.actions };
  }

  #checkInvariants(): void {
    const { member, leader } = this;
    invariant(this.#isEnabled || this.#role.kind === 'follower', 'a server has a role only in durable mode');
    invariant(this.#isEnabled || this.#candidacy === null, 'a server campaigns only in durable mode');
    invariant(
      this.#candidacy !== null || this.#requests.length === 0,
      'each caller learns the end of its campaign',
    );
    if (leader === null) return invariant(member.proposal === null, 'only a leader proposes a record');
    invariant(leader.record.master === member.id, 'a leader keeps its id');
    invariant(this.#isPromised(leader.record.term), 'a leader has promised no other term');
  }

  #handle(step: Step, event: GroupEvent): void {
    const { member, follower } = this;
    const { facts, policy } = step;
    switch (event.kind) {
      case 'started':
        invariant(!this.#hasStarted, 'the file is read once');
        this.#hasStarted = true;
        member.restore(event, facts);
        policy.onStarted?.(step);
        return this.#followSetting(step, 'start');
      case 'look':
        return;
      case 'persisted':
        return this.#onPersisted(step, event.error);
      case 'campaign':
        return this.#onCampaignRequest(step, event);
      case 'loss-accepted':
        return this.#acceptLoss(step);
      case 'promoted':
        return this.#onPromoted(step);
      case 'demoted':
        return this.#onDemoted(step);
      case 'left':
        return this.#leave(step);
      case 'vote-requested':
        if (this.voter.handleVoteRequest(step, event.request, event.term))
          this.timer.promisedAtMs = step.nowMs;
        return;
      case 'leader-announced':
        if (this.#isEnabled) policy.onLeaderAnnounced(step, event.record, event.peerHost);
        return;
      case 'candidate-seen':
        return policy.onCandidateSeen(step, event.address);
      case 'answered':
        return this.#poller.onResponse(step, event.poll, event.address, event.result, event.peerHost);
      case 'appended':
        return this.leader?.onAppended(event.offset);
      case 'record-received':
        if (this.#isEnabled) follower.onRecord(step, event.record);
        return;
      case 'handshake-begun':
        return follower.beginHandshake(facts);
      case 'master-introduced':
        if (!this.#isEnabled) return;
        // The master may have dissolved this server's group for one with older data. This server must not found the next one.
        this.#seen.recordGroup(member.record);
        follower.onMasterIntroduction(step, this.status(step), event.master);
        return this.#seen.recordGroup(event.master?.record ?? null);
      case 'successor-introduced':
        if (this.#isEnabled) follower.onSuccessorIntroduction(step, this.status(step), event.successor);
        return;
      case 'replica-introduced':
        this.#onReplicaIntroduced(step, event.replica);
        if (this.#isEnabled) this.#seen.recordGroup(event.replica.record);
        return;
      case 'dataset-discarded':
        return member.onDatasetDiscarded();
      case 'reloaded':
        return member.onReloaded(event.dataset, event.isIntact);
      case 'synchronized':
        policy.onSynchronized?.();
        this.missingVoters = null;
        return follower.onSynchronized(step);
      case 'caught-up':
        return this.#catchUp.onSynchronized(step);
    }
  }

  /** Takes all steps that the time and the present state allow. */
  #advance(step: Step, isInsideLink: boolean): void {
    const { member } = this;
    if (member.saves.detectStall(step.nowMs)) step.actions.push(STALLED);
    if (step.nowMs >= (this.timer.behindAtMs ?? Infinity) + REFUSAL_REPORT_MS) this.timer.behindAtMs = null;
    if (!isInsideLink) this.#poller.advance(step);
    this.#watchMaster(step, isInsideLink);
    if (this.#candidacy === null) this.leader?.advance(step);
    // A master in a switchover does not campaign. It could acknowledge nothing, and would only depose a server that can.
    if (!step.facts.mayAppend && step.nowMs >= this.#campaignAtMs)
      this.#campaignAtMs = step.nowMs + step.policy.pollIntervalMs;
    if (
      this.#candidacy === null &&
      (this.leader?.mustCampaign === true || step.nowMs >= this.#campaignAtMs)
    ) {
      this.#campaignAsMaster(step, this.leader === null ? 'retry' : 'doubt');
    }
    if (!isInsideLink) this.#advanceCandidacy(step);
    if (this.leader?.mustStepDown === true) {
      step.actions.push(STEPS_DOWN);
      this.#becomeDeposed(step);
      this.#hasSteppedDown = true;
      this.timer.onStepDown();
    }
    const role = this.#role;
    const record = role.kind === 'saving' ? role.record : this.leader?.record;
    if (record !== undefined && !this.#isPromised(record.term)) this.#becomeDeposed(step);
    else if (role.kind === 'saving' && member.saves.hasSaved(role.revision)) {
      this.#becomeLeader(step, role.record, role.isForced, role.voters);
    }
    this.follower.advance(step);
    if (this.#hasStarted) member.updateClaim(step.facts);
    this.voter.advance(step, () => this.status(step));
  }

  #watchMaster(step: Step, isInsideLink: boolean): void {
    const { record } = this.member;
    if (!this.#isEnabled || record === null || step.facts.master === null) {
      this.timer.pollAtMs = Infinity;
      return;
    }
    this.timer.onStream(step);
    const campaign = step.policy.watchMaster(step);
    if (campaign !== null && !isInsideLink && this.#candidacy === null) this.#campaign(campaign, record);
  }

  #campaign(campaign: Campaign, record: GroupRecord, replicaPromise?: Term): void {
    this.#candidacy = new Candidacy(this.member, this.#poller, this.random, campaign, record, replicaPromise);
  }

  #advanceCandidacy(step: Step): void {
    const candidacy = this.#candidacy;
    const outcome = candidacy?.advance(step) ?? null;
    if (candidacy === null || outcome === null) return;
    this.missingVoters = candidacy.missingVoters(step, outcome);
    if (outcome.kind === 'lost' && outcome.ahead !== undefined && outcome.master === null)
      this.#catchUp.onElectionLost(step, outcome.ahead);
    const textBefore = this.refusalText;
    this.#endCandidacy(step, outcome.kind === 'won' ? null : outcome.why);
    candidacy.campaign.conclude(step, outcome);
    if (outcome.kind === 'won') {
      // The candidate that this server voted for is superseded. If this server still deferred to it, both would wait for each other for
      // ever.
      this.timer.promisedAtMs = -Infinity;
      this.timer.pollAtMs = Infinity;
      const record = this.follower.withMasterHost(outcome.record, step.facts);
      this.#setRole(step, { kind: 'elected', victory: { ...outcome, record }, isForced: false });
      if (step.facts.master === null) this.#lead(step);
    } else if (step.facts.master === null) {
      this.#yield(step, outcome, this.refusalText !== textBefore);
    }
  }

  #onCampaignRequest(step: Step, event: CampaignRequest): void {
    const { request } = event;
    const { record } = this.member;
    if (this.#isEnabled && record !== null) {
      this.#requests.push(request);
      this.#campaign(step.policy.campaignOnRequest(event), record);
      return;
    }
    // A server that knows of a group may lack that group's writes, so it refuses. Any other server founds a new group.
    const isRefused = this.#isEnabled && (this.follower.master !== null || this.#seen.hasMetGroup);
    if (isRefused) this.refusal = { kind: 'no-member' };
    step.actions.push({ do: 'campaign-ended', request, refusal: isRefused ? this.refusalText : null });
  }

  #endCandidacy(step: Step, why: ElectionRefusal | null = { kind: 'cancelled' }): void {
    if (this.#candidacy === null) return;
    const refusal = why === null ? null : describeElectionRefusal(why);
    this.#candidacy = null;
    this.#poller.end(step);
    for (const request of this.#requests.splice(0))
      step.actions.push({ do: 'campaign-ended', request, refusal });
  }

  #acceptLoss(step: Step): void {
    const { member } = this;
    this.#endCandidacy(step);
    if (!this.#isEnabled) return;
    const { orphan } = member;
    const term = forcedTermAfter(member.id, [
      member.promised,
      (orphan?.history ?? member.history(step.facts)).term,
    ]);
    member.promise(term);
    const victory: ElectionWin = {
      kind: 'won',
      term,
      record: member.record ?? foundingRecord(member, step.facts, orphan?.group),
      winnerKind: 'alone',
      voters: [],
      selfAddresses: [],
    };
    this.#setRole(step, { kind: 'elected', victory, isForced: true });
  }

  #onPromoted(step: Step): void {
    this.follower.master = null;
    this.follower.onMasterChanged();
    if (this.#isEnabled) this.#lead(step);
  }

  #onDemoted(step: Step): void {
    if (this.leader !== null || this.isCampaigning) step.actions.push({ do: 'announce' });
    this.timer.onMasterFound(step.nowMs);
    this.timer.pollAtMs = Infinity;
    this.follower.onMasterChanged();
    this.#becomeFollower(step);
  }

  /** This server is a master. It leads if it has won an election that is still valid, and campaigns otherwise. */
  #lead(step: Step, trigger: CampaignTrigger = 'doubt'): void {
    const { member } = this;
    const role = this.#role;
    member.freezeHistory(step.facts);
    // A cluster node may have started another candidacy before its promotion, and that candidacy's term would end the term just won.
    this.#endCandidacy(step);
    if (role.kind !== 'elected' || !this.#isPromised(role.victory.term)) {
      this.#setRole(step, DEPOSED);
      this.#campaignAsMaster(step, trigger);
      return;
    }
    const record = successorRecord(member, step.facts, role.victory, step.policy.voters);
    const { isForced } = role;
    const { voters } = role.victory;
    if (role.victory.winnerKind === 'member') this.#becomeLeader(step, record, isForced, voters);
    else
      this.#setRole(step, {
        kind: 'saving',
        record,
        revision: member.adopt(record, step.facts.offset),
        voters,
        isForced,
      });
  }

  #campaignAsMaster(step: Step, trigger: CampaignTrigger): void {
    const { member } = this;
    const { record } = member;
    this.#campaignAtMs = Infinity;
    if (record !== null) this.#campaign(step.policy.campaignOfMaster(trigger), record, this.#replicaPromise);
    else if (!step.policy.mayFoundGroup(step.facts)) {
      this.refusal = { kind: 'no-member' };
      this.#becomeDeposed(step);
    } else this.#becomeLeader(step, foundingRecord(member, step.facts), false, []);
  }

  /** This master has lost its election. */
  #yield(step: Step, defeat: ElectionLoss, isNewRefusal: boolean): void {
    this.#becomeDeposed(step);
    this.#lacksResponses = lacksResponses(defeat.why);
    if (!step.policy.followWinner(step, defeat) && isNewRefusal) {
      const text = `This server does not lead its durable group: ${this.refusalText}.`;
      step.actions.push({ do: 'log', level: 'warning', text });
    }
  }

  #becomeLeader(step: Step, record: GroupRecord, isForced: boolean, voters: readonly MemberId[]): void {
    const { member } = this;
    invariant(step.facts.master === null, 'only a master can lead');
    invariant(
      member.record?.group !== record.group || compareTerms(record.term, member.promised) >= 0,
      'no server leads in a term that it has promised to ignore',
    );
    if (!isForced) this.#emptyStart.onLeading(step, record, member.record === null);
    this.#setRole(step, DEPOSED);
    this.#role = { kind: 'leader', leader: new Leader(member, this.#poller, step, record, voters), isForced };
    this.refusal = this.missingVoters = null;
    const text = `This server leads its durable group in term ${record.term.number}.`;
    step.actions.push({ do: 'log', level: 'notice', text }, { do: 'announce' });
  }

  #becomeDeposed(step: Step, waitMs = step.policy.retryMs()): void {
    if (this.leader !== null) step.policy.onLeaderDeposed?.(step);
    this.#setRole(step, DEPOSED);
    this.#campaignAtMs = step.nowMs + waitMs;
  }

  #becomeFollower(step: Step): void {
    this.wasPromotedOnRequest = false;
    this.#endCandidacy(step);
    this.#setRole(step, FOLLOWER);
  }

  /** Ends the work of the present role. */
  #setRole(step: Step, role: Role): void {
    if (this.#candidacy === null) this.#poller.end(step);
    this.member.proposal = null;
    this.#campaignAtMs = Infinity;
    this.#lacksResponses = false;
    this.#hasSteppedDown &&= role.kind === 'deposed';
    this.#role = role;
  }

  #onReplicaIntroduced(step: Step, replica: VoterStatus): void {
    const { member, leader } = this;
    const isSameGroup = replica.record !== null && replica.record.group === member.record?.group;
    if (leader === null && !step.facts.isLinkUp && isSameGroup && replica.local !== undefined)
      member.recordAddressHint(replica.local);
    if (!this.#isEnabled || step.facts.master !== null || hasDissolved(this.status(step), replica)) return;
    this.#seen.recordReplica(replica);
    const localRecord = member.record;
    const other = replica.record?.group === localRecord?.group ? null : replica.record;
    const isForced = 'isForced' in this.#role && this.#role.isForced;
    if (other !== null && yieldsToOtherGroup(this.status(step), replica, this.#seen.replicas, isForced)) {
      this.#standAside(step);
    } else if (leader !== null && !isForced && this.#emptyStart.yieldsTo(step, leader.record, replica)) {
      // The replicas learn of the dissolution in their next handshake.
      this.#seen.recordDissolved(leader.record);
      for (const { link } of step.facts.replicas) step.actions.push({ do: 'disconnect', link });
      this.#standAside(step);
    } else if (leader !== null && other === null && compareTerms(replica.promised, member.promised) > 0) {
      // A replica of this group ignores this master until the master has a later term. The replica's reconnections must not delay the
      // campaign.
      if (this.#campaignAtMs === Infinity) this.#campaignAtMs = step.nowMs + step.policy.retryMs();
      this.#replicaPromise = replica.promised;
    } else if (
      this.#lacksResponses &&
      localRecord !== null &&
      compareTerms(replica.promised, member.promised) <= 0
    ) {
      // Campaign immediately, unless the replica has promised a later term, which means that another candidate is at work.
      this.#campaignAtMs = Math.min(this.#campaignAtMs, step.nowMs);
    }
  }

  /**
   * Steps down in favor of a replica's group. This master has never acknowledged a write, or has only just started empty, and has probably
   * replaced the replica's master without having its data.
   */
  #standAside(step: Step): void {
    if (this.leader !== null) {
      this.refusal = { kind: 'other-group' };
      const otherwise = step.facts.isEmpty
        ? ''
        : ', or use ACCEPT-LOSS here if this server has the later data';
      const text = `This server does not lead: ${this.refusalText}. Make a replica the master${otherwise}.`;
      step.actions.push({ do: 'log', level: 'warning', text });
    }
    this.#endCandidacy(step);
    if (this.member.record !== null) this.member.leaveGroup();
    // This master founds a new group when replicas of another group have stopped connecting.
    this.#becomeDeposed(step, GIVE_UP_MS);
  }

  /** Switches durable mode on or off when `min-replicas-to-acknowledge` has changed. */
  #followSetting(step: Step, trigger: CampaignTrigger): void {
    const isEnabled = step.facts.acknowledgements > 0;
    if (isEnabled === this.#isEnabled) return;
    this.#isEnabled = isEnabled;
    if (isEnabled) {
      if (step.facts.master === null) this.#lead(step, trigger);
      return;
    }
    const record = this.leader?.record;
    if (record !== undefined) {
      step.actions.push({ do: 'append', record: { ...record, acknowledgements: 0 } });
      this.#seen.recordDissolved(record);
      for (const { link } of step.facts.replicas) step.actions.push({ do: 'count', link, id: null });
    }
    // Notify the sentinels, even if this master does not lead: while they consider it durable, they promote none of its non-durable
    // replicas.
    if (step.facts.master === null) step.actions.push({ do: 'announce' });
    this.#leave(step);
    this.member.unfreezeHistory();
  }

  #leave(step: Step): void {
    this.#becomeFollower(step);
    this.follower.master = null;
    this.follower.refusal = null;
    this.#seen.hasMetGroup = false;
    this.follower.onMasterChanged();
    if (this.member.record !== null) this.member.leaveGroup();
    else if (this.member.promised.number > 0) this.member.forgetGroup();
    // A master founds a new group, unless it becomes a replica in this event loop turn.
    if (this.#isEnabled && step.facts.master === null) this.#becomeDeposed(step, 1);
  }

  #onPersisted({ nowMs, actions }: Step, error: string | null): void {
    const { saves } = this.member;
    if (error !== null && !saves.isFailing) {
      const text = `${error}. Until that succeeds, this server cannot take part in failovers or membership changes.`;
      actions.push({ do: 'log', level: 'warning', text });
    } else if (error === null && saves.isFailing) {
      actions.push({ do: 'log', level: 'notice', text: 'The state of the durable group is saved again.' });
    }
    saves.endWrite(error === null, nowMs);
  }

  #isPromised(term: Term): boolean {
    return compareTerms(term, this.member.promised) === 0;
  }
}
