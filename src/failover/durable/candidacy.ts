/**
 * One attempt of this server to become the master of its durable group. election-rule.ts has the rule for winning.
 *
 * In the pre-vote the members respond without a promise, so that a hopeless candidate disturbs no master. In the vote the candidate and the
 * members promise to ignore all masters of terms before the candidate's.
 */
import type { VoterStatus } from './voter-status.js';
import { savingDelayMs } from './disk-latency.js';
import { isOtherGroup } from './master-acceptance-rules.js';
import type { GroupRecord, MemberAddress } from './membership-record.js';
import { invariant } from './invariant.js';
import { MemberAddressSearch } from './member-address-search.js';
import type { Campaign, PreVoteTally, Step } from './election-policy.js';
import type { MemberPoll, Poller } from './member-poll.js';
import { votesNeeded } from './quorum.js';
import type { GroupRandom } from './state-machine-types.js';
import {
  decideElection,
  lacksResponses,
  latestRecord,
  type PollContext,
  type ElectionRefusal,
} from './election-rule.js';
import { compareTerms, NO_TERM, termAfter, type Term } from './term.js';
import { SKEW_MS, STALL_MS } from './timeouts.js';
import { waitAfterElection, type Wait } from './unavailability-reason.js';
import type { VoterState } from './voter-state.js';
import type { ElectionWin, ElectionLoss, Outcome } from './election-outcome.js';

type PreVote = { readonly kind: 'pre-vote'; readonly poll: MemberPoll };
/** The vote phase. The candidate persists its own promise, in `revision`, while the members respond. */
type Vote = {
  readonly kind: 'vote';
  readonly poll: MemberPoll;
  readonly term: Term;
  readonly revision: number;
  /** The addresses that responded to a complete pre-vote; null if the candidate did not wait for its end. */
  readonly reachable: readonly MemberAddress[] | null;
  /** Carried over from the pre-vote, because the vote does not poll all servers. */
  readonly circumstances: PollContext;
};
/** Enough members have voted, but the old master may answer reads until its lease ends. */
type LeaseWait = {
  readonly kind: 'lease-wait';
  readonly poll: MemberPoll;
  readonly victory: ElectionWin;
  readonly untilMs: number;
};
type Phase = { readonly kind: 'backoff'; readonly untilMs: number } | PreVote | Vote | LeaseWait;

export class Candidacy {
  #phase: Phase = { kind: 'backoff', untilMs: -Infinity };
  #retries = 0;
  readonly #selfAddresses: MemberAddress[] = [];
  readonly #search: MemberAddressSearch;

  constructor(
    private readonly member: VoterState,
    private readonly poller: Poller,
    private readonly random: GroupRandom,
    readonly campaign: Campaign,
    record: GroupRecord,
    /** The promised term of a replica that is not polled, because the membership record does not name it. */
    private readonly replicaPromise: Term = NO_TERM,
  ) {
    this.#search = new MemberAddressSearch(member, record);
  }

  get wakeAtMs(): number {
    return 'untilMs' in this.#phase ? this.#phase.untilMs : Infinity;
  }

  /** Whether the candidacy is still in its pre-vote, and so has disturbed no other server yet. */
  get isTentative(): boolean {
    return this.campaign.isTentative && (this.#phase.kind === 'backoff' || this.#phase.kind === 'pre-vote');
  }

  /** Takes all steps that are possible now. Returns null while the outcome is open. */
  advance(step: Step): Outcome | null {
    for (;;) {
      const phase = this.#phase;
      if ('poll' in phase) this.#recordSelfAddresses(phase.poll);
      const outcome = this.#advancePhase(step, phase);
      if (outcome !== null || this.#phase === phase) return outcome;
    }
  }

  /** The voters whose absence has just ended this attempt; null after any other outcome. */
  missingVoters(step: Step, outcome: Outcome): Wait | null {
    const phase = this.#phase;
    if (outcome.kind === 'won' || !('poll' in phase)) return null;
    return waitAfterElection(outcome.why, this.#statuses(step, phase.poll)[0], phase.poll.responses);
  }

  #advancePhase(step: Step, phase: Phase): Outcome | null {
    switch (phase.kind) {
      case 'backoff':
        if (this.member.cannotSave(step.facts)) return defeat({ kind: 'cannot-save' });
        if (this.member.isStray(step.facts)) return defeat({ kind: 'stray' });
        if (step.nowMs >= phase.untilMs) this.#beginPreVote(step);
        return null;
      case 'pre-vote':
        return this.#countPreVote(step, phase);
      case 'vote':
        return this.#countVote(step, phase);
      case 'lease-wait':
        return this.#awaitLease(step, phase);
    }
  }

  #beginPreVote(step: Step): void {
    const poll = this.poller.begin(step, this.#search.beginRound(step), NO_TERM);
    if (votesNeeded(this.#search.record) > 1) this.campaign.onPreVote?.(poll);
    this.#phase = { kind: 'pre-vote', poll };
  }

  #countPreVote(step: Step, { poll }: PreVote): Outcome | null {
    const { campaign } = this;
    const search = this.#search;
    const statuses = this.#statuses(step, poll);
    const [self, ...others] = statuses;
    // In a small group the candidate's own vote is enough. It still gives another master the chance to respond.
    if (others.length === 0 && poll.failures === 0 && !poll.isComplete) return null;
    const peers = others.filter((other) => !isOtherGroup(self, other));
    const master = peers.find((peer) => peer.isMaster && campaign.yieldsTo(self, peer));
    if (master !== undefined) {
      // A former master, or that of another group, may have answered first.
      const found = poll.responses.find(({ status }) => status === master) ?? null;
      return { kind: 'lost', why: { kind: 'outbid', by: master.promised, isMaster: true }, master: found };
    }
    const term = termAfter(self.id, [
      this.replicaPromise,
      self.history.term,
      ...statuses.map(({ promised }) => promised),
    ]);
    const wiped = search.wipedMembers(poll);
    const haveRivalsFailed = campaign.haveRivalsFailed(step.nowMs);
    const circumstances = { isComplete: poll.isComplete, wiped, haveRivalsFailed };
    const decision = decideElection(self.id, term, statuses, circumstances);
    const record = decision.kind === 'succeed' ? decision.record : latestRecord(search.record, peers);
    const tally = { poll, search, record, self, peers, wiped };
    if (decision.kind === 'refuse') {
      if (!poll.isComplete) return null;
      const hasNewAddresses =
        lacksResponses(decision.why) &&
        (search.adoptLaterRecord(step, record) || search.collectHints(step, [self, ...peers]));
      if (!hasNewAddresses) return campaign.concede(step, tally, decision.why);
      this.#beginPreVote(step);
      return null;
    }
    // If every responding server may have lost writes, a replica that is not a member may still have them.
    const mayFindMore = statuses.every(({ isRecovering }) => isRecovering === true);
    if (
      search.adoptLaterRecord(step, decision.record) ||
      (mayFindMore && search.collectHints(step, statuses))
    ) {
      this.#beginPreVote(step);
      return null;
    }
    const blocker = campaign.blocker(step, tally);
    if (blocker === 'wait') return null;
    if (blocker !== null) {
      // Declaring the master lost can take more members than the vote. The missing members may have new addresses.
      const lacksMembers = poll.isComplete && search.lacksMembers(peers);
      if (!lacksMembers || !search.collectHints(step, [self, ...peers])) return blocker;
      this.#beginPreVote(step);
      return null;
    }
    if (mayFindMore && search.awaitsOutOfSyncServer(step, statuses))
      return this.#backOff(step, search.postpone());
    this.#beginVote(step, tally, term, circumstances);
    return null;
  }

  #beginVote(
    step: Step,
    { poll, search, self, peers }: PreVoteTally,
    term: Term,
    circumstances: PollContext,
  ): void {
    invariant(term.owner === this.member.id, 'a candidate campaigns in a term of its own');
    invariant(compareTerms(term, this.member.promised) > 0, 'a candidate uses no term twice');
    const revision = this.member.promise(term);
    const confirmed = search.confirmedAddresses(poll);
    const writes = { addresses: confirmed, timeoutMs: STALL_MS + savingDelayMs([self, ...peers]) };
    this.#phase = {
      kind: 'vote',
      poll: this.poller.begin(step, search.voteAddresses(step, self, poll), term, writes),
      term,
      revision,
      reachable: poll.isComplete ? confirmed : null,
      circumstances,
    };
    step.actions.push({ do: 'fence' });
  }

  #countVote(step: Step, { poll, term, revision, reachable, circumstances }: Vote): Outcome | null {
    const { saves, id } = this.member;
    if (saves.hasFailed(revision)) return defeat({ kind: 'cannot-save' });
    if (!saves.hasSaved(revision)) return null;
    const isComplete = poll.isComplete || reachable?.some((address) => poll.isAwaiting(address)) === false;
    const decision = decideElection(id, term, this.#statuses(step, poll), { ...circumstances, isComplete });
    if (decision.kind === 'succeed') {
      const { record, winnerKind } = decision;
      invariant(
        compareTerms(this.member.promised, term) <= 0,
        'a candidate that has promised a later term does not win',
      );
      invariant(
        winnerKind !== 'newcomer' || record.former === null,
        'one change of members is under way at most',
      );
      const voters = poll.responses.map(({ status }) => status.id);
      const victory: ElectionWin = {
        kind: 'won',
        term,
        record,
        winnerKind,
        voters,
        selfAddresses: this.#selfAddresses,
      };
      this.#phase = { kind: 'lease-wait', poll, victory, untilMs: step.nowMs + decision.waitMs };
      return null;
    }
    const { why } = decision;
    if (why.kind !== 'outbid') return poll.isComplete ? defeat(why, poll) : null;
    if (why.isMaster || this.#retries++ === this.campaign.retries) return defeat(why, poll);
    return this.#backOff(step, step.nowMs + this.random.integer(SKEW_MS));
  }

  #backOff(step: Step, untilMs: number): null {
    this.poller.end(step);
    this.#phase = { kind: 'backoff', untilMs };
    return null;
  }

  #awaitLease({ nowMs }: Step, { poll, victory, untilMs }: LeaseWait): Outcome | null {
    const hasMasterStopped = poll.responses.some(({ status }) => status.id === victory.record.master);
    if (nowMs < untilMs && !hasMasterStopped) return null;
    const { promised } = this.member;
    if (compareTerms(promised, victory.term) === 0) return victory;
    return defeat({ kind: 'outbid', by: promised, isMaster: false });
  }

  #recordSelfAddresses({ responses }: MemberPoll): void {
    for (const { address, status } of responses) {
      if (this.member.isLocalId(status.id) && !this.#selfAddresses.includes(address))
        this.#selfAddresses.push(address);
    }
  }

  /**
   * The statuses of all responders, the candidate's first. Responses from the candidate itself are dropped, because another member's
   * address can lead back to it.
   */
  #statuses({ facts }: Step, poll: MemberPoll): VoterStatus[] {
    const others = poll.responses.map(({ status }) => status).filter(({ id }) => !this.member.isLocalId(id));
    return [{ isMaster: false, ...this.member.describe(facts) }, ...others];
  }
}

export function defeat(why: ElectionRefusal, poll?: MemberPoll): ElectionLoss {
  const master = poll?.responses.find(({ status }) => status.isMaster) ?? null;
  const ahead = poll?.responses.find(({ status }) => why.kind === 'behind' && status.id === why.best);
  return { kind: 'lost', why, master, ahead };
}
