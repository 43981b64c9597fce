/**
 * This server as a member of a durable group, in which no acknowledged write is lost (`min-replicas-to-acknowledge`).
 *
 * A server becomes master only by {@link DurableGroup.stand}: it asks the other members, which from then on ignore earlier
 * masters. This holds for promotions by a person, by Sentinel and by the cluster. As a replica it follows only a master of its
 * own group that nobody has replaced.
 */
import { formatAnswer } from '../../failover/durable/answer-text.js';
import {
  followingRefusal,
  isOtherGroup,
  masterBehind,
  type FollowingRefusal,
} from '../../failover/durable/following.js';
import {
  formatRecord,
  membershipsOf,
  parseRecord,
  type GroupRecord,
} from '../../failover/durable/group-record.js';
import type { GroupAnswer } from '../../failover/durable/succession.js';
import { compareTerms, type Term } from '../../failover/durable/term.js';
import type { Server } from '../../server/server.js';
import { GroupKnowledge } from './group-knowledge.js';
import { GroupLeadership, type LeadershipActions } from './group-leadership.js';
import { GroupPeers } from './group-peers.js';
import { describeSuccessionRefusal } from './standing.js';

export interface DurableGroupContext extends LeadershipActions {
  readonly server: Server;
  /** This server is a replica with a link to its master. */
  readonly isLinkUp: () => boolean;
  /** How much of the stream this server has. */
  readonly offset: () => number;
  /** From now on the replies of this master wait for acknowledgements, also those that follow in this turn. */
  readonly onMaster: () => void;
  /** The replies that wait for acknowledgements can never be sent. */
  readonly onReplaced: () => void;
}

export class DurableGroup {
  readonly knowledge: GroupKnowledge;
  private readonly leadership: GroupLeadership;
  /** Since when the configured master has said that it does not lead; null while it does. */
  private masterUnableSinceMs: number | null = null;
  /** The master's description of itself in the handshake. */
  private introduced: GroupAnswer | null = null;
  private hasStarted = false;
  private promisedOtherAtMs = -Infinity;

  constructor(private readonly context: DurableGroupContext) {
    const { server, offset, sessions, master } = context;
    this.knowledge = new GroupKnowledge(server, offset);
    const peers = new GroupPeers(server, this.knowledge, sessions, master);
    this.leadership = new GroupLeadership(server, context, this.knowledge, peers, () => this.answer);
    server.config.onChange('min-replicas-to-acknowledge', () => this.onSettingChanged());
  }

  /** How many replicas must have a write before it is acknowledged. */
  get acknowledgements(): number {
    return this.context.server.config.values['min-replicas-to-acknowledge'];
  }

  get isEnabled(): boolean {
    return this.acknowledgements > 0;
  }

  /** This server is a master that may acknowledge writes. Without durable mode every master may. */
  get isLeading(): boolean {
    return this.leadership.isLeading || (!this.isEnabled && this.isMaster);
  }

  /** The operator has made this server master although others may have more data. So it answers reads without replicas. */
  get servesAlone(): boolean {
    return this.leadership.isForced;
  }

  /** This master asks whether it leads. Commands are executed, and replies wait for the answer. */
  get isStanding(): boolean {
    return this.leadership.isStanding && this.isMaster;
  }

  /** Why the last attempt to become master was refused; empty after a success. */
  get refusal(): string {
    return this.leadership.refusal;
  }

  get record(): GroupRecord | null {
    return this.knowledge.record;
  }

  /** This server leads, and has replicas that count. */
  get canHandOver(): boolean {
    return this.leadership.isLeading && this.connectedMembers > 0;
  }

  get connectedMembers(): number {
    let count = 0;
    for (const { isOnline, memberId } of this.context.sessions()) if (isOnline && memberId !== null) count++;
    return count;
  }

  /** The time since another server has asked to become master, and this one has promised to ignore earlier masters. */
  get promisedOtherForMs(): number {
    return this.nowMs - this.promisedOtherAtMs;
  }

  /** Replicas that are not in durable mode, for example those that run stock Redis. They do not count. */
  get replicasWithoutMode(): number {
    let count = 0;
    for (const { options } of this.context.sessions()) if (options.memberId === null) count++;
    return count;
  }

  /** For how long the configured master has said that it does not lead its group; 0 while it does. */
  get masterUnableForMs(): number {
    const sinceMs = this.masterUnableSinceMs;
    return sinceMs === null ? 0 : this.nowMs - sinceMs;
  }

  get stateName(): 'leading' | 'standing' | 'not-leading' | 'apart' | 'following' {
    if (this.leadership.isLeading) return 'leading';
    if (this.leadership.isStanding) return 'standing';
    if (this.isMaster) return 'not-leading';
    return this.context.isLinkUp() ? 'following' : 'apart';
  }

  /** This server's description of itself for candidates, masters and replicas. */
  get answer(): GroupAnswer {
    return this.knowledge.answer({
      isMaster: this.leadership.isLeading,
      isFollowing: this.context.isLinkUp(),
    });
  }

  /** The same for a master that this server is about to follow. It counts this server under the id that it is told. */
  get introduction(): GroupAnswer {
    this.knowledge.noteIntroduction();
    return this.answer;
  }

  /**
   * Begins after the dataset was loaded at the start of the process.
   * @param datasetOffset where the dataset is in the replication stream; 0 if that is not known
   */
  start(datasetOffset: number): void {
    this.hasStarted = true;
    if (!this.isEnabled) return;
    this.knowledge.load(datasetOffset);
    if (this.isMaster) this.lead();
  }

  close(): void {
    this.leadership.close();
    this.knowledge.close();
  }

  /**
   * Asks the members whether this server may become master without the loss of an acknowledged write.
   * @param done called with null if it may; `promote` then makes it the leading master. Otherwise with the reason.
   * @param givesWay whether it is refused if another server asks at the same time. Otherwise it asks again.
   */
  stand(done: (refusal: string | null) => void, givesWay = false): void {
    const { record } = this;
    if (!this.isEnabled || (record === null && this.introduced === null)) {
      done(null);
      return;
    }
    if (record === null) {
      done(this.leadership.refuse(describeSuccessionRefusal({ kind: 'no-member' })));
      return;
    }
    this.leadership.stand(record, givesWay, (refusal) => {
      // The rival is outbid. If this server still gave it time, each of the two would wait for the other for ever.
      if (refusal === null) this.promisedOtherAtMs = -Infinity;
      done(refusal);
    });
  }

  /** This server is a master now: it leads if the members have agreed, and asks them otherwise. */
  onPromoted(): void {
    this.introduced = null;
    this.masterUnableSinceMs = null;
    if (this.isEnabled && this.hasStarted) this.lead();
  }

  /** This server is about to follow a master. */
  onDemoted(): void {
    // Confirmed replies are still sent, which only a leading master may do.
    this.context.onReplaced();
    const { isLeading, isStanding } = this.leadership;
    this.leadership.end();
    this.masterUnableSinceMs = null;
    if ((isLeading || isStanding) && this.isEnabled) this.leadership.announceChange();
  }

  /** The operator forces the promotion that follows, although acknowledged writes may be lost. */
  acceptLoss(): void {
    const { record } = this;
    this.leadership.endStanding();
    if (this.isEnabled && record !== null) this.leadership.force(record);
  }

  /** Forgets the group, because this server is to follow the master of another one. */
  leave(): void {
    this.leadership.giveUp();
    this.introduced = null;
    this.knowledge.forget();
  }

  /** REPLCONF PREPARE: promises to ignore masters before this term, then tells what this server has. */
  prepare(term: Term, answer: (text: string) => void): void {
    const reply = (): void => answer(formatAnswer(this.answer));
    if (!this.isEnabled || compareTerms(term, this.knowledge.promised) <= 0) {
      reply();
      return;
    }
    this.promisedOtherAtMs = this.nowMs;
    this.leadership.promise(term, reply);
  }

  /** REPLCONF GROUP: a record in the master's stream. */
  applyRecord(text: string): void {
    const record = parseRecord(text);
    if (record === null || !this.isEnabled) return;
    if (record.acknowledgements > 0) {
      this.knowledge.adopt(record);
    } else {
      // The master has left durable mode, so there is no group any more.
      this.introduced = null;
      this.knowledge.forgetRecord();
    }
  }

  /** The master has introduced itself in the handshake. Null: it does not know durable groups. */
  mayFollow(master: GroupAnswer | null): FollowingRefusal | null {
    const refusal = this.isEnabled ? followingRefusal(this.answer, master) : null;
    // A master that has lost all its data, its file of the group included, has begun another group.
    if (refusal === 'not-leading' || refusal === 'other-group') this.masterUnableSinceMs ??= this.nowMs;
    else this.masterUnableSinceMs = null;
    if (refusal !== null) return refusal;
    if (master !== null && isOtherGroup(this.answer, master)) this.knowledge.forgetGroup();
    this.introduced = master;
    if (master !== null && compareTerms(master.promised, this.knowledge.promised) > 0) {
      this.knowledge.promise(master.promised);
    }
    if (master !== null) this.findMaster(master);
    return null;
  }

  /** A member that was told to follow another replica follows the master instead. In a cluster the nodes see to that. */
  private findMaster(upstream: GroupAnswer): void {
    const { server, follow } = this.context;
    const master = server.mode === 'standalone' ? masterBehind(this.answer, upstream) : null;
    if (master === null) return;
    server.platform.timers.endOfTurn(() => {
      if (this.isMaster || this.introduced !== upstream) return;
      server.log.notice(`The master of this durable group is ${master.host}:${master.port}. Following it.`);
      follow(master);
    });
  }

  /** A replica has introduced itself in the handshake. It ignores this master until the master has a later term. */
  noteReplica(replica: GroupAnswer): void {
    if (this.hasReplaced(replica)) {
      this.leadership.standAside('a replica has the data of a durable group, and this server has not');
      return;
    }
    if (compareTerms(replica.promised, this.knowledge.promised) > 0) this.leadership.noteIgnored();
  }

  onDatasetGivenUp(): void {
    this.knowledge.noteDatasetGivenUp();
  }

  onSynchronised(): void {
    const { introduced, knowledge } = this;
    knowledge.noteSynchronised(introduced?.record ?? null);
    if (introduced === null || compareTerms(introduced.promised, knowledge.promised) >= 0) return;
    // This server has promised to ignore the master while it received the snapshot.
    this.context.server.platform.timers.endOfTurn(() => this.context.reconnect());
  }

  /** Replicas have acknowledged, connected or disconnected. */
  onProgress(): void {
    this.leadership.keeper?.onProgress();
  }

  noteSessions(): void {
    this.leadership.keeper?.noteChange();
  }

  everySecond(): void {
    this.leadership.keeper?.everySecond();
  }

  /**
   * The replica has the data of a group that this master does not know, and this master never had enough members to
   * acknowledge a write. So it has probably taken the place of the group's master, without the data.
   */
  private hasReplaced({ record }: GroupAnswer): boolean {
    const own = this.record;
    if (!this.isMaster || record === null || record.group === own?.group) return false;
    return own === null || membershipsOf(own).every((each) => each.members.length <= each.acknowledgements);
  }

  private lead(): void {
    this.leadership.lead();
    this.context.onMaster();
  }

  private get isMaster(): boolean {
    return this.context.master() === null;
  }

  private get nowMs(): number {
    return this.context.server.platform.clock.monotonicMs();
  }

  private onSettingChanged(): void {
    if (!this.hasStarted) return;
    if (this.isEnabled) {
      if (this.isMaster && !this.leadership.isLeading) this.leadership.lead();
      this.noteSessions();
      this.onProgress();
    } else {
      this.dissolve();
    }
    this.context.onChange();
  }

  /** Durable mode is switched off here. The replicas of a master learn it from the stream. */
  private dissolve(): void {
    const { record } = this;
    if (record !== null && this.leadership.isLeading) {
      this.context.appendRecord(formatRecord({ ...record, acknowledgements: 0 }));
    }
    this.leave();
    this.context.reconnect();
  }
}
