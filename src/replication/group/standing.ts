/**
 * One attempt of this server to become master of its durable group (succession.ts has the rule).
 *
 * It first asks without demanding a promise, so that an attempt without a chance disturbs nobody. Then it asks in a term
 * of its own. From then on this server and all that answer ignore every earlier master.
 */
import { isOtherGroup } from '../../failover/durable/following.js';
import { compareRecords, type GroupRecord } from '../../failover/durable/group-record.js';
import {
  decideSuccession,
  type GroupAnswer,
  type SuccessionDecision,
  type SuccessionManner,
  type SuccessionRefusal,
} from '../../failover/durable/succession.js';
import { compareTerms, NO_TERM, termAfter, type Term } from '../../failover/durable/term.js';
import type { Timer } from '../../platform/platform.js';
import { Inquiry, type AddressedAnswer, type InquiryContext, type MemberAddress } from './inquiry.js';

/** How often an attempt begins again because another server asked in a later term. */
const LATER_TERMS = 5;
/** Two servers that ask at the same time wait for different times before they ask again. */
const LONGEST_PAUSE_MS = 100;

export type StandingResult =
  | {
      readonly kind: 'won';
      readonly term: Term;
      readonly record: GroupRecord;
      readonly manner: SuccessionManner;
      /** As in {@link Inquiry.ownHost}. */
      readonly ownHost: string;
    }
  | { readonly kind: 'refused'; readonly why: SuccessionRefusal; readonly master: MemberAddress | null };

export interface StandingContext extends InquiryContext {
  /** This server's own answer at this moment. */
  readonly ownAnswer: () => GroupAnswer;
  /** The addresses of the other members, by the latest record that is known. */
  readonly addresses: (record: GroupRecord) => readonly MemberAddress[];
  /** This server ignores earlier masters from now on. Calls back when it would remember that after a crash. */
  readonly promise: (term: Term, then: () => void) => void;
  readonly pauseMs: (bound: number) => number;
  /** Whether the attempt ends if the group has a master that is not earlier than this server. */
  readonly yieldsToMaster: boolean;
  /** Whether the attempt ends if another server asks in a later term. */
  readonly givesWay: boolean;
}

export class Standing {
  private readonly inquiry: Inquiry;
  private timer: Timer | null = null;
  private attemptsLeft = LATER_TERMS;
  private isOver = false;
  /** Enough members have agreed, and only the promises to the former master have not ended. */
  private isWaiting = false;

  constructor(
    private readonly context: StandingContext,
    private readonly record: GroupRecord,
    private readonly done: (result: StandingResult) => void,
  ) {
    this.inquiry = new Inquiry(context);
  }

  /** Begins. The result may come during this call. */
  begin(): void {
    this.explore(this.record);
  }

  /** Ends the attempt without a result. */
  close(): void {
    this.isOver = true;
    this.inquiry.close();
    this.timer?.cancel();
  }

  private explore(record: GroupRecord): void {
    this.inquiry.ask(this.context.addresses(record), NO_TERM, () => {
      const { answers, isComplete } = this.inquiry;
      const all = this.withOwn(answers);
      const inGroup = all.filter((answer) => !isOtherGroup(all[0], answer));
      const master = this.context.yieldsToMaster ? laterMaster(inGroup) : unknownMaster(inGroup);
      if (master !== null) {
        this.refuse({ kind: 'outbid', by: master.promised, isMaster: true }, answers);
        return;
      }
      const term = termAfter(
        all[0].id,
        all.map(({ promised }) => promised),
      );
      const decision = decideSuccession(all[0].id, term, all);
      if (decision.kind === 'refuse') {
        if (isComplete) this.refuse(decision.why, answers);
        return;
      }
      // A member that is not in the record of this server must be asked as well.
      if (compareRecords(decision.record, record) > 0 && !this.hasSameAddresses(decision.record, record)) {
        this.explore(decision.record);
      } else {
        this.claim(decision.record, term);
      }
    });
  }

  /**
   * The members answer while this server writes its own promise to disk. It decides when both are done. Nobody else relies on
   * that promise, so nothing is lost if this server dies before.
   */
  private claim(record: GroupRecord, term: Term): void {
    let isPromised = false;
    const decide = (): void => {
      if (!isPromised || this.isOver) return;
      const { answers, isComplete } = this.inquiry;
      const all = this.withOwn(answers);
      const decision = decideSuccession(all[0].id, term, all);
      if (decision.kind === 'succeed') this.succeed(decision, term);
      else if (this.isWaiting) return;
      else if (decision.why.kind === 'outbid') this.retry(record, decision.why, answers);
      else if (isComplete) this.refuse(decision.why, answers);
    };
    this.inquiry.ask(this.context.addresses(record), term, decide);
    this.context.promise(term, () => {
      isPromised = true;
      decide();
    });
  }

  private succeed(decision: SuccessionDecision & { kind: 'succeed' }, term: Term): void {
    const { record, manner, waitMs } = decision;
    const finish = (): void => {
      const { promised } = this.context.ownAnswer();
      if (compareTerms(promised, term) === 0)
        this.finish({ kind: 'won', term, record, manner, ownHost: this.inquiry.ownHost });
      else
        this.finish({
          kind: 'refused',
          why: { kind: 'outbid', by: promised, isMaster: false },
          master: null,
        });
    };
    if (waitMs === 0) finish();
    else if (!this.isWaiting) {
      // The former master may answer meanwhile. Then it serves nobody any more, and the wait ends.
      this.isWaiting = true;
      this.timer = this.context.timers.after(waitMs, finish);
    }
  }

  private retry(
    record: GroupRecord,
    why: SuccessionRefusal & { kind: 'outbid' },
    answers: readonly AddressedAnswer[],
  ): void {
    if (why.isMaster || this.context.givesWay || this.attemptsLeft-- === 0) {
      this.refuse(why, answers);
      return;
    }
    this.inquiry.close();
    this.timer = this.context.timers.after(this.context.pauseMs(LONGEST_PAUSE_MS), () =>
      this.explore(record),
    );
  }

  private refuse(why: SuccessionRefusal, answers: readonly AddressedAnswer[]): void {
    const master = answers.find(({ answer }) => answer.isMaster)?.address ?? null;
    this.finish({ kind: 'refused', why, master });
  }

  private finish(result: StandingResult): void {
    this.close();
    this.done(result);
  }

  /** The answers with this server's own as the first. */
  private withOwn(answers: readonly AddressedAnswer[]): GroupAnswer[] {
    return [this.context.ownAnswer(), ...answers.map(({ answer }) => answer)];
  }

  private hasSameAddresses(a: GroupRecord, b: GroupRecord): boolean {
    const known = new Set(this.context.addresses(b).map(({ host, port }) => `${host}:${port}`));
    return this.context.addresses(a).every(({ host, port }) => known.has(`${host}:${port}`));
  }
}

/** Another server that leads the group, unless this server has promised to ignore it. */
function laterMaster([own, ...others]: readonly GroupAnswer[]): GroupAnswer | null {
  const { promised } = own;
  return others.find((other) => other.isMaster && compareTerms(other.promised, promised) >= 0) ?? null;
}

/** A master of whose term this server has no record: the group has chosen it a moment ago. */
function unknownMaster([own, ...others]: readonly GroupAnswer[]): GroupAnswer | null {
  const ownTerm = own.record?.term ?? NO_TERM;
  return (
    others.find(({ isMaster, record }) => isMaster && compareTerms(record?.term ?? NO_TERM, ownTerm) > 0) ??
    null
  );
}

export function describeSuccessionRefusal(why: SuccessionRefusal): string {
  switch (why.kind) {
    case 'outbid':
      return why.isMaster
        ? 'the group has a later master'
        : 'another server is asking to become master at the same time';
    case 'no-member':
      return 'this server is not a member of a durable group yet';
    case 'behind':
      return `another member (${why.best.slice(0, 8)}) has more of the data`;
    case 'too-few-answers':
      return (
        `${why.answers} members have answered, and ${why.needed} are needed to be sure that no acknowledged write is ` +
        'missing'
      );
  }
}
