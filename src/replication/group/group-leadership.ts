/**
 * How this server becomes the leading master of its durable group, and how long it stays that.
 *
 * It leads only after {@link Standing} has succeeded, or when there is no group yet. A master that cannot be sure that it still
 * leads (after a restart, or when members have promised another server to ignore it) stands again.
 */
import { hasReplaced, type GroupMember, type GroupRecord } from '../../failover/durable/group-record.js';
import { compareTerms, termAfter, type Term } from '../../failover/durable/term.js';
import type { Timer } from '../../platform/platform.js';
import type { Server } from '../../server/server.js';
import type { ReplicaSession } from '../master/replica-session.js';
import { announceChange } from './announcement.js';
import type { GroupKnowledge } from './group-knowledge.js';
import type { GroupPeers } from './group-peers.js';
import type { MemberAddress } from './inquiry.js';
import { MembershipKeeper } from './membership-keeper.js';
import {
  describeSuccessionRefusal,
  Standing,
  type StandingContext,
  type StandingResult,
} from './standing.js';

/** How long a master waits before it asks again whether it leads. A server that is taking over is not disturbed. */
const RETRY_MS = 1000;

/** Replicas that cannot follow connect again much more often. */
const STAND_ASIDE_MS = 20_000;

type Success = StandingResult & { readonly kind: 'won' };

/** `apart`: this server does not know whether it leads, or knows that it does not. */
type State =
  | { readonly kind: 'apart' }
  /** The members have agreed, and the promotion follows. */
  | { readonly kind: 'held'; readonly result: Success; readonly isForced: boolean }
  /** This server is about to lead under an id that the others do not know yet, and writes that to its disk before. */
  | { readonly kind: 'recording' }
  | { readonly kind: 'leading'; readonly keeper: MembershipKeeper; readonly isForced: boolean };

const APART: State = { kind: 'apart' };

/** The parts of the server that its leadership uses. */
export interface LeadershipActions {
  readonly sessions: () => Iterable<ReplicaSession>;
  /** The master that this server follows; null for a master. */
  readonly master: () => MemberAddress | null;
  readonly follow: (master: MemberAddress) => void;
  /** Closes the link to the master, which then connects again and asks whether it may follow. */
  readonly reconnect: () => void;
  /** Appends a record to the stream. Returns the offset after it. */
  readonly appendRecord: (text: string) => number;
  readonly mayWriteRecords: () => boolean;
  /** Something that the watermark of acknowledged writes depends on has changed. */
  readonly onChange: () => void;
}

export class GroupLeadership {
  /** Why the last attempt to become master was refused; empty after a success. */
  refusal = '';
  private state: State = APART;
  private standing: Standing | null = null;
  private retry: Timer | null = null;

  constructor(
    private readonly server: Server,
    private readonly actions: LeadershipActions,
    private readonly knowledge: GroupKnowledge,
    private readonly peers: GroupPeers,
    /** This server's description of itself. */
    private readonly ownAnswer: StandingContext['ownAnswer'],
  ) {}

  get isLeading(): boolean {
    return this.state.kind === 'leading';
  }

  /** It leads because the operator accepts a loss of writes. */
  get isForced(): boolean {
    return this.state.kind === 'leading' && this.state.isForced;
  }

  /** It is asking the members, or about to lead. */
  get isStanding(): boolean {
    return this.standing !== null || this.state.kind === 'recording';
  }

  /** Writes the records of the members; null while this server does not lead. */
  get keeper(): MembershipKeeper | null {
    return this.state.kind === 'leading' ? this.state.keeper : null;
  }

  /**
   * Asks the members whether this server may become master. After that {@link lead} begins its term.
   * @param done called with the reason against it, or null
   */
  stand(record: GroupRecord, givesWay: boolean, done: (refusal: string | null) => void): void {
    this.standWith(record, { yieldsToMaster: false, givesWay }, (result) => {
      if (result.kind === 'won') {
        this.hold(result);
        this.refusal = '';
        done(null);
      } else {
        done(this.refuse(describeSuccessionRefusal(result.why)));
      }
    });
  }

  refuse(why: string): string {
    this.refusal = why;
    return why;
  }

  /** The operator forces the promotion that follows, although acknowledged writes may be lost. */
  force(record: GroupRecord): void {
    const { knowledge } = this;
    const term = termAfter(knowledge.memberId, [knowledge.promised]);
    knowledge.promise(term);
    this.state = {
      kind: 'held',
      result: { kind: 'won', term, record, manner: 'alone', ownHost: '' },
      isForced: true,
    };
  }

  /** As a master: leads if the members have agreed or if there are none, and asks them otherwise. */
  lead(): void {
    const { state, knowledge } = this;
    const { record } = knowledge;
    if (state.kind === 'held' && compareTerms(state.result.term, knowledge.promised) === 0) {
      const { result } = state;
      const { term, manner } = result;
      const own = { ...this.nextMembership(result), term, version: 1, master: knowledge.memberId };
      if (manner === 'member') this.beginTerm(own, state.isForced);
      else this.beginUnknown(own, state.isForced);
    } else if (record === null) {
      const first = {
        group: knowledge.newId(),
        term: termAfter(knowledge.memberId, [knowledge.promised]),
        version: 1,
        master: knowledge.memberId,
        acknowledgements: this.acknowledgements,
        members: [this.peers.self],
        former: null,
      };
      this.beginTerm(first, false);
    } else {
      this.standAgain(record);
    }
  }

  /** A replica ignores this master until the master has a later term. */
  noteIgnored(): void {
    // The replica comes again and again, and must not delay the attempt.
    if (this.isLeading && this.retry === null) this.retryLater();
  }

  /** Another server must become master. If nobody asks for that any more, this one was meant to begin a group. */
  standAside(why: string): void {
    if (this.isLeading) {
      this.server.log.warning(`This server does not lead: ${this.refuse(why)}. Make a replica the master.`);
    }
    this.state = APART;
    this.knowledge.forget();
    this.leadLater(STAND_ASIDE_MS);
    this.actions.onChange();
  }

  /** Ignores all masters before this term, and calls back when the promise is on disk. */
  promise(term: Term, then: () => void): void {
    if (this.isLeading && term.owner !== this.knowledge.memberId) {
      this.state = APART;
      this.actions.onChange();
      this.retryLater();
    }
    this.knowledge.promise(term, then);
    this.actions.reconnect();
  }

  /** Ends the attempt that is under way. */
  endStanding(): void {
    this.standing?.close();
    this.standing = null;
  }

  /** This server does not lead any more. A master tries again if it was about to. */
  giveUp(): void {
    this.endStanding();
    this.state = APART;
  }

  /** This server does not lead any more, and does not try to. */
  end(): void {
    this.giveUp();
    this.cancelRetry();
  }

  /** Ends attempts and timers. */
  close(): void {
    this.endStanding();
    this.cancelRetry();
  }

  /** Lets sentinels ask who is master now. */
  announceChange(): void {
    announceChange(this.server.pubsub);
  }

  /** `min-replicas-to-acknowledge` */
  private get acknowledgements(): number {
    return this.server.config.values['min-replicas-to-acknowledge'];
  }

  private hold(result: Success): void {
    this.state = { kind: 'held', result, isForced: false };
  }

  /** The last record with the members of the next term. */
  private nextMembership({ record, manner, ownHost }: Success): GroupRecord {
    if (manner === 'member') return record;
    const { acknowledgements, members } = record;
    const own = this.peers.self;
    const here = { ...own, host: own.host === '' ? ownHost : own.host };
    // A member whose place this server has taken would raise the number of answers that the next candidate needs.
    const isPredecessor = (member: GroupMember): boolean =>
      this.knowledge.isOwn(member.id) || hasReplaced(here, member);
    // Right after its start a server does not know by which address others reach it. But the group knows that of its predecessor.
    const known = members.find((member) => isPredecessor(member) && member.host !== '');
    const self = known === undefined ? own : { ...known, id: own.id };
    if (manner === 'alone') return { ...record, members: [self], former: null };
    const others = members.filter((member) => !isPredecessor(member));
    return { ...record, members: [self, ...others], former: { acknowledgements, members } };
  }

  /**
   * Begins a term as a member that the others do not know yet. They may hear of it and lose this server at once. If they need
   * its answer then, it must still know after a crash that it was that member.
   */
  private beginUnknown(record: GroupRecord, isForced: boolean): void {
    const { server, knowledge } = this;
    const recording: State = { kind: 'recording' };
    this.state = recording;
    knowledge.adopt(record, () => {
      if (this.state !== recording) return;
      server.beginTurn();
      if (compareTerms(record.term, knowledge.promised) === 0) {
        this.beginTerm(record, isForced);
      } else {
        this.state = APART;
        this.standAgain(record);
      }
    });
    this.actions.onChange();
  }

  private beginTerm(record: GroupRecord, isForced: boolean): void {
    const { server, knowledge, peers } = this;
    const { sessions, appendRecord, mayWriteRecords, onChange } = this.actions;
    this.cancelRetry();
    // A candidate may have begun to ask once more when it was elected. A later term of its own would end this one.
    this.endStanding();
    this.refusal = '';
    for (const session of sessions()) session.memberId = null;
    knowledge.noteLeading();
    const keeper = new MembershipKeeper(
      {
        sessions,
        self: () => peers.self,
        acknowledgements: () => this.acknowledgements,
        steadyMs: () => server.platform.clock.monotonicMs(),
        mayWrite: mayWriteRecords,
        isSaved: () => knowledge.isSaved,
        append: appendRecord,
        onRecord: (next) => {
          knowledge.adopt(next, onChange);
          onChange();
        },
        // If nobody has more of the data, this server begins a term as the only member, and the others join it.
        onStranded: () => {
          if (!this.isStanding && knowledge.record !== null) this.standAgain(knowledge.record);
        },
      },
      record,
    );
    this.state = { kind: 'leading', keeper, isForced };
    server.log.notice(`This server leads its durable group in term ${record.term.number}.`);
    this.announceChange();
    keeper.onProgress();
    onChange();
  }

  /** This master asks whether it may lead. */
  private standAgain(record: GroupRecord): void {
    this.standWith(record, { yieldsToMaster: true, givesWay: false }, (result) => {
      if (result.kind === 'won') {
        this.hold(result);
        this.lead();
      } else {
        this.giveWay(result);
      }
    });
    this.actions.onChange();
  }

  /** This master may not lead. It follows the present master, unless the cluster decides about that. */
  private giveWay({ why, master }: StandingResult & { kind: 'refused' }): void {
    const { server, actions } = this;
    const text = this.refuse(describeSuccessionRefusal(why));
    this.state = APART;
    actions.onChange();
    if (why.kind === 'outbid' && why.isMaster && master !== null && server.mode === 'standalone') {
      server.log.notice(
        `This server was replaced as master by ${master.host}:${master.port}, and follows it.`,
      );
      actions.follow(master);
    } else {
      server.log.warning(`This server does not lead its durable group: ${text}.`);
      this.retryLater();
    }
  }

  private retryLater(): void {
    this.leadLater(RETRY_MS + this.server.platform.random.integer(RETRY_MS));
  }

  private leadLater(delayMs: number): void {
    const { server } = this;
    this.cancelRetry();
    this.retry = server.platform.timers.after(delayMs, () => {
      this.retry = null;
      server.beginTurn();
      if (this.actions.master() !== null || this.acknowledgements === 0) return;
      const { record } = this.knowledge;
      if (record === null) this.lead();
      else this.standAgain(record);
    });
  }

  private cancelRetry(): void {
    this.retry?.cancel();
    this.retry = null;
  }

  private standWith(
    record: GroupRecord,
    manner: Pick<StandingContext, 'yieldsToMaster' | 'givesWay'>,
    done: (result: StandingResult) => void,
  ): void {
    const { server, peers } = this;
    this.endStanding();
    this.standing = new Standing(
      {
        network: peers.network,
        timers: peers.timers,
        credentials: peers.credentials,
        sourceAddress: peers.sourceAddress,
        addresses: peers.addresses,
        ownAnswer: this.ownAnswer,
        promise: (term, then) => this.promise(term, then),
        pauseMs: (bound) => server.platform.random.integer(bound),
        ...manner,
      },
      record,
      (result) => {
        server.beginTurn();
        this.standing = null;
        done(result);
      },
    );
    this.standing.begin();
  }
}
