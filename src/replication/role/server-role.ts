/**
 * The role of this server as master or replica, and the changes of it: what happens to the stream, to the clients, to the
 * replicas of this server and to the durable group, and in which order.
 */
import type { ClusterNode } from '../ports.js';
import { storedTerm } from '../../failover/durable/history-position.js';
import type { SnapshotFacts } from '../../engine/persistence/loading/keyspace-loader.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import { Request } from '../../base/resp/request.js';
import { NO_DATABASE, type PropagationSink } from '../../engine/server/dispatch/propagation.js';
import type { Server } from '../../engine/server/server.js';
import type { CoordinatedFailover, FailoverTarget } from '../switchover/coordinated-failover.js';
import type { DurableGroup } from '../group/durable-group.js';
import { FormerMasterClients } from '../group/former-master-clients.js';
import { groupIntroduction } from '../group/replconf-handlers.js';
import type { History } from '../stream/history.js';
import { NO_REPLICATION_ID, parseReplicationId, toOffset, type Offset } from '../ids-and-offsets.js';
import type { DataLossGuard } from '../data-loss-guard/data-loss-guard.js';
import type { Assignment } from '../data-loss-guard/resync-verdict.js';
import type { Replicas } from '../master/replicas.js';
import { beginLoadAsConfigured } from '../replica/snapshot-load-method.js';
import type { StreamState } from '../replica/link-state.js';
import { ReplicaRole, type ResumePoint } from '../replica/replica-role.js';
import type { BeginSnapshotLoad } from '../replica/snapshot-load.js';
import { Rewind } from '../rewind/rewind.js';
import { RoleDependentBehavior } from './role-dependent-behavior.js';
import type { TranslatedReplicationStream } from '../stream/translated-replication-stream.js';

/**
 * `synchronized`: a replica's dataset is now that of its master. `given-up`: the replica has discarded its dataset for a snapshot of the
 * master that is not complete yet, or has applied a part of a transaction and stopped. `reloaded`: after `given-up`, the replica has
 * reloaded the dataset from its local AOF.
 */
export type DatasetEvent = 'synchronized' | 'given-up' | 'reloaded';

/**
 * Why a replica must not be promoted. `lost`: it has discarded its keys and has not loaded new ones. `missing`: it has no keys,
 * and cannot load the snapshot of its master. `partial`: it has a part of a transaction or a script.
 */
export type DatasetDefect = 'lost' | 'missing' | 'partial' | 'unsynchronised';

/**
 * If another server has become master in the meantime, a restarted master learns of it within this time, from Redis Sentinel too. Until
 * then it deletes no expired keys by itself, because it could not resume the new master's stream afterwards.
 */
const REJOIN_TIMEOUT_MS = 10_000;

export interface ServerRoleContext {
  readonly server: Server;
  readonly persistence: Persistence;
  readonly history: History;
  readonly translated: TranslatedReplicationStream;
  readonly replicas: Replicas;
  readonly group: () => DurableGroup;
  readonly failover: () => CoordinatedFailover;
  readonly guard: DataLossGuard;
  readonly clusterNode: () => ClusterNode | null;
  readonly beforeDemotion: () => void;
  /** Called after every change of role, and at start if the server is a replica. */
  readonly onChange: (role: 'master' | 'replica') => void;
  readonly onDatasetEvent: (event: DatasetEvent) => void;
}

export class ServerRole {
  readonly roleBehavior: RoleDependentBehavior;
  readonly formerClients: FormerMasterClients;
  readonly rewind: Rewind;
  private readonly beginLoad: BeginSnapshotLoad;
  private replicaRole: ReplicaRole | null = null;
  private isPartlyApplied = false;
  /** Until when a master that has loaded its dataset may still rejoin as a replica; null if it has loaded none. */
  private rejoinEndMs: number | null = null;
  /** A forced promotion is waiting until the dataset is reloaded from the AOF. */
  private awaitsPromotion = false;

  constructor(private readonly context: ServerRoleContext) {
    const { server, persistence, history, replicas } = context;
    this.roleBehavior = new RoleDependentBehavior(
      server,
      history,
      replicas,
      persistence.aof,
      () => this.replicaRole,
    );
    this.formerClients = new FormerMasterClients(server);
    const loadContext = { server, persistence, detachReplicas: () => this.detachReplicas() };
    this.beginLoad = beginLoadAsConfigured(loadContext);
    this.rewind = new Rewind({
      group: context.group,
      leavePosition: () => this.leavePosition(),
      adoptPosition: (position) => this.adoptPosition(position),
      onIdle: () => (this.awaitsPromotion ? this.promote() : this.replicaRole?.link.retryNow()),
      ...loadContext,
    });
    server.config.follow(['propagation-error-behavior'], () => this.replicaRole?.onErrorBehaviorChanged());
  }

  get asReplica(): ReplicaRole | null {
    return this.replicaRole;
  }

  /** Why this replica must not be promoted. Null for a master, and for a replica whose dataset is intact, although it may be stale. */
  get datasetDefect(): DatasetDefect | null {
    const { persistenceStatus, keyspace } = this.context.server;
    if (persistenceStatus.isDatasetLost) return 'lost';
    if (this.replicaRole?.link.problem?.kind === 'snapshot-refused' && keyspace.size === 0) return 'missing';
    if (this.isPartlyApplied) return 'partial';
    const isUnlinked = this.replicaRole !== null && !this.replicaRole.link.isUp;
    return isUnlinked && this.context.guard.lacksDataset ? 'unsynchronised' : null;
  }

  /** The present position in the stream, for a snapshot; null when no replica could resume from that snapshot. */
  get streamPosition(): StreamPosition | null {
    const { replicaRole } = this;
    const { history } = this.context;
    const { replid } = history.identity;
    const { offset } = history;
    const group = this.context.group();
    // A new member starts its AOF with its first snapshot, before it adopts the membership record.
    const term = group.record !== null || (group.isEnabled && group.isDiscarded) ? history.term : undefined;
    if (replicaRole === null) {
      if (history.stream.backlog === null) return null;
      if (history.unchangedPosition !== null) return history.unchangedPosition;
      if (group.mayHaveDiverged) return null;
      return { replid, offset, streamDatabase: history.stream.selectedDatabase, term };
    }
    const streamDatabase = replicaRole.streamDatabase;
    if (streamDatabase === null || group.hasDivergedAt(offset)) return null;
    return { replid, offset, streamDatabase, term };
  }

  /**
   * The position of a dataset that has a durable group's history up to some offset, and perhaps further writes. Files without a position
   * would count as the shortest history. The replication id is new, so no server resumes from it. Null for any other dataset.
   */
  divergedPosition(): StreamPosition | null {
    const group = this.context.group();
    if (!group.mayHaveDiverged) return null;
    const { record, history } = group.status();
    const { term, offset } = history;
    if (record === null || term.number === 0) return null;
    const replid = this.context.history.freshId();
    return { replid, offset, streamDatabase: 0, term: storedTerm({ group: record.group, term }) };
  }

  /** The offset up to which this server has applied the stream; 0 for a replica without a dataset of its master. */
  get processedOffset(): number {
    const { replicaRole } = this;
    if (replicaRole === null) return this.context.history.offset;
    return replicaRole.currentResumePoint === null ? 0 : replicaRole.offsets.applied;
  }

  /**
   * The age of a replica's dataset. While the link is up, this is the time since the last bytes from the master; afterwards,
   * the time since the link broke. Null if the dataset was never that of the master. 0 for a master.
   */
  get dataAgeMs(): number | null {
    if (this.replicaRole === null) return 0;
    const { link } = this.replicaRole;
    const nowMs = this.context.server.steadyClock.nowMs();
    if (link.isUp) return Math.max(0, nowMs - link.lastHeardMs);
    return link.stream.kind === 'down' ? Math.max(0, nowMs - link.stream.sinceMs) : null;
  }

  /**
   * This server keeps and serves its dataset until it has received that of the master.
   * @param assignment `same` if the present master has moved to this address
   */
  follow(target: FailoverTarget, assignment: Assignment): void {
    const { server, history } = this.context;
    const group = this.context.group();
    const wasMaster = this.replicaRole === null;
    if (wasMaster) {
      this.context.beforeDemotion();
      server.log.notice(
        'Before turning into a replica, using my own master parameters to synthesize a cached master: ' +
          'I may be able to synchronize with the new master with just a partial transfer.',
      );
    }
    this.awaitsPromotion = false;
    group.onDemoted();
    this.roleBehavior.unblockClients();
    // The age of the dataset stays the same under a new master. It is read here, before the old link is closed.
    const ageMs = wasMaster ? null : this.dataAgeMs;
    this.replicaRole?.close();
    const stream: StreamState =
      ageMs === null ? { kind: 'never-up' } : { kind: 'down', sinceMs: server.steadyClock.nowMs() - ageMs };
    // REPLICAOF may be inside a transaction. The writes before it belong to this server's own history.
    server.propagation.endUnit();
    server.propagation.removeSink(history.stream);
    const resume: ResumePoint | null =
      this.replicaRole === null
        ? { databaseIndex: history.returnToLoaded() ?? -1 }
        : this.replicaRole.currentResumePoint;
    server.propagation.streamOffset = history.offset;
    server.config.assign('replicaof', target);
    this.context.guard.onAssigned(assignment);
    this.startRole(target, resume, stream);
    if (wasMaster) this.roleBehavior.misdirectedClients.onDemoted();
    if (wasMaster && group.isEnabled) this.formerClients.onDemoted();
  }

  /**
   * Gives a position to a replica whose AOF has ended after its last position mark, so that a candidate can catch up from it. No other
   * dataset is like this one, so the history gets a new id, from which no other server resumes.
   */
  adoptGroupPosition(): void {
    const { history, server, group } = this.context;
    const { offset } = group().status().history;
    const { replicaRole } = this;
    if (replicaRole?.currentResumePoint !== null || replicaRole.progress !== null || offset === 0) return;
    history.adopt(null, toOffset(offset));
    server.propagation.streamOffset = history.offset;
    replicaRole.beginResumePoint();
  }

  promote(): void {
    const { server, history, replicas, persistence, group, onChange } = this.context;
    if (this.replicaRole === null) return;
    this.replicaRole.close();
    this.rewind.onAttemptFailed();
    this.awaitsPromotion = this.rewind.hidesDataset;
    if (this.awaitsPromotion) return;
    // A master has no position until it leads. If it stops before that, its AOF must still reach the position in its durability claim.
    if (group().isEnabled) persistence.aof.mark();
    // After a restart there is no backlog yet. With one, a member that has the same offset needs no snapshot.
    if ((group().isEnabled || persistence.aof.isOpen) && this.replicaRole.currentResumePoint !== null)
      history.keepBacklog();
    this.replicaRole = null;
    this.context.guard.asynchronous.onPromoted();
    // A lost dataset continues no history, because replicas would then discard their copies without saving them.
    if (server.persistenceStatus.isDatasetLost) history.forgetAll();
    this.acceptDataset();
    history.promote();
    const { replid, previous } = history.identity;
    server.log.notice(
      `Setting secondary replication ID to ${previous?.replid ?? NO_REPLICATION_ID}, valid up to offset: ` +
        `${previous?.end ?? -1}. New replication ID is ${replid}`,
    );
    // The replicas reconnect, learn the new replication id, and resume from the backlog.
    replicas.disconnectAll();
    this.context.translated.close();
    replicas.restartEmptyTime(server.steadyNowMs);
    this.roleBehavior.beginMaster();
    server.config.assign('replicaof', null);
    this.roleBehavior.updateSink();
    // An incomplete full resynchronization may have closed the append-only log.
    persistence.aof.resume();
    this.roleBehavior.apply();
    this.formerClients.onPromoted();
    onChange('master');
    group().onPromoted();
  }

  /** The offset up to which the append-only log is on disk; null without a log. */
  private get localDiskOffset(): Offset | null {
    const offset = this.context.persistence.aof.syncedOffset;
    return offset === null ? null : toOffset(offset);
  }

  /**
   * Begins the configured role after the dataset was loaded at start.
   * @param facts the replication fields of the snapshot or log; null without them
   * @returns where the dataset is in the replication stream; null if that is not known
   */
  begin(facts: SnapshotFacts | null): StreamPosition | null {
    const { history, server } = this.context;
    const target = server.config.values.replicaof;
    this.context.persistence.datasetLoss.restore();
    const saved = facts?.replication ?? null;
    const replid = saved === null ? null : parseReplicationId(saved.id);
    if (facts === null || saved === null || replid === null) {
      this.context.guard.onStarted();
      if (target !== null) this.startRole(target, null);
      return null;
    }
    const offset = toOffset(saved.offset);
    const position = { replid, offset, streamDatabase: facts.streamDatabase, term: saved.term };
    history.term = saved.term;
    history.stream.lastDatabase = facts.streamDatabase;
    if (target !== null) {
      history.resumeLoaded(replid, offset);
      server.propagation.streamOffset = offset;
      this.context.guard.onStarted();
      this.startRole(target, { databaseIndex: facts.streamDatabase });
      return position;
    }
    history.continueLoaded(replid, offset, facts.streamDatabase);
    this.context.guard.onStarted();
    this.watchLoadedDataset();
    this.roleBehavior.updateSink();
    // Replicas that resume still have these keys.
    for (const { databaseIndex, key } of facts.expiredKeys) {
      server.propagation.add(databaseIndex, ['DEL', key]);
    }
    server.propagation.endUnit(true);
    return position;
  }

  /** An expiry would change the loaded dataset, so that it could not resume as a replica. */
  get keepsExpiredKeys(): boolean {
    const { history, server } = this.context;
    return (
      this.rejoinEndMs !== null && history.unchangedPosition !== null && server.steadyNowMs < this.rejoinEndMs
    );
  }

  /** Watches for the first change of the dataset that this master has loaded. */
  private watchLoadedDataset(): void {
    const { history, server } = this.context;
    const { propagation } = server;
    this.rejoinEndMs = server.steadyClock.nowMs() + REJOIN_TIMEOUT_MS;
    const watch: PropagationSink = {
      destination: 'log',
      append: (databaseIndex, bytes, start, end) => {
        if (databaseIndex === NO_DATABASE || isMessage(bytes, start, end)) return;
        history.forgetLoaded();
        propagation.removeSink(watch);
      },
    };
    propagation.addSink(watch);
  }

  /**
   * A transaction was only partly applied. The AOF is closed without that part, so a restart loads the dataset and position from before the
   * transaction.
   */
  private markPartlyApplied(): void {
    this.isPartlyApplied = true;
    this.context.persistence.aof.suspend();
    this.detachReplicas();
  }

  /** The current dataset is considered intact from now on. */
  private acceptDataset(): void {
    this.isPartlyApplied = false;
    this.context.guard.onDatasetAccepted();
    this.context.persistence.datasetLoss.end();
  }

  /** The dataset is about to be replaced, so this server's own replicas must synchronize again. */
  private detachReplicas(): void {
    this.leavePosition();
    this.context.onDatasetEvent('given-up');
  }

  private leavePosition(): void {
    this.context.replicas.disconnectAll();
    this.context.translated.close();
    this.context.history.dropBacklog();
    this.replicaRole?.forgetResumePoint();
    this.context.group().onDatasetGivenUp();
  }

  private adoptPosition(position: StreamPosition | null): void {
    const { history, server, persistence, onDatasetEvent } = this.context;
    const replid = parseReplicationId(position?.replid ?? '');
    history.term = (position ?? persistence.aof.lastLoadedPosition)?.term;
    if (position !== null && replid !== null) {
      history.resumeLoaded(replid, toOffset(position.offset));
      server.propagation.streamOffset = history.offset;
      this.replicaRole?.beginResumePoint(position.streamDatabase);
    }
    this.acceptDataset();
    onDatasetEvent('reloaded');
  }

  private startRole(
    target: FailoverTarget,
    resume: ResumePoint | null,
    stream: StreamState = { kind: 'never-up' },
  ): void {
    const { server, persistence, history, replicas, group, failover, guard, onChange, onDatasetEvent } =
      this.context;
    this.roleBehavior.beginReplica();
    this.formerClients.onFollowing();
    this.replicaRole = new ReplicaRole(
      {
        server,
        history,
        replicas,
        beginLoad: this.beginLoad,
        rewind: this.rewind,
        guard: guard,
        masterTerm: () => {
          const record = group().masterRecord;
          return record === null ? undefined : storedTerm(record);
        },
        spoolDisk: {
          platform: this.context.server.platform,
          createFile: () => this.context.persistence.temporaries.create('stream'),
        },
        isSwitchingOver: () => failover().isSwitchingOver,
        onPsyncReply: (accepted) => failover().onPsyncReply(accepted),
        resumeLog: (received) => persistence.aof.resume(received),
        onSynchronized: () => {
          this.rewind.onSynchronized();
          this.acceptDataset();
          onDatasetEvent('synchronized');
        },
        onPartlyApplied: () => this.markPartlyApplied(),
        localDiskOffset: () => this.localDiskOffset,
        countsInMemory: () => group().isEnabled && !persistence.aof.syncsEveryWrite,
        group: (localHost) => groupIntroduction(group(), server, localHost, failover().isSwitchingOver),
        acknowledging: () => group(),
        identifyNode: this.context.clusterNode()?.identifyMaster,
        nodeId: this.context.clusterNode()?.id,
      },
      target.host,
      target.port,
      resume,
      stream,
    );
    this.roleBehavior.apply();
    onChange('replica');
    this.replicaRole.link.start();
  }
}

/**
 * Whether the command is PUBLISH or SPUBLISH. Sentinels publish a message every two seconds, also on a master that they are about to
 * demote.
 */
function isMessage(bytes: Buffer, start: number, end: number): boolean {
  const request = new Request();
  return request.locate(bytes, start, end) && (request.isWord(0, 'publish') || request.isWord(0, 'spublish'));
}
