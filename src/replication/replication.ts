/**
 * Replication of one server: composes the components of this directory, and registers their callbacks with the server.
 *
 * Clients, Sentinel and Cluster decide about the role; this class only carries out their decisions.
 */
import { bestAddress } from '../failover/durable/addresses.js';
import type { SnapshotFacts } from '../engine/persistence/loading/keyspace-loader.js';
import type { Persistence } from '../engine/persistence/persistence.js';
import type { StreamPosition } from '../engine/persistence/snapshot/snapshot-frame.js';
import { BeforeRepliesRank } from '../engine/server/pre-reply-hooks.js';
import type { Client } from '../engine/server/clients/client.js';
import type { Server } from '../engine/server/server.js';
import { followBacklogSize } from './stream/backlog-size.js';
import { WriteQuorumWait } from './group/write-quorum-wait.js';
import { AckWaiters } from './master/ack-waiters.js';
import {
  CoordinatedFailover,
  type FailoverOptions,
  type FailoverTarget,
  type RoleChanger,
} from './switchover/coordinated-failover.js';
import { DiskBacklog } from './disk-backlog/disk-backlog.js';
import { DurableGroup } from './group/durable-group.js';
import { SentinelAnnouncements, announceChange } from './switchover/sentinel-announcements.js';
import { groupChecks } from './group/failover-checks.js';
import { saveRole } from './group/save-role.js';
import { GroupSwitchover } from './switchover/group-switchover.js';
import { shutdownSwitchover, type SwitchoverStrategy } from './switchover/shutdown-switchover.js';
import { replicationShutdownWait } from './master/shutdown-wait.js';
import { FullSync } from './master/full-sync.js';
import { LaggingReplicas } from './master/lagging-replicas.js';
import { Backpressure } from './group/backpressure.js';
import { History } from './stream/history.js';
import type { HistoryEnd } from './dataset/histories.js';
import { forksOf } from './ids-and-offsets.js';
import { replicationMemory } from './stream/replication-memory.js';
import { DataLossGuard } from './data-loss-guard/data-loss-guard.js';
import type { Assignment } from './data-loss-guard/resync-verdict.js';
import type { ReplicaRole } from './replica/replica-role.js';
import type { ReplconfOptions } from './master/replica-session.js';
import { Replicas } from './master/replicas.js';
import { datasetAt, type Rewind } from './rewind/rewind.js';
import { ServerRole, type DatasetDefect, type DatasetEvent } from './role/server-role.js';
import { ReplicationBatcher } from './master/replication-batcher.js';
import { SyncService } from './master/sync-service.js';
import type { DemotedMasterClients } from './role/demoted-master-clients.js';
import type { ReplicationPorts } from './ports.js';
import { PortTable } from '../engine/server/port-table.js';
import { PeriodicWork } from './periodic-work.js';
import { TranslatedReplicationStream } from './stream/translated-replication-stream.js';
import { EndOfTurnFlush } from './stream/end-of-turn-flush.js';
import type { AcknowledgedWrite } from '../engine/persistence/aof/fsync-watermark.js';
import { Consistency } from './consistency/consistency.js';

export interface ReplicationDependencies {
  readonly server: Server;
  readonly persistence: Persistence;
  /** Called after every change of role, and at start if the server is a replica. */
  readonly onRoleChange?: (role: 'master' | 'replica') => void;
}

/** The worst `replica-priority` that Redis's sentinels can parse. */
const LAST_RESORT_PRIORITY = 2 ** 31 - 1;

export class Replication {
  readonly portTable: PortTable<ReplicationPorts>;
  readonly ports: Readonly<ReplicationPorts>;
  readonly datasetListeners: ((event: DatasetEvent) => void)[] = [];
  readonly history: History;
  readonly translated: TranslatedReplicationStream;
  readonly replicas: Replicas;
  readonly batches: ReplicationBatcher;
  readonly diskBacklog: DiskBacklog;
  readonly fullSync: FullSync;
  readonly waiters: AckWaiters;
  readonly failover: CoordinatedFailover;
  readonly groupSwitchover: GroupSwitchover;
  readonly sync: SyncService;
  readonly turnEnd: EndOfTurnFlush;
  readonly group: DurableGroup;
  /** Holds the replies of a durable group's master until a quorum has the writes. */
  readonly quorumWait: WriteQuorumWait;
  readonly backpressure: Backpressure;
  readonly consistency: Consistency;
  readonly guard: DataLossGuard;

  readonly aof: Persistence['aof'];

  private readonly server: Server;
  private readonly serverRole: ServerRole;
  private readonly periodicWork: PeriodicWork;

  constructor(dependencies: ReplicationDependencies) {
    const { server, persistence } = dependencies;
    this.server = server;
    this.portTable = new PortTable<ReplicationPorts>(server, {
      cluster: null,
      sessions: null,
      migration: null,
      administration: null,
    });
    this.ports = this.portTable.ports;
    this.aof = persistence.aof;
    this.turnEnd = new EndOfTurnFlush(server, this);
    this.periodicWork = new PeriodicWork(server, this);
    const { turnEnd } = this;
    const { random } = server.platform;
    this.history = new History(
      (length) => random.hex(length),
      () => server.config.values['repl-backlog-size'],
      {
        onAppend: turnEnd.onStreamAppended,
        onBarrier: (kind, barrier) => this.replicas.stopBefore(this.history, kind, barrier),
        onNewBacklog: () => this.diskBacklog.recorder.attach(),
        firstOffsetOnDisk: () => this.diskBacklog.firstResumableOffset,
      },
    );
    this.replicas = new Replicas(server, () => turnEnd.signalProgress());
    this.batches = new ReplicationBatcher(server, this.history.stream, this.replicas);
    server.closeListeners.push(() => this.batches.close());
    this.diskBacklog = new DiskBacklog(server, this.aof, this.history, this.replicas, () => this.group);
    this.translated = new TranslatedReplicationStream(server, this.replicas, turnEnd.onStreamAppended);
    this.guard = new DataLossGuard({
      server,
      persistence,
      history: this.history,
      diskBacklog: this.diskBacklog,
      replicas: this.replicas,
      sentinels: () => announcement.sentinels,
      hasOtherShardData: () => this.ports.cluster?.hasOtherShardData() === true,
      onRefused: () => {
        announceChange(server.pubsub);
        this.ports.cluster?.onMasterRefused();
      },
      isDurable: () => this.group.isEnabled,
      unloadedPosition: () => this.rewind.unloadedPosition,
      onIdle: () => this.asReplica?.link.retryNow(),
      reconnect: () => this.asReplica?.link.reconnect(),
    });
    this.serverRole = new ServerRole({
      server,
      persistence,
      history: this.history,
      translated: this.translated,
      replicas: this.replicas,
      group: () => this.group,
      failover: () => this.failover,
      guard: this.guard,
      clusterNode: () => this.ports.cluster,
      beforeDemotion: () => this.ports.administration?.beforeDemotion(),
      onChange: dependencies.onRoleChange ?? (() => undefined),
      onDatasetEvent: (event) => {
        if (event === 'synchronized') {
          this.guard.onSynchronized();
          this.group.onSynchronized();
        }
        if (event === 'reloaded') this.guard.dataset.onReloaded();
        for (const listener of this.datasetListeners) listener(event);
      },
    });
    this.quorumWait = new WriteQuorumWait(server, this.history, this.replicas, () => this.group);
    this.backpressure = new Backpressure(server, this.history.stream, this.replicas, this.quorumWait);
    this.waiters = new AckWaiters(server, this.replicas, persistence.aof, () => turnEnd.requestAcks());
    server.divergenceListeners.push(() => {
      // On a replica, the writes of its local clients are not in its stream anyway.
      if (!this.isMaster) return;
      this.history.changeId();
      this.replicas.disconnectAll();
    });
    persistence.aof.durableListeners.push(() => turnEnd.signalProgress());
    persistence.aof.openListeners.push(() => this.serverRole.roleBehavior.updateSink());
    const announcement: SentinelAnnouncements = new SentinelAnnouncements(server, this.misdirectedClients);
    server.closeListeners.push(() => announcement.cancel());
    const roleChanger = this.roleChanger(announcement);
    this.failover = new CoordinatedFailover(server, this.replicas, roleChanger);
    this.groupSwitchover = this.createSwitchover(announcement, roleChanger);
    this.fullSync = new FullSync({
      server,
      history: this.history,
      translated: this.translated,
      replicas: this.replicas,
      source: persistence.replicaSnapshots,
      position: () => this.streamPosition,
      requestCheck: () => turnEnd.requestSnapshotCheck(),
      isDeferred: () => this.ports.administration?.defersFullSync() === true,
      onOnline: () => {
        this.group.onSessionsChanged();
        turnEnd.signalProgress();
      },
    });
    this.sync = new SyncService({
      server,
      history: this.history,
      translated: this.translated,
      replicas: this.replicas,
      fullSync: this.fullSync,
      diskBacklog: this.diskBacklog,
      refusal: (options) => this.syncRefusal(options),
      onBacklogCreated: () => this.serverRole.roleBehavior.updateSink(),
      onOnline: () => {
        this.group.onSessionsChanged();
        turnEnd.onStreamAppended();
      },
    });
    this.group = this.createGroup(persistence);
    this.consistency = new Consistency(server, this, persistence.snapshots);
    this.installPorts(persistence);
    this.register();
    // The role must be known before the dataset is loaded, because a replica does not delete expired keys.
    if (server.config.values.replicaof !== null) this.serverRole.roleBehavior.beginReplica();
  }

  get misdirectedClients(): DemotedMasterClients {
    return this.serverRole.roleBehavior.misdirectedClients;
  }

  get isMaster(): boolean {
    return this.serverRole.asReplica === null;
  }

  /** The state that only a replica has, such as the link to its master. */
  get asReplica(): ReplicaRole | null {
    return this.serverRole.asReplica;
  }

  /** How this server switches over before a shutdown. */
  get switchoverStrategy(): SwitchoverStrategy {
    return this.ports.cluster?.switchover ?? this.groupSwitchover;
  }

  get rewind(): Rewind {
    return this.serverRole.rewind;
  }

  /** Whether this cluster node may give up the data of its shard now. If not, it is saving them to a file. */
  mayLeaveShard(): boolean {
    return this.guard.durable.allowsLeaving(this.asReplica?.link.isUp === true);
  }

  /** Null when no replica could resume from a snapshot taken now. */
  get streamPosition(): StreamPosition | null {
    return this.serverRole.streamPosition;
  }

  get processedOffset(): number {
    return this.serverRole.processedOffset;
  }

  get datasetDefect(): DatasetDefect | null {
    return this.serverRole.datasetDefect;
  }

  /**
   * `replica-priority`, or 0 with a defect. No sentinel promotes a replica with priority 0, those of Redis included.
   * A replica whose data differ from those of the majority comes after all others.
   */
  get priority(): number {
    const priority = this.datasetDefect === null ? this.server.config.values['replica-priority'] : 0;
    return priority > 0 && this.consistency.isOutvoted ? LAST_RESORT_PRIORITY : priority;
  }

  /** During a switchover the offset must not change, because the new master has to reach it. */
  get mayAppend(): boolean {
    return !this.failover.isActive && !this.server.pause.purposes.includes('failover');
  }

  /** The age of a replica's dataset; see {@link ServerRole.dataAgeMs}. */
  get dataAgeMs(): number | null {
    return this.serverRole.dataAgeMs;
  }

  /**
   * `ShardPosition.writesEnd`, in the oldest history that has the last write.
   * @param maxHistories the number of histories that the position lists
   */
  writesEnd(maxHistories: number): HistoryEnd | null {
    const { history, quorumWait } = this;
    // Inside a transaction the dataset has writes that are not in the stream yet.
    const lastWrite = this.server.propagation.isEmpty ? this.guard.dataset.writesEnd : null;
    if (lastWrite === null) return null;
    const isConfirmed =
      this.group.status().leadership?.isEstablished === true && quorumWait.reachedOffset > 0;
    const written = Math.min(lastWrite.end - 1, history.offset);
    const end = 1 + (isConfirmed ? Math.min(written, quorumWait.reachedOffset) : written);
    const resumable = history.lineage.slice(0, Math.min(maxHistories, 1 + forksOf(history.identity).length));
    return { replid: (resumable.findLast((each) => each.end >= end) ?? resumable[0]).replid, end };
  }

  follow(target: FailoverTarget, assignment: Assignment = 'failover'): void {
    this.serverRole.follow(target, assignment);
  }

  promote(): void {
    this.serverRole.promote();
  }

  /** FAILOVER. The caller has checked the options. */
  beginFailover(options: FailoverOptions): void {
    this.failover.begin(options);
    this.turnEnd.signalProgress();
  }

  /** Frees the backlog. The stream is then not kept until the next full resynchronization. */
  endBacklog(): void {
    this.history.endBacklog();
    this.serverRole.roleBehavior.updateSink();
  }

  /**
   * Begins the configured role after the dataset was loaded at start.
   * @param facts the replication fields of the snapshot or log; null without them
   */
  start(facts: SnapshotFacts | null): void {
    const { loaded, lastLoadedPosition } = this.aof;
    const known = this.serverRole.begin(facts) ?? lastLoadedPosition;
    this.group.start(known && datasetAt(known, loaded));
    this.rewind.onStarted();
    this.consistency.start();
  }

  adoptGroupPosition(): void {
    this.serverRole.adoptGroupPosition();
  }

  syncRefusal({ catchUpPosition }: ReplconfOptions): string | null {
    if (this.failover.isActive) return "NOMASTERLINK Can't SYNC while failing over";
    if (catchUpPosition !== null) {
      // A master's stream may go on with writes that no group has. A replica with such writes has no position.
      const position = this.isMaster ? null : this.streamPosition;
      const isAtPosition =
        position?.term !== undefined && catchUpPosition === `${position.term} ${position.offset}`;
      return isAtPosition ? null : 'NOMASTERLINK This server is no replica at that place of the history';
    }
    return this.asReplica !== null && !this.asReplica.link.isUp
      ? "NOMASTERLINK Can't SYNC while not connected with my master"
      : null;
  }

  private get lastAcknowledgedWrite(): AcknowledgedWrite | null {
    const { term, stream } = this.history;
    const offset = Math.min(this.quorumWait.reachedOffset, stream.lastWriteOffset);
    return this.group.stateName !== 'leading' || term === undefined || offset === 0 ? null : { term, offset };
  }

  /** A self-managing group may depend on the paused server, so CLIENT PAUSE has a maximum duration there. */
  private get maxPauseMs(): number {
    const { config, mode, ports } = this.server;
    const isManagedNode = mode === 'cluster' && ports.administration.policy.isSupervised;
    const timeoutMs = config.values[isManagedNode ? 'cluster-node-timeout' : 'durable-election-timeout'];
    return this.group.isEnabled && timeoutMs > 0 ? 2 * timeoutMs : Infinity;
  }

  private createGroup({ aof }: Persistence): DurableGroup {
    const { server, history, replicas, turnEnd } = this;
    return new DurableGroup({
      server,
      clusterNode: () => this.ports.cluster,
      sessions: () => replicas.list,
      aof,
      history,
      link: () => this.asReplica?.link ?? null,
      offset: () => this.processedOffset,
      acknowledgedOffset: () => this.quorumWait.reachedOffset,
      isOutvoted: () => this.consistency.isOutvoted,
      // After a restart the history position shows exactly what is left of a lost dataset, and no other server may have as much.
      priority: () =>
        this.datasetDefect === null || (this.datasetDefect === 'lost' && !this.group.isDiscarded)
          ? this.group.configuredPriority
          : 0,
      reconnect: () => {
        // A snapshot transfer is not interrupted; the group checks the master after it. Nor is a switchover, whose new master polls on
        // another connection than the one on which this server waits for it.
        const { asReplica } = this;
        if (asReplica === null || asReplica.progress !== null || this.failover.isSwitchingOver) return;
        asReplica.link.reconnect();
        asReplica.link.shortenBackoff();
      },
      follow: (master) => {
        if (this.ports.cluster !== null) return this.ports.cluster.follow(master);
        this.follow(master);
        saveRole(server);
      },
      promote: () => {
        if (this.ports.cluster !== null) return this.ports.cluster.promote();
        this.promote();
        saveRole(server);
      },
      appendRecord: (text) => {
        history.forgetLoaded();
        if (this.group.needsPosition) {
          history.beginBacklog();
          this.serverRole.roleBehavior.updateSink();
        }
        history.stream.appendGroupRecord(text);
        return history.offset;
      },
      mayAppend: () => this.mayAppend,
      onMaster: () => this.quorumWait.update(),
      onReplaced: () => this.quorumWait.stop(),
      onChange: () => {
        // In a switchover, reads are paused from now on, not only from the end of the turn.
        if (this.isMaster && !this.group.isLeading) server.pause.extendToReads('failover');
        turnEnd.signalProgress();
      },
    });
  }

  private createSwitchover(announcement: SentinelAnnouncements, roleChanger: RoleChanger): GroupSwitchover {
    const { server, history, replicas, failover } = this;
    return new GroupSwitchover({
      server,
      history,
      replicas,
      failover,
      announcement,
      isMaster: () => this.isMaster,
      isDurable: () => this.group.isEnabled,
      addressOf: (session) => roleChanger.addressOf(session),
      stepDown: (master) => {
        this.follow(master);
        saveRole(server);
        this.serverRole.formerClients.refuseWaiting();
      },
      signalProgress: () => this.turnEnd.signalProgress(),
    });
  }

  private roleChanger(announcement: SentinelAnnouncements): RoleChanger {
    const { history, server } = this;
    return {
      get offset() {
        return history.offset;
      },
      get lastWriteOffset() {
        return history.stream.lastWriteOffset;
      },
      requestAcks: () => history.stream.appendAckRequest(),
      addressOf: ({ address, port, memberId }) => {
        const { record } = this.group;
        const member = record?.members.find(({ id }) => id === memberId);
        return record === null || member === undefined
          ? { host: address, port }
          : bestAddress(record, member);
      },
      follow: (target) => this.follow(target),
      promote: () => {
        this.promote();
        // CONFIG REWRITE may have saved the role of a replica during the aborted switchover.
        saveRole(server);
      },
      whenAnnounced: (master, then) => {
        // The members of a durable group notify the sentinels themselves.
        if (this.group.isEnabled) server.pause.letStreamPass();
        else announceChange(server.pubsub);
        const holdsClients = this.group.isEnabled || server.shutdown.isInProgress;
        if (holdsClients) this.serverRole.formerClients.refuseWaiting('proxies');
        const finish = (): void => {
          saveRole(server);
          if (holdsClients) this.serverRole.formerClients.refuseWaiting();
          then();
          this.turnEnd.signalProgress();
        };
        if (holdsClients) announcement.waitFor(master, finish);
        else finish();
      },
    };
  }

  private installPorts(persistence: Persistence): void {
    const { server, history, translated, replicas, diskBacklog } = this;
    const isDurable = (): boolean => server.config.isDurable;
    server.portTable.install('replication', {
      reliesOnAof: isDurable,
      restoresLostWrites: isDurable,
      awaitsAcknowledgements: isDurable,
      memory: () =>
        replicationMemory(history, translated.history, replicas, diskBacklog.recorder.unrecordedBytes),
      exemptOutputBytes: (replica) => this.backpressure.exemptBytesOf(replica),
      keepsExpiredKeys: () => this.serverRole.keepsExpiredKeys,
      sparesFromKill: (sender, target) => this.serverRole.formerClients.sparesFromKill(sender, target),
      maxPauseMs: () => this.maxPauseMs,
      failoverChecks: () => groupChecks(server, this.group),
    });
    persistence.locks.register('durable-group-file', isDurable);
    persistence.portTable.install('replication', {
      position: () => this.streamPosition,
      filePosition: () => this.streamPosition ?? this.serverRole.divergedPosition(),
      lastAcknowledgedWrite: () => this.lastAcknowledgedWrite,
      keptIncrements: () => diskBacklog.chooseKept(),
      backlog: diskBacklog.recorder,
    });
  }

  private register(): void {
    const { server } = this;
    server.beforeReplies.add(BeforeRepliesRank.ReplicationStream, this.turnEnd.writeStream);
    server.beforeReplies.add(BeforeRepliesRank.Acknowledgement, this.quorumWait.update);
    server.beforeReplies.add(BeforeRepliesRank.ReplicationProgress, this.turnEnd.useProgress);
    server.cronTasks.push(() => {
      this.serverRole.roleBehavior.tick();
      this.periodicWork.run(server.steadyNowMs);
    });
    server.memory.pressure.releasable.push(new LaggingReplicas(server, this.history.stream, this.replicas));
    server.flushAllListeners.push(() => this.fullSync.onFlushAll());
    server.clientCloseListeners.push((client) => this.onClientClosed(client));
    followBacklogSize(server, (sizeBytes) => {
      for (const history of [this.history, this.translated.history])
        history?.stream.backlog?.resize(sizeBytes);
    });
    server.shutdown.addParticipant(
      shutdownSwitchover(server, {
        strategy: () => this.switchoverStrategy,
        isMaster: () => this.isMaster,
        isDurable: () => this.group.isEnabled,
        isPossible: () =>
          this.group.isEnabled
            ? this.group.status().leadership?.canSwitchOver === true
            : this.isMaster && this.replicas.list.some(({ isOnline }) => isOnline),
        onEnd: () => this.turnEnd.signalProgress(),
      }),
    );
    server.shutdown.addParticipant(this.group.shutdown);
    server.shutdown.addParticipant(
      replicationShutdownWait(server, this.history, this.replicas, () => this.isMaster),
    );
  }

  private onClientClosed(client: Client): void {
    const session = this.replicas.of(client);
    if (session !== undefined) {
      this.replicas.remove(session);
      this.diskBacklog.onReplicaGone(session);
      this.group.onSessionsChanged();
      this.fullSync.onReplicaGone(session);
      this.turnEnd.signalProgress();
    }
    const link = this.asReplica?.link;
    if (link?.applier?.client === client) link.onClientClosed(link.applier);
  }
}
