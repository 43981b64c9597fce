/**
 * This server's durable group (`min-replicas-to-acknowledge`), as the rest of the server sees it.
 *
 * The rules of a durable group are a pure state machine (failover/durable/group-machine.ts) that knows no sockets, files or timers. The
 * rest of the server has to tell it what happens, and needs its decisions on every turn: may this master reply, how far may this replica
 * acknowledge, what does INFO show. This class is the interface between the two. It makes no decision about votes or membership.
 *
 * The invariant that it helps to keep is that no reply reveals a write before a quorum has it and could keep it across a failover. So a
 * server acknowledges nothing beyond `limitOffset`, which waits for its promise to be on disk and for the AOF to satisfy its durability
 * claim. On a master it also waits for the first record of the term to be committed. A demoted master settles its held replies before the
 * state machine learns of the demotion, and a restarted server assumes that its former process granted the longest read lease.
 *
 * The methods (`onPromoted`, `onRecord`, `requestVote` and so on) turn what happens into events. GroupDriver passes each event to the state
 * machine together with a fresh snapshot of the server's facts (state-machine-inputs.ts), writes the resulting state to the group file, and
 * performs the actions. `reevaluate` sends an empty event when time has passed or the facts may have changed; the hooks that run on every
 * turn skip it in a settled group. Readers get a GroupStatus. Code that runs for each write or bus message uses the getters
 * instead, because a status takes microseconds to build. Without durable mode every master leads, and nothing is limited.
 */
import { MAX_LEASE_MS } from '../../base/config/directives/replication.js';
import type { VoterStatus } from '../../failover/durable/voter-status.js';
import type { FollowingRefusal } from '../../failover/durable/master-acceptance-rules.js';
import type { GroupMachine } from '../../failover/durable/group-machine.js';
import {
  hasMember,
  isBelowConfiguredQuorum,
  membershipsOf,
  type GroupRecord,
  type MemberAddress,
} from '../../failover/durable/membership-record.js';
import { storedTerm } from '../../failover/durable/history-position.js';
import type { QuorumRequirement } from '../../failover/durable/quorum.js';
import type { CampaignCause } from '../../failover/durable/state-machine-types.js';
import type { LoadedDataset, LogFacts, ServerFacts } from '../../failover/durable/server-facts.js';
import type { MemberId } from '../../failover/durable/term.js';
import { REPLICA_SILENCE_MS } from '../../failover/durable/timeouts.js';
import type { VoteRequest } from '../../failover/durable/voter.js';
import type { ReplicaSession } from '../master/replica-session.js';
import type { AcknowledgingMember } from '../replica/acknowledger.js';
import type { AcknowledgingGroup } from './write-quorum-wait.js';
import type { ClusterNode } from '../ports.js';
import { BusyPeers } from './busy-peers.js';
import { AofDurability } from './aof-durability.js';
import { GroupDriver, type GroupEffects } from './group-driver.js';
import { groupStatusOf, isLocalVoter, type GroupState, type GroupStatus } from './group-status.js';
import { readGroupFileAtStart } from './group-state-file.js';
import { MasterLossDetector } from './master-loss-detector.js';
import type { IncompatiblePeers } from './incompatible-peers.js';
import { ReconnectingServerAddresses } from './reconnecting-server-addresses.js';
import { readFacts, type FactSources } from './state-machine-inputs.js';
import { CleanShutdownRecord } from './clean-shutdown-record.js';

export interface DurableGroupContext extends GroupEffects, FactSources {
  readonly clusterNode: () => ClusterNode | null;
  /** The replies of this master wait for acknowledgements from now on, also those of this turn. */
  readonly onMaster: () => void;
  /** The replies that wait for acknowledgements can never be sent. */
  readonly onReplaced: () => void;
  /** The state that the acknowledgement of writes depends on may have changed. */
  readonly onChange: () => void;
}

const SETTINGS = [
  'min-replicas-to-acknowledge',
  'durable-election-timeout',
  'appendonly',
  'appendfsync',
  'no-appendfsync-on-rewrite',
] as const;

/** The priority of every cluster node. Nodes ignore `replica-priority`, and all have its default. */
const NODE_PRIORITY = 100;
const NO_REQUIREMENTS: readonly QuorumRequirement[] = [];

export class DurableGroup implements AcknowledgingGroup, AcknowledgingMember {
  /** False until the server has read its group file. It must not report its status before that. */
  hasStarted = false;
  expectsReplicas = false;
  /** Called after each event of the state machine, before its actions. */
  readonly stepListeners: (() => void)[] = [];
  private readonly driver: GroupDriver;
  private readonly machine: GroupMachine;
  readonly shutdown: CleanShutdownRecord;
  readonly masterLoss: MasterLossDetector;
  readonly busyPeers: BusyPeers;
  private readonly aofDurability: AofDurability;
  private readonly reconnectingAddresses = new ReconnectingServerAddresses();
  private lastDurability: LogFacts['durability'] = 'nothing';
  private readonly createdAtMs: number;
  private leaseGrantedUntilMs = 0;
  private haveSessionsChanged = false;
  private isReportingProgress = false;
  private reevaluatedAtOffset = -1;

  constructor(private readonly context: DurableGroupContext) {
    this.busyPeers = new BusyPeers(context.server, () => this.reevaluate());
    this.masterLoss = new MasterLossDetector(context, this.busyPeers, () => this.masterName);
    this.masterLoss.listeners.push(() => this.reevaluate());
    this.driver = new GroupDriver(
      context,
      () => this.facts,
      () => this.onStep(),
    );
    this.aofDurability = new AofDurability(context.server, context.aof);
    this.machine = this.driver.machine;
    this.shutdown = new CleanShutdownRecord(context.server, this.machine.member, () => this.reevaluate());
    this.createdAtMs = this.nowMs;
    context.server.fsyncStall.listeners.push(() => this.reevaluate());
    context.server.config.follow(SETTINGS, () => this.onSettingChanged());
  }

  private get acknowledgements(): number {
    return this.context.server.config.values['min-replicas-to-acknowledge'];
  }

  get configuredPriority(): number {
    const { values } = this.context.server.config;
    if (!this.electsInShard) return values['replica-priority'];
    return values['cluster-replica-no-failover'] === 'yes' ? 0 : NODE_PRIORITY;
  }

  get isEnabled(): boolean {
    return this.context.server.config.isDurable;
  }

  /** This server is a master that may acknowledge writes. Without durable mode every master may. */
  get isLeading(): boolean {
    return this.machine.leader !== null || (!this.isEnabled && this.isMaster);
  }

  get isCampaigningMaster(): boolean {
    return this.machine.isCampaigning && this.isMaster;
  }

  get servesAlone(): boolean {
    return this.machine.isForced;
  }

  get requirements(): readonly QuorumRequirement[] {
    return this.machine.leader?.requirements ?? NO_REQUIREMENTS;
  }

  /**
   * The offset up to which this server may acknowledge. It is 0 on a master until the first record of its term is committed, and until a
   * raised `min-replicas-to-acknowledge` is in a record.
   */
  get limitOffset(): number {
    if (!this.isEnabled) return Infinity;
    const { member, leader } = this.machine;
    const isWithholding =
      leader !== null &&
      (!leader.isEstablished || isBelowConfiguredQuorum(leader.record, this.acknowledgements));
    return isWithholding ? 0 : member.limitOffset(this.context.aof);
  }

  get hasSavedRecord(): boolean {
    return !this.isEnabled || this.machine.member.hasSavedRecord;
  }

  /** Whether the group file has this server's present durability claim. */
  get hasSavedClaim(): boolean {
    return this.machine.member.claims.isSettled;
  }

  /** The record with which this replica's master has introduced itself. */
  get masterRecord(): GroupRecord | null {
    return this.machine.follower.master?.record ?? null;
  }

  get hasDurableMaster(): boolean {
    return this.machine.follower.master !== null;
  }

  get awaitsWitness(): boolean {
    return this.machine.leader?.awaitsWitness === true;
  }

  get sendsHeartbeats(): boolean {
    return (
      this.machine.leader !== null &&
      (this.electsInShard || this.context.server.config.values['durable-election-timeout'] > 0)
    );
  }

  /** This master leads other members, so its AOF must record its position in their history. */
  get needsPosition(): boolean {
    return (this.machine.leader?.record.members.length ?? 0) > 1;
  }

  private get hasDiskProblem(): boolean {
    return this.context.server.fsyncStall.isStalled || this.machine.member.saves.isFailing;
  }

  get isDiskSlow(): boolean {
    return this.machine.member.saves.diskLatency.slowSaveMs !== undefined;
  }

  get isFsyncOverdue(): boolean {
    return this.context.server.fsyncStall.isOverdue;
  }

  /**
   * Whether a disk problem keeps this server from acknowledging writes. A leading master needs its group file only for changes, so it goes
   * on without the file while it has enough members.
   */
  get isBlockedByDisk(): boolean {
    if (this.context.server.fsyncStall.isStalled) return true;
    const { member, leader } = this.machine;
    return (
      member.saves.isFailing &&
      (leader === null ||
        leader.needsNewMembers ||
        this.limitOffset < this.context.history.stream.lastWriteOffset ||
        this.limitOffset === 0)
    );
  }

  get isIsolated(): boolean {
    return this.machine.leader?.isIsolated === true;
  }

  get requestsReplacement(): boolean {
    return this.isIsolated && this.machine.leader?.isReplaceable === true;
  }

  get disconnectsClients(): boolean {
    return (
      this.context.server.mode === 'standalone' &&
      (this.isIsolated || !this.isLeading || this.isBlockedByDisk)
    );
  }

  get record(): GroupRecord | null {
    return this.machine.member.record;
  }

  /** The sources of the facts need this getter, because {@link status} reads the facts and would recurse. */
  get memberId(): MemberId {
    return this.machine.member.id;
  }

  get isDiscarded(): boolean {
    return this.machine.member.isDiscarded;
  }

  /** This master does not lead yet, so its offset is no position in the group's stream. */
  get mayHaveDiverged(): boolean {
    return this.machine.member.mayHaveDiverged;
  }

  /** Whether a dataset at this offset has writes that this server has executed as a master without leading. */
  hasDivergedAt(offset: number): boolean {
    return this.machine.member.hasDivergedAt(offset);
  }

  private get connectedMembers(): number {
    const { server, sessions } = this.context;
    const heardSinceMs = server.steadyClock.nowMs() - REPLICA_SILENCE_MS;
    const memberships = this.record === null ? [] : membershipsOf(this.record);
    const isHeard = (replica: ReplicaSession): boolean =>
      Math.max(replica.lastHeardMs, this.masterLoss.excusedUntilMs(replica)) > heardSinceMs;
    const connected = sessions()
      .filter(isHeard)
      .filter(
        ({ isOnline, memberId }) =>
          isOnline && memberId !== null && memberships.some((membership) => hasMember(membership, memberId)),
      );
    // The end of a replica's former connection may be unnoticed.
    return new Set(connected.map(({ memberId }) => memberId)).size;
  }

  /** The number of replicas that are not in durable mode, for example stock Redis. Their acknowledgements do not count. */
  get nonDurableReplicas(): number {
    return this.context.sessions().filter(({ options }) => options.introduction === null).length;
  }

  get incompatiblePeers(): IncompatiblePeers {
    return this.driver.incompatiblePeers;
  }

  /**
   * The replicas that try to connect to this master while it does not lead. INFO lists them, because sentinels can promote only the servers
   * that they know.
   */
  get waitingReplicas(): readonly string[] {
    return this.reconnectingAddresses.addresses(this.nowMs);
  }

  /** For how long the configured master has said that it does not lead this server's group; 0 while it does. */
  get masterUnableForMs(): number {
    const sinceMs = this.machine.follower.masterUnableSinceMs;
    return sinceMs === null ? 0 : this.nowMs - sinceMs;
  }

  get stateName(): GroupState {
    if (this.machine.leader !== null) return 'leading';
    if (this.machine.isCampaigning) return 'standing';
    if (this.isMaster) return 'not-leading';
    return this.context.link()?.isUp === true ? 'following' : 'apart';
  }

  /** Builds a new value, so the write path uses the getters instead. */
  status(): GroupStatus {
    return groupStatusOf(this.machine, this.nowMs, this.facts, {
      state: this.stateName,
      hasStarted: this.hasStarted,
      isBlockedByDisk: this.isBlockedByDisk,
      hasDiskProblem: this.hasDiskProblem,
      isDiskSlow: this.isDiskSlow,
      connectedMembers: this.connectedMembers,
      lacksMasters: this.context.clusterNode()?.lacksMasters() === true,
      configuredPriority: this.configuredPriority,
      electionPenalty: this.context.server.config.values['durable-handicap'],
    });
  }

  /** What this server tells other members of itself. */
  get introduction(): VoterStatus {
    return this.machine.status({ nowMs: this.nowMs, facts: this.facts });
  }

  /**
   * Starts the state machine after the dataset was loaded at process start.
   * @param dataset null if nothing is known of its position in the replication stream
   */
  start(dataset: LoadedDataset | null): void {
    this.hasStarted = true;
    const found = readGroupFileAtStart(this.context.server, this.driver.file);
    // The former process may have granted a read lease of the maximum length.
    if (found.saved !== null) this.leaseGrantedUntilMs = this.createdAtMs + MAX_LEASE_MS;
    this.driver.send({ kind: 'started', dataset, ...found });
    const { record, history, leadership } = this.status();
    if (record !== null && dataset !== null && history.term.number > 0 && leadership === null)
      this.context.history.term ??= storedTerm({ group: record.group, term: history.term });
    if (this.isEnabled && this.isMaster) this.context.onMaster();
  }

  excusedUntilMs(waitingSinceMs: number): number {
    const { steadyClock } = this.context.server;
    const sinceMs = steadyClock.at(waitingSinceMs);
    const untilMs = this.context
      .sessions()
      .reduce(
        (latestMs, replica) => Math.max(latestMs, this.masterLoss.excusedUntilMs(replica, sinceMs)),
        -Infinity,
      );
    return steadyClock.toMonotonic(untilMs);
  }

  /**
   * Runs an election, which shows whether this server may become master without losing an acknowledged write.
   * @param done gets the reason for a refusal, or null. After null, a promotion makes this server the leading master.
   */
  campaign(cause: CampaignCause, done: (refusal: string | null) => void): void {
    this.driver.campaign(cause, done);
  }

  /** REPLCONF PREPARE. `done` gets null if the promise cannot be saved. */
  requestVote(
    { term, leading, port }: VoteRequest,
    peerHost: string,
    done: (status: VoterStatus | null) => void,
  ): void {
    if (leading !== null) this.driver.send({ kind: 'leader-announced', record: leading, peerHost });
    if (port !== null && peerHost !== '')
      this.driver.send({ kind: 'candidate-seen', address: { host: peerHost, port } });
    this.driver.requestVote(term, done);
  }

  /** The operator forces the promotion that follows, although acknowledged writes may be lost. */
  acceptLoss(): void {
    this.driver.send({ kind: 'loss-accepted' });
  }

  /** Called when this cluster node moves to another shard. */
  leave(): void {
    this.driver.send({ kind: 'left' });
  }

  onPromoted(): void {
    this.driver.send({ kind: 'promoted' });
    if (this.isEnabled && this.hasStarted) this.context.onMaster();
  }

  /** This server is about to follow a master. */
  onDemoted(): void {
    // This call comes first because it sends the confirmed replies, which only a leading master may do.
    this.context.onReplaced();
    this.expectsReplicas = false;
    this.driver.send({ kind: 'demoted' });
    // CLIENT PAUSE was meant for the master. It would keep this server from acknowledging the writes of the next one.
    if (this.isEnabled && this.isMaster) this.context.server.pause.end('client');
  }

  onRecord(record: GroupRecord): void {
    if (this.isEnabled) this.driver.onRecordInStream(record);
    this.driver.send({ kind: 'record-received', record });
  }

  onMasterRefused(): void {
    this.reevaluate();
  }

  onHandshake(): void {
    this.driver.send({ kind: 'handshake-begun' });
  }

  /**
   * Returns the reason against following the master, or null.
   * @param master null if it is not in durable mode
   */
  onMasterIntroduced(master: VoterStatus | null): FollowingRefusal | null {
    this.driver.send({ kind: 'master-introduced', master });
    return this.machine.follower.refusal;
  }

  onSuccessorIntroduced(successor: VoterStatus): void {
    this.driver.send({ kind: 'successor-introduced', successor });
  }

  /** @param address as INFO would list the replica */
  onReplicaIntroduced(replica: VoterStatus, address: MemberAddress): void {
    if (!this.isLeading && this.isMaster) this.reconnectingAddresses.record(address, this.nowMs);
    this.driver.send({ kind: 'replica-introduced', replica });
  }

  onDatasetGivenUp(): void {
    this.driver.send({ kind: 'dataset-discarded' });
  }

  onReloaded(dataset: LoadedDataset | null, isIntact: boolean): void {
    this.driver.send({ kind: 'reloaded', dataset, isIntact });
  }

  onSynchronized(): void {
    const record = this.masterRecord;
    // A dataset from the files of an older release has no term.
    if (this.isDiscarded && record !== null) this.context.history.term ??= storedTerm(record);
    this.driver.send({
      kind: this.context.link()?.isCatchingUp === true ? 'caught-up' : 'synchronized',
    });
  }

  /** This replica sends an acknowledgement, which renews the lease of its master. */
  onAcknowledge(): void {
    const leaseMs = Math.min(this.machine.follower.master?.leaseMs ?? MAX_LEASE_MS, MAX_LEASE_MS);
    this.leaseGrantedUntilMs = Math.max(this.leaseGrantedUntilMs, this.nowMs + leaseMs);
  }

  /** Called at the end of each turn of a replica. */
  onApplied(offset: number): void {
    // A state machine step can cause another turn, so a replica that stays recovering must not take a step in each turn.
    if (offset < this.machine.follower.intactAtOffset || offset === this.reevaluatedAtOffset) return;
    this.reevaluateWithinTurn();
    this.reevaluatedAtOffset = offset;
  }

  /** A replica has connected or disconnected. {@link onProgress} follows in this turn. */
  onSessionsChanged(): void {
    this.haveSessionsChanged = true;
  }

  /** Called at the end of each turn in which replicas have acknowledged or the log was synced. Does nothing in a settled group. */
  onProgress(): void {
    if (!this.isEnabled || !this.hasStarted) return;
    const { leader, member } = this.machine;
    const { durability } = this.aofDurability;
    const hasLogChanged = durability !== this.lastDurability || member.claims.awaitsLog;
    if (!hasLogChanged && (leader === null || (!leader.awaitsAcknowledgement && !this.haveSessionsChanged)))
      return;
    this.haveSessionsChanged = false;
    this.lastDurability = durability;
    this.reevaluateWithinTurn();
  }

  everySecond(): void {
    this.reevaluate();
    // A stale host name may have led to another replica. Only a member is redirected from there, and no server becomes a member there.
    if (this.isEnabled && this.machine.follower.master?.isMaster === false && !isLocalVoter(this.machine))
      this.context.link()?.checkName();
  }

  private reevaluate(): void {
    // A write of the group file may still hang after durable mode was switched off, and only a step notices that.
    if (this.hasStarted && (this.isEnabled || this.shutdown.isWaiting)) this.driver.send({ kind: 'look' });
  }

  /** As {@link reevaluate}, but schedules no further turn, because the held replies are checked next in this one. */
  private reevaluateWithinTurn(): void {
    this.isReportingProgress = true;
    this.reevaluate();
    this.isReportingProgress = false;
  }

  private onStep(): void {
    this.reevaluatedAtOffset = -1;
    if (!this.isReportingProgress && this.isEnabled) this.context.onChange();
    for (const listener of this.stepListeners) listener();
    this.shutdown.check();
  }

  private onSettingChanged(): void {
    if (!this.hasStarted) return;
    if (this.record === null)
      this.expectsReplicas = this.isEnabled && this.facts.replicas.length >= this.acknowledgements;
    this.driver.send({ kind: 'look' });
    this.context.onChange();
  }

  private get facts(): ServerFacts {
    const boundForMs = Math.max(0, this.leaseGrantedUntilMs - this.nowMs);
    const node = this.context.clusterNode();
    return readFacts(this.context, this.masterLoss, {
      boundForMs,
      log: this.aofDurability.facts,
      stop: this.shutdown.stage,
      machineSilentInMs: this.masterLoss.machineSilentAtMs - this.context.server.steadyClock.nowMs(),
      hasLostMaster: node?.hasLostMaster() === true,
      shardAddresses: node?.shardAddresses() ?? [],
      isOnlyClusterNode: node?.isOnlyNode() === true,
      electsInShard: this.electsInShard,
    });
  }

  private get electsInShard(): boolean {
    return this.context.clusterNode()?.electsInShard() === true;
  }

  private get masterName(): string | undefined {
    const { record } = this;
    return record?.members.find(({ id }) => id === record.master)?.name;
  }

  private get isMaster(): boolean {
    return this.context.link() === null;
  }

  private get nowMs(): number {
    return this.context.server.platform.clock.monotonicMs();
  }
}
