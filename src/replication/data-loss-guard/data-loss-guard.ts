/**
 * Keeps a full resynchronization from destroying the only copy of data: the dataset is saved to a file first, unless the master is known to
 * have its writes.
 *
 * For members and durable groups the terms are the evidence (acknowledged-write-coverage.ts). Other servers request a report from their master before PSYNC
 * (resync-safety-verdict.ts). If the master has lost the history, they refuse it for as long as a failover may come.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { Server } from '../../engine/server/server.js';
import type { DiskBacklog } from '../disk-backlog/disk-backlog.js';
import { announceChange, type SentinelAnnouncements } from '../switchover/sentinel-announcements.js';
import type { History } from '../history.js';
import { toOffset } from '../ids-and-offsets.js';
import type { MasterCheck } from '../replica/handshake.js';
import { coverageOf, type DatasetPosition } from './acknowledged-write-coverage.js';
import { DatasetHistory } from './dataset-history.js';
import { FailoverWait, type FailoverProspect } from './failover-wait.js';
import { historyOf, type SharedPoint } from '../dataset/histories.js';
import { formatReportQuery, type MasterReport } from './master-dataset-report.js';
import type { SaveReason } from '../../engine/persistence/rescued-files/kinds.js';
import type { RescuedFiles } from '../../engine/persistence/rescued-files/rescued-files.js';
import type { TailSource } from '../../engine/persistence/rescued-files/backlog-tail-export.js';
import { judgeResync, type Assignment, type ResyncVerdict } from './resync-safety-verdict.js';

/** The backoff after a failed save, and after a refusal that has cost the master a snapshot. */
const RETRY_MS = 5000;
/** The value of `securedAfterOffset` that means that the entire dataset is saved. */
const ALL_DATA = -1;

/** The facts that the guard needs from a cluster node. */
export interface ShardFacts {
  /** The dataset is that of a shard which this node has left. */
  readonly hasOtherShardData: () => boolean;
  readonly masterId: () => string;
  readonly failoverProspect: () => FailoverProspect;
}

export interface DataLossGuardContext {
  readonly server: Server;
  readonly persistence: Persistence;
  readonly history: History;
  readonly diskBacklog: DiskBacklog;
  readonly announcement: () => SentinelAnnouncements;
  readonly shard: () => ShardFacts | null;
  readonly isDurable: () => boolean;
  /** The position of an AOF that the server has not loaded; null if its dataset is in memory. */
  readonly unloadedPosition: () => DatasetPosition | null;
  /** The link to the master may connect again. */
  readonly onIdle: () => void;
  /** Abandons the handshake or transfer that runs. */
  readonly reconnect: () => void;
}

/** Why this replica does not synchronize. The reason ends with the command that overrides the guard. */
export interface Blockage {
  readonly kind: 'lost-history' | 'cannot-save';
  readonly reason: string;
}

export class DataLossGuard {
  onRefused: () => void = () => undefined;
  readonly dataset: DatasetHistory;
  /** This server has been a replica since its start, and is a master now. */
  isPromoted = false;

  private readonly rescueFiles: RescuedFiles;
  private readonly wait: FailoverWait;
  private isSaving = false;
  /** This server was promoted during the save, so the file may lack writes. */
  private isSaveOutdated = false;
  /** The synchronization that runs discards writes without a file, because the server kept nothing on disk at its beginning. */
  private hasSkippedSave = false;
  private retryTimer: Timer | null = null;
  private saveError: string | null = null;
  /** The change counter at which a member's dataset was saved, or was known to be on a live master. */
  private securedAtChange: number | null = null;
  /** The writes after this offset are in a file, or on a live master. */
  private securedAfterOffset = Infinity;

  /** The master's report in the current handshake: null if it has none, undefined if none was requested. */
  private report: MasterReport | null | undefined = undefined;
  private refusal: string | null = null;
  /** The next fields are described in `LocalDataset`. */
  private assignment: Assignment = 'same';
  private hasRefused = false;
  private isCopy = false;
  private isLeftover = false;
  private sourceRunId: string | null = null;
  private lastStreamMs = -Infinity;
  /** The dataset came from a master at some time. */
  private hasSynchronised = false;
  /** The master knows none of this dataset's histories. */
  private isForeign = false;

  constructor(private readonly context: DataLossGuardContext) {
    const { server, persistence, history, announcement } = context;
    this.dataset = new DatasetHistory(server, persistence, history, () => this.isUnmanaged);
    this.rescueFiles = persistence.rescuedFiles;
    this.wait = new FailoverWait(server, announcement);
    server.closeListeners.push(() => this.retryTimer?.cancel());
    server.config.follow(['data-loss-guards', 'min-replicas-to-acknowledge'], () => {
      if (!this.isOn) this.endRefusal();
    });
    server.config.follow(['appendonly', 'save'], () => {
      if (this.hasSkippedSave && this.keepsFiles && !server.persistenceStatus.isDatasetLost)
        context.reconnect();
    });
  }

  /**
   * Whether this server checks its master before it synchronizes. Durable groups have a stricter rule, and a migration follows any source.
   */
  get isOn(): boolean {
    const { config, administration } = this.context.server;
    const { values } = config;
    if (values['min-replicas-to-acknowledge'] !== 0) return false;
    return administration === null ? values['data-loss-guards'] : values['durable-name'] !== '';
  }

  /** The replica has the data that its master has lost, and keeps them. */
  get isRefusing(): boolean {
    return this.refusal !== null;
  }

  get blockage(): Blockage | null {
    const { refusal, saveError } = this;
    if (refusal !== null) return { kind: 'lost-history', reason: this.refusalText(refusal) };
    if (saveError === null || !this.isUnmanaged) return null;
    return { kind: 'cannot-save', reason: this.saveErrorText(saveError) };
  }

  /** The replica has nothing of its master's dataset. As the master it would erase that dataset when its holder returns. */
  get lacksDataset(): boolean {
    if (!this.isOn || this.isRefusing || this.hasSynchronised) return false;
    return this.isForeign || this.context.server.keyspace.size === 0;
  }

  /** The link must not connect, because each attempt to synchronize may cost the master a snapshot. */
  get holdsLink(): boolean {
    return this.isSaving || this.retryTimer !== null;
  }

  /**
   * The check of the master for a new handshake; null without one.
   * @param isSwitchingOver the master is this server's own successor
   */
  beginCheck(isSwitchingOver: boolean): MasterCheck | null {
    const { server, history } = this.context;
    this.report = undefined;
    this.hasSkippedSave = false;
    if (!this.isOn || isSwitchingOver) return null;
    const { isRefusing } = this;
    return {
      query: formatReportQuery({
        replid: history.identity.replid,
        offset: history.offset,
        runId: server.runId,
        isRefusing,
      }),
      refusal: (report) => {
        this.report = report;
        return report === null ? null : this.refusalOf(report);
      },
      postponesSync: () => this.report?.process?.isMaster === true && !this.secureAgainst(this.report),
    };
  }

  /** Whether a snapshot from this source may replace the dataset now. If not, the link connects again later. */
  allowsReplacement(source: DatasetPosition): boolean {
    const { persistence, history, unloadedPosition } = this.context;
    const unloaded = unloadedPosition();
    // After a refusal the server loads its AOF, and the next attempt saves the data.
    if (unloaded !== null) return coverageOf(unloaded, source) === 'covered';
    if (this.isUnmanaged) return this.allowsUnmanagedReplacement(source);
    const coverage = coverageOf({ ...persistence.snapshots.streamPosition(), term: history.term }, source);
    return coverage === 'covered' || this.secureMember(coverage === 'doubtful' ? 'lost' : coverage);
  }

  /**
   * Whether a member's cluster node may discard its dataset now to leave its shard. If not, the dataset is being saved.
   * @param isFollowing its master is alive, and so has all of its data
   */
  allowsLeaving(isFollowing: boolean): boolean {
    if (isFollowing) this.securedAtChange = this.context.server.keyspace.dirty;
    return this.secureMember('lost');
  }

  /** This cluster node moves to another shard, and the master that it leaves is alive. */
  onLeftLiveMaster(): void {
    this.securedAfterOffset = ALL_DATA;
  }

  /** An operator has named the present master again. Returns false, and does nothing, unless the guard blocks. */
  override(): boolean {
    if (this.blockage === null || !this.isUnmanaged) return false;
    this.onAssigned('operator');
    this.context.onIdle();
    return true;
  }

  /** The server has loaded its files. */
  onStarted(hasPosition: boolean): void {
    const { server, history, persistence } = this.context;
    const isKept = this.keepsFiles || this.dataset.isLoadedFromReplicaSave;
    this.isLeftover = server.role === 'replica' && this.isUnmanaged && !isKept;
    this.dataset.onStarted();
    this.isCopy = server.role === 'replica' && (hasPosition || history.lineage.length > 1);
    // An empty snapshot may be older than all data. An empty log means that they were deleted.
    this.hasSynchronised = this.isCopy && (server.keyspace.size > 0 || persistence.hasFoundLog);
  }

  /** @param assignment `same` if the present master has moved to another address */
  onAssigned(assignment: Assignment): void {
    this.dataset.trackChanges();
    this.isPromoted = false;
    if (assignment === 'same') return;
    // A REPLICAOF from a member is automatic, so it counts as a failover and not as an operator's decision.
    this.assignment = this.context.server.administration === null ? assignment : 'failover';
    this.isForeign = false;
    this.endRefusal();
    if (!this.isUnmanaged) return;
    this.retryTimer?.cancel();
    this.retryTimer = this.saveError = null;
  }

  onStreamEnded(lastStreamMs: number): void {
    this.lastStreamMs = Math.max(this.lastStreamMs, lastStreamMs);
  }

  onSynchronised(): void {
    this.context.history.addAncestors(this.report?.histories.slice(1) ?? []);
    this.sourceRunId = this.report?.process?.runId ?? null;
    this.isCopy = this.hasSynchronised = true;
    this.assignment = 'same';
  }

  onPromoted(): void {
    this.isPromoted = this.isSaveOutdated = true;
    this.isCopy = false;
  }

  /** The current dataset is considered complete and up to date: it was synchronized or reloaded, or this server was promoted. */
  onDatasetAccepted(): void {
    this.securedAtChange = this.saveError = null;
    this.securedAfterOffset = Infinity;
    this.hasRefused = this.isForeign = this.isLeftover = this.hasSkippedSave = false;
    this.endRefusal();
  }

  /** The guard is on, and no member manages this server. */
  private get isUnmanaged(): boolean {
    return this.isOn && this.context.server.administration === null;
  }

  private get keepsFiles(): boolean {
    const { save, appendonly } = this.context.server.config.values;
    return save.length > 0 || appendonly;
  }

  private judge(report: MasterReport): ResyncVerdict {
    const { dataset, context } = this;
    if (dataset.isEmpty) return { kind: 'covered' };
    const local = {
      histories: context.history.lineage,
      tailAfter: (point: SharedPoint) => dataset.tailAfter(point),
      keys: dataset.keys,
      assignment: context.shard()?.hasOtherShardData() === true ? 'operator' : this.assignment,
      isCopy: this.isCopy,
      isLeftover: this.isLeftover,
      hasChanges: dataset.hasChanges,
      sourceRunId: this.sourceRunId,
      awayMs: context.server.steadyNowMs - this.lastStreamMs,
      hasRefused: this.hasRefused,
      trustsRestarts: !this.isUnmanaged,
    };
    return judgeResync(local, report);
  }

  /** Returns the text for the log if this replica refuses the master. */
  private refusalOf(report: MasterReport): string | null {
    const { server } = this.context;
    const verdict = this.judge(report);
    this.isForeign = verdict.kind === 'unknown' || (verdict.kind === 'diverged' && verdict.shared === null);
    if (verdict.kind !== 'lost') {
      this.endRefusal();
      return null;
    }
    const wasRefusing = this.isRefusing;
    const reasonToEnd = this.isUnmanaged ? this.reasonToEndWait(report) : null;
    if (reasonToEnd !== null) {
      const fate = this.keepsFiles ? 'saves its data' : 'keeps nothing on disk, so it discards its data';
      if (wasRefusing) server.log.warning(`${reasonToEnd}. This replica ${fate}, and follows its master.`);
      this.refusal = null;
      return null;
    }
    this.hasRefused = true;
    // The first reason stays, because its figures would change with each write to the master.
    this.refusal ??= verdict.reason;
    if (!wasRefusing) {
      announceChange(server.pubsub);
      this.onRefused();
    }
    return this.refusalText(this.refusal);
  }

  private reasonToEndWait({ process }: MasterReport): string | null {
    return this.wait.reasonToEnd({
      masterRunIds: [process?.runId ?? null, this.sourceRunId],
      hasBeenLinked: this.lastStreamMs !== -Infinity,
      canSave: this.keepsFiles,
      clusterProspect: this.context.shard()?.failoverProspect() ?? null,
    });
  }

  private endRefusal(): void {
    this.refusal = null;
    this.wait.reset();
  }

  private allowsUnmanagedReplacement({ replid, offset = 0 }: DatasetPosition): boolean {
    const { report, dataset } = this;
    if (dataset.isEmpty) return true;
    // The next handshake requests the report.
    if (report === undefined) return false;
    const announced = historyOf(replid, offset + 1);
    if (report !== null) {
      const hasAdvanced = report.histories[0].replid === replid;
      const histories = hasAdvanced ? [...announced, ...report.histories.slice(1)] : report.histories;
      return this.secureAgainst({ histories, process: report.process });
    }
    // A master that knows only SYNC has no replication id.
    if (announced.length === 0) return this.secure('unknown', null);
    const announcedReport = { histories: announced, process: null };
    const wasRefusing = this.isRefusing;
    const refusal = this.refusalOf(announcedReport);
    if (refusal === null) return this.secureAgainst(announcedReport);
    if (!wasRefusing) this.context.server.log.warning(`Not following this master: ${refusal}`);
    this.retryLater();
    return false;
  }

  /** Whether the master's dataset may replace this one now. If not, this one is being saved. */
  private secureAgainst(report: MasterReport): boolean {
    const verdict = this.judge(report);
    if (verdict.kind === 'covered') return true;
    if (verdict.kind === 'lost' || (this.hasRefused && this.assignment === 'operator'))
      return this.secure('lost', null);
    return this.secure(verdict.kind, verdict.kind === 'diverged' ? verdict.shared : null);
  }

  private secure(saveReason: SaveReason, shared: SharedPoint | null): boolean {
    if (!this.isUnmanaged || this.securedAfterOffset <= (shared?.offset ?? ALL_DATA)) return true;
    this.hasSkippedSave = !this.keepsFiles;
    if (this.hasSkippedSave) return true;
    if (this.holdsLink) return false;
    this.isSaving = true;
    this.isSaveOutdated = false;
    const saveSnapshot = (): void =>
      this.rescueFiles.saveSnapshot(saveReason, (error) => this.onSaved(ALL_DATA, error));
    const tail = shared === null ? null : this.tailAfter(shared);
    if (shared === null || tail === null) saveSnapshot();
    else
      this.rescueFiles.saveTail('diverged', tail, shared.offset, (error) => {
        if (error === null) return this.onSaved(shared.offset, null);
        this.context.server.log.notice(`Saving all data, because the last writes cannot be copied: ${error}`);
        saveSnapshot();
      });
    return false;
  }

  /** The source of the writes after a point; null if neither the backlog nor the AOF reaches back to it. */
  private tailAfter(point: SharedPoint): TailSource | null {
    const { history, diskBacklog } = this.context;
    const { offset } = point;
    if (!this.dataset.isInStream(point)) return null;
    // A replica has no backlog after a restart.
    if (history.firstOffsetOnDisk() <= offset) history.keepBacklog();
    const { window, stream } = history;
    const { backlog, lastDatabase } = stream;
    if (backlog === null || window === null || offset + 1 < window.first) return null;
    return {
      sizeBytes: history.offset - offset,
      lastDatabase,
      open: (onReadable, onFailed) =>
        offset + 1 < backlog.first
          ? diskBacklog.read(backlog, offset, { onReadable, onFailed, examine: () => undefined })
          : backlog.open(toOffset(offset + 1)),
    };
  }

  private onSaved(offset: number, error: string | null): void {
    const { server } = this.context;
    const isOperatorRequest = this.assignment === 'operator';
    if (error !== null && !isOperatorRequest) return this.onSaveFailed(error, this.saveErrorText(error));
    if (error !== null) server.log.warning(`${error}. They are replaced, as the operator has ordered.`);
    if (!this.isSaveOutdated) this.securedAfterOffset = offset;
    this.saveError = null;
    this.release();
  }

  private secureMember(saveReason: SaveReason): boolean {
    const { server, history, isDurable } = this.context;
    const { keyspace } = server;
    const isGuarded = server.administration !== null || (isDurable() && history.term !== undefined);
    if (!isGuarded || keyspace.size === 0 || this.securedAtChange === keyspace.dirty) return true;
    if (this.holdsLink) return false;
    this.isSaving = true;
    const { dirty } = keyspace;
    this.rescueFiles.saveSnapshot(saveReason, (error) => {
      if (error !== null) return this.onSaveFailed(error, `${error}. This server keeps them, and waits.`);
      this.securedAtChange = dirty;
      this.release();
    });
    return false;
  }

  private onSaveFailed(error: string, logText: string): void {
    this.context.server.log.warning(logText);
    this.saveError = error;
    this.isSaving = false;
    this.retryLater();
  }

  private retryLater(): void {
    this.retryTimer ??= this.context.server.platform.timers.after(RETRY_MS, () => {
      this.retryTimer = null;
      this.release();
    });
  }

  private release(): void {
    this.isSaving = false;
    this.context.server.beginTurn();
    this.context.onIdle();
  }

  private refusalText(reason: string): string {
    const wait = `${reason}. This replica keeps its data, and waits for a failover`;
    return this.isUnmanaged ? `${wait}. To follow the master instead, send ${this.overridingCommand}` : wait;
  }

  private saveErrorText(error: string): string {
    return `${error}. This server keeps them, and waits. To discard them, send ${this.overridingCommand}`;
  }

  private get overridingCommand(): string {
    const { server, shard } = this.context;
    const { replicaof } = server.config.values;
    const masterId = shard()?.masterId();
    return masterId === undefined
      ? `REPLICAOF ${replicaof?.host} ${replicaof?.port}`
      : `CLUSTER REPLICATE ${masterId}`;
  }
}
