/**
 * One attempt of this server to become the master of its durable group. succession.ts has the rule for winning.
 *
 * In the pre-vote the members respond without a promise, so that a hopeless candidate disturbs no master. In the vote the candidate and the
 * members promise to ignore all masters of terms before the candidate's.
 */
import type { GroupAnswer } from './answer.js';
import { savingDelayMs } from './disk-pace.js';
import { isOtherGroup } from './following.js';
import type { GroupRecord, MemberAddress } from './group-record.js';
import { invariant } from './invariant.js';
import { MemberSearch } from './member-search.js';
import type { Campaign, Tally } from './policy.js';
import type { AddressedAnswer, Poll, Poller } from './poll.js';
import { answersNeeded } from './quorum.js';
import type { GroupRandom, Step } from './steps.js';
import {
  decideSuccession,
  lacksAnswers,
  latestRecord,
  type Circumstances,
  type SuccessionManner,
  type SuccessionRefusal,
} from './succession.js';
import { compareTerms, NO_TERM, termAfter, type MemberId, type Term } from './term.js';
import { SKEW_MS, STALL_MS } from './times.js';
import { waitAfter, type Wait } from './wait.js';
import type { VoterState } from './voter-state.js';

export interface Victory {
  readonly kind: 'won';
  readonly term: Term;
  /** The latest record of the group. */
  readonly record: GroupRecord;
  readonly manner: SuccessionManner;
  readonly voters: readonly MemberId[];
  /** The recorded addresses of other members that turned out to lead back to the candidate. */
  readonly ownAddresses: readonly MemberAddress[];
}

export interface Defeat {
  readonly kind: 'lost';
  readonly why: SuccessionRefusal;
  /** A leading master that responded to the poll; null if there was none. */
  readonly master: AddressedAnswer | null;
  /** For the refusal `behind`: the server that is ahead of the candidate. */
  readonly ahead?: AddressedAnswer;
}

export type Outcome = Victory | Defeat;

type PreVote = { readonly kind: 'pre-vote'; readonly poll: Poll };
/** The vote phase. The candidate persists its own promise, in `revision`, while the members respond. */
type Vote = {
  readonly kind: 'vote';
  readonly poll: Poll;
  readonly term: Term;
  readonly revision: number;
  /** The addresses that responded to a complete pre-vote; null if the candidate did not wait for its end. */
  readonly reachable: readonly MemberAddress[] | null;
  /** Carried over from the pre-vote, because the vote does not poll all servers. */
  readonly circumstances: Circumstances;
};
/** Enough members have voted, but the old master may answer reads until its lease ends. */
type LeaseWait = {
  readonly kind: 'lease-wait';
  readonly poll: Poll;
  readonly victory: Victory;
  readonly untilMs: number;
};
type Phase = { readonly kind: 'backoff'; readonly untilMs: number } | PreVote | Vote | LeaseWait;

export class Candidacy {
  #phase: Phase = { kind: 'backoff', untilMs: -Infinity };
  #retries = 0;
  readonly #ownAddresses: MemberAddress[] = [];
  readonly #search: MemberSearch;

  constructor(
    private readonly member: VoterState,
    private readonly poller: Poller,
    private readonly random: GroupRandom,
    readonly campaign: Campaign,
    record: GroupRecord,
    /** The promised term of a replica that is not polled, because the membership record does not name it. */
    private readonly replicaPromise: Term = NO_TERM,
  ) {
    this.#search = new MemberSearch(member, record);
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
      if ('poll' in phase) this.#noteOwnAddresses(phase.poll);
      const outcome = this.#advancePhase(step, phase);
      if (outcome !== null || this.#phase === phase) return outcome;
    }
  }

  /** The voters whose absence has just ended this attempt; null after any other outcome. */
  lacking(step: Step, outcome: Outcome): Wait | null {
    const phase = this.#phase;
    if (outcome.kind === 'won' || !('poll' in phase)) return null;
    return waitAfter(outcome.why, this.#answers(step, phase.poll)[0], phase.poll.answers);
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
    if (answersNeeded(this.#search.record) > 1) this.campaign.onPreVote?.(poll);
    this.#phase = { kind: 'pre-vote', poll };
  }

  #countPreVote(step: Step, { poll }: PreVote): Outcome | null {
    const { campaign } = this;
    const search = this.#search;
    const answers = this.#answers(step, poll);
    const [own, ...others] = answers;
    // In a small group the candidate's own vote is enough. It still gives another master the chance to respond.
    if (others.length === 0 && poll.failures === 0 && !poll.isComplete) return null;
    const peers = others.filter((other) => !isOtherGroup(own, other));
    const master = peers.find((peer) => peer.isMaster && campaign.yieldsTo(own, peer));
    if (master !== undefined) {
      // A former master, or that of another group, may have answered first.
      const found = poll.answers.find(({ answer }) => answer === master) ?? null;
      return { kind: 'lost', why: { kind: 'outbid', by: master.promised, isMaster: true }, master: found };
    }
    const term = termAfter(own.id, [
      this.replicaPromise,
      own.history.term,
      ...answers.map(({ promised }) => promised),
    ]);
    const wiped = search.wipedMembers(poll);
    const haveRivalsFailed = campaign.haveRivalsFailed(step.nowMs);
    const circumstances = { isComplete: poll.isComplete, wiped, haveRivalsFailed };
    const decision = decideSuccession(own.id, term, answers, circumstances);
    const record = decision.kind === 'succeed' ? decision.record : latestRecord(search.record, peers);
    const tally = { poll, search, record, own, peers, wiped };
    if (decision.kind === 'refuse') {
      if (!poll.isComplete) return null;
      const knowsMorePlaces =
        lacksAnswers(decision.why) &&
        (search.learnsOfMembers(step, record) || search.takesHints(step, [own, ...peers]));
      if (!knowsMorePlaces) return campaign.concede(step, tally, decision.why);
      this.#beginPreVote(step);
      return null;
    }
    // If every responding server may have lost writes, a replica that is not a member may still have them.
    const mayFindMore = answers.every(({ isRecovering }) => isRecovering === true);
    if (search.learnsOfMembers(step, decision.record) || (mayFindMore && search.takesHints(step, answers))) {
      this.#beginPreVote(step);
      return null;
    }
    const objection = campaign.objection(step, tally);
    if (objection === 'wait') return null;
    if (objection !== null) {
      // Declaring the master lost can take more members than the vote. The missing members may have new addresses.
      const lacksMembers = poll.isComplete && search.lacksMembers(peers);
      if (!lacksMembers || !search.takesHints(step, [own, ...peers])) return objection;
      this.#beginPreVote(step);
      return null;
    }
    if (mayFindMore && search.awaitsCopy(step, answers)) return this.#backOff(step, search.postpone());
    this.#beginVote(step, tally, term, circumstances);
    return null;
  }

  #beginVote(
    step: Step,
    { poll, search, own, peers }: Tally,
    term: Term,
    circumstances: Circumstances,
  ): void {
    invariant(term.owner === this.member.id, 'a candidate campaigns in a term of its own');
    invariant(compareTerms(term, this.member.promised) > 0, 'a candidate uses no term twice');
    const revision = this.member.promise(term);
    const confirmed = search.confirmedAddresses(poll);
    const writes = { addresses: confirmed, timeoutMs: STALL_MS + savingDelayMs([own, ...peers]) };
    this.#phase = {
      kind: 'vote',
      poll: this.poller.begin(step, search.voteAddresses(step, own, poll), term, writes),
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
    const decision = decideSuccession(id, term, this.#answers(step, poll), { ...circumstances, isComplete });
    if (decision.kind === 'succeed') {
      const { record, manner } = decision;
      invariant(
        compareTerms(this.member.promised, term) <= 0,
        'a candidate that has promised a later term does not win',
      );
      invariant(
        manner !== 'newcomer' || record.former === null,
        'one change of members is under way at most',
      );
      const voters = poll.answers.map(({ answer }) => answer.id);
      const victory: Victory = {
        kind: 'won',
        term,
        record,
        manner,
        voters,
        ownAddresses: this.#ownAddresses,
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
    const hasMasterStopped = poll.answers.some(({ answer }) => answer.id === victory.record.master);
    if (nowMs < untilMs && !hasMasterStopped) return null;
    const { promised } = this.member;
    if (compareTerms(promised, victory.term) === 0) return victory;
    return defeat({ kind: 'outbid', by: promised, isMaster: false });
  }

  #noteOwnAddresses({ answers }: Poll): void {
    for (const { address, answer } of answers) {
      if (this.member.isOwn(answer.id) && !this.#ownAddresses.includes(address))
        this.#ownAddresses.push(address);
    }
  }

  /**
   * The statuses of all responders, the candidate's first. Responses from the candidate itself are dropped, because another member's
   * address can lead back to it.
   */
  #answers({ facts }: Step, poll: Poll): GroupAnswer[] {
    const others = poll.answers.map(({ answer }) => answer).filter(({ id }) => !this.member.isOwn(id));
    return [{ isMaster: false, ...this.member.describe(facts) }, ...others];
  }
}

export function defeat(why: SuccessionRefusal, poll?: Poll): Defeat {
  const master = poll?.answers.find(({ answer }) => answer.isMaster) ?? null;
  const ahead = poll?.answers.find(({ answer }) => why.kind === 'behind' && answer.id === why.best);
  return { kind: 'lost', why, master, ahead };
}
