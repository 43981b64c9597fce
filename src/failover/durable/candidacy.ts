/**
 * One attempt of this server to become the master of its durable group. succession.ts has the rule.
 *
 * In the pre-vote the members answer without a promise, so that a candidate without a chance disturbs no master. In the
 * vote the candidate and the members promise to ignore all masters before the candidate's term.
 */
import type { GroupAnswer } from './answer.js';
import { savingDelayMs } from './disk-pace.js';
import { isOtherGroup } from './following.js';
import type { GroupRecord, MemberAddress } from './group-record.js';
import { haveLostMaster, intervalMs, type Lookout } from './lookout.js';
import { MemberSearch } from './member-search.js';
import type { MemberState } from './member-state.js';
import { SAVING_TIMEOUT_MS, type AddressedAnswer, type Poll, type Poller } from './poll.js';
import { answersNeeded } from './quorum.js';
import type { CampaignCause, GroupRandom, Step } from './steps.js';
import {
  decideSuccession,
  lacksAnswers,
  lacksWorkingDisks,
  latestRecord,
  type Circumstances,
  type SuccessionManner,
  type SuccessionRefusal,
} from './succession.js';
import { compareTerms, NO_TERM, termAfter, type MemberId, type Term } from './term.js';

/** How often a candidate begins again after another candidate has outbid it. */
const RETRIES = 5;
/** Two candidates wait for random times below this one, so that they do not outbid each other again. */
const LONGEST_BACKOFF_MS = 100;

export interface Victory {
  readonly kind: 'won';
  readonly term: Term;
  /** The latest record of the group. */
  readonly record: GroupRecord;
  readonly manner: SuccessionManner;
  readonly voters: readonly MemberId[];
  /** The addresses of other members at which the candidate itself has answered. */
  readonly ownAddresses: readonly MemberAddress[];
}

export interface Defeat {
  readonly kind: 'lost';
  readonly why: SuccessionRefusal;
  /** A leading master that has answered. */
  readonly master: AddressedAnswer | null;
  /** The server that the refusal `behind` names. */
  readonly ahead?: AddressedAnswer;
}

type Outcome = Victory | Defeat;

type PreVote = { readonly kind: 'pre-vote'; readonly poll: Poll };
/** The candidate saves its own promise, in `revision`, while the members answer. */
type Vote = {
  readonly kind: 'vote';
  readonly poll: Poll;
  readonly term: Term;
  readonly revision: number;
  /** The addresses that have answered a complete pre-vote; null if the candidate has not waited for its end. */
  readonly reachable: readonly MemberAddress[] | null;
  /** The candidate keeps these from the pre-vote, because the vote does not ask all servers. */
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
  #retriesLeft = RETRIES;
  readonly #ownAddresses: MemberAddress[] = [];
  readonly #search: MemberSearch;

  constructor(
    private readonly member: MemberState,
    private readonly poller: Poller,
    private readonly lookout: Lookout,
    private readonly random: GroupRandom,
    readonly cause: CampaignCause,
    record: GroupRecord,
    /** The promise of a replica that the record does not name, and that is therefore not asked. */
    private readonly visitorsPromise: Term = NO_TERM,
    /** The server has no order, or has lost before, so its clients do not wait for the pre-vote. */
    private readonly isQuiet = cause === 'leaderless',
  ) {
    this.#search = new MemberSearch(member, record);
  }

  get wakeAtMs(): number {
    return 'untilMs' in this.#phase ? this.#phase.untilMs : Infinity;
  }

  /** The server only asks. It has disturbed no other server yet. */
  get isOnlyLooking(): boolean {
    return this.isQuiet && (this.#phase.kind === 'backoff' || this.#phase.kind === 'pre-vote');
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
    // The clients of a master wait for the verdict, and so does a sentinel after its order.
    const isAwaited = this.cause === 'incumbent' || (this.cause === 'ordered' && !step.facts.isClusterNode);
    const repeatMs = step.facts.electionTimeoutMs > 0 ? intervalMs(step.facts) : Infinity;
    if (!isAwaited && answersNeeded(this.#search.record) > 1) poll.bePatient(repeatMs);
    this.#phase = { kind: 'pre-vote', poll };
  }

  #countPreVote(step: Step, { poll }: PreVote): Outcome | null {
    const search = this.#search;
    const answers = this.#answers(step, poll);
    const [own, ...others] = answers;
    // In a small group the candidate's own answer is enough. It still gives another master the chance to answer.
    if (others.length === 0 && poll.failures === 0 && !poll.isComplete) return null;
    const peers = others.filter((other) => !isOtherGroup(own, other));
    const master = peers.find((peer) => this.#yieldsTo(own, peer));
    if (master !== undefined) {
      // A former master, or that of another group, may have answered first.
      const found = poll.answers.find(({ answer }) => answer === master) ?? null;
      return { kind: 'lost', why: { kind: 'outbid', by: master.promised, isMaster: true }, master: found };
    }
    const term = termAfter(own.id, [
      this.visitorsPromise,
      own.history.term,
      ...answers.map(({ promised }) => promised),
    ]);
    const wiped = search.wipedMembers(poll);
    const hasOwnTimer = this.cause === 'leaderless' && step.facts.electionTimeoutMs > 0;
    const haveRivalsFailed = hasOwnTimer && this.lookout.haveRivalsFailed(step.nowMs);
    const circumstances = { isComplete: poll.isComplete, wiped, haveRivalsFailed };
    const decision = decideSuccession(own.id, term, answers, circumstances);
    const isMasterLost = (record: GroupRecord): boolean =>
      this.cause !== 'master-lost' ||
      haveLostMaster(record, [{ ...own, hasLostMaster: step.facts.hasLostMaster }, ...peers]);
    const needsMaster = (record: GroupRecord): boolean =>
      this.lookout.needsMaster(step, record, own, peers, wiped);
    if (decision.kind === 'refuse') {
      if (!poll.isComplete) return null;
      if (decision.why.kind === 'behind' && !isMasterLost(search.record))
        return defeat({ kind: 'master-in-contact' });
      const knowsMorePlaces =
        lacksAnswers(decision.why) &&
        (search.learnsOfMembers(step, latestRecord(search.record, peers)) ||
          search.takesHints(step, [own, ...peers]));
      if (knowsMorePlaces) {
        this.#beginPreVote(step);
        return null;
      }
      if (hasOwnTimer) this.lookout.noteRefusal(step.nowMs, decision.why);
      // In a group that others direct, a replica that only looks must not begin to copy from another one.
      else if (
        this.cause === 'leaderless' &&
        decision.why.kind === 'behind' &&
        !needsMaster(latestRecord(search.record, peers))
      )
        return defeat({ kind: 'master-in-contact' }, poll);
      return defeat(decision.why, poll);
    }
    // If every copy may have lost writes, a replica that is no member may still have them.
    const mayFindMore = answers.every(({ isRecovering }) => isRecovering === true);
    if (search.learnsOfMembers(step, decision.record) || (mayFindMore && search.takesHints(step, answers))) {
      this.#beginPreVote(step);
      return null;
    }
    if (!isMasterLost(decision.record)) return poll.isComplete ? defeat({ kind: 'master-in-contact' }) : null;
    if (this.cause === 'leaderless') {
      if (this.lookout.isUrgent(step.nowMs) ? search.awaitsPresentVoter(step, poll) : !poll.isComplete)
        return null;
      if (!needsMaster(decision.record)) return defeat({ kind: 'master-in-contact' }, poll);
      const objection = this.lookout.objection(step, own, peers);
      if (objection !== null) return defeat(objection, poll);
    }
    // Promises that too few can save elect nobody, and would stop a master that may still take writes.
    if (this.#yieldsToRivals && lacksWorkingDisks(decision.record, [own, ...peers])) {
      if (!poll.isComplete) return null;
      if (peers.some(({ isMaster }) => isMaster)) return defeat({ kind: 'too-few-disks' }, poll);
    }
    // On slow disks the candidate that has this server's promise needs longer than the callers wait for it.
    const delayMs = savingDelayMs([own, ...peers]);
    if (delayMs > 0 && this.#yieldsToRivals && this.lookout.awaitsCandidate(step.nowMs, delayMs))
      return defeat({ kind: 'outbid', by: own.promised, isMaster: false });
    if (mayFindMore && search.awaitsCopy(step, answers)) return this.#backOff(step, search.postpone());

    const revision = this.member.promise(term);
    const confirmed = search.confirmedAddresses(poll);
    const savers = { addresses: confirmed, timeoutMs: SAVING_TIMEOUT_MS + delayMs };
    this.#phase = {
      kind: 'vote',
      poll: this.poller.begin(step, search.voteAddresses(step, own, poll), term, savers),
      term,
      revision,
      reachable: poll.isComplete ? confirmed : null,
      circumstances,
    };
    step.actions.push({ do: 'fence' });
    return null;
  }

  #countVote(step: Step, { poll, term, revision, reachable, circumstances }: Vote): Outcome | null {
    const { saves, id } = this.member;
    if (saves.hasFailed(revision)) return defeat({ kind: 'cannot-save' });
    if (!saves.hasSaved(revision)) return null;
    const isComplete = poll.isComplete || reachable?.some((address) => poll.isAwaiting(address)) === false;
    const decision = decideSuccession(id, term, this.#answers(step, poll), { ...circumstances, isComplete });
    if (decision.kind === 'succeed') {
      const { record, manner } = decision;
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
    if (why.isMaster || this.#yieldsToRivals || this.#retriesLeft-- === 0) return defeat(why, poll);
    return this.#backOff(step, step.nowMs + this.random.integer(LONGEST_BACKOFF_MS));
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

  get #yieldsToRivals(): boolean {
    return this.cause !== 'ordered' && this.cause !== 'incumbent';
  }

  /** A replica yields only to a master whose term it has no record of, because the group has just elected that one. */
  #yieldsTo(own: GroupAnswer, peer: GroupAnswer): boolean {
    if (!peer.isMaster) return false;
    // A master whose disk fails may be unable to claim its slots, and to step down. The rule of the election still protects its writes.
    if (peer.cannotSave === true && this.cause !== 'leaderless') return false;
    if (this.cause === 'leaderless' && peer.hasLostMaster === true) return false;
    if (this.cause === 'incumbent' || this.cause === 'leaderless')
      return compareTerms(peer.promised, own.promised) >= 0;
    return compareTerms(peer.record?.term ?? NO_TERM, own.record?.term ?? NO_TERM) > 0;
  }

  #noteOwnAddresses({ answers }: Poll): void {
    for (const { address, answer } of answers) {
      if (this.member.isOwn(answer.id) && !this.#ownAddresses.includes(address))
        this.#ownAddresses.push(address);
    }
  }

  /** The candidate's own answer comes first. The address of another member can lead back to the candidate. */
  #answers({ facts }: Step, poll: Poll): GroupAnswer[] {
    const others = poll.answers.map(({ answer }) => answer).filter(({ id }) => !this.member.isOwn(id));
    return [{ isMaster: false, ...this.member.describe(facts) }, ...others];
  }
}

function defeat(why: SuccessionRefusal, poll?: Poll): Defeat {
  const master = poll?.answers.find(({ answer }) => answer.isMaster) ?? null;
  const ahead = poll?.answers.find(({ answer }) => why.kind === 'behind' && answer.id === why.best);
  return { kind: 'lost', why, master, ahead };
}
