/**
 * Saves the dataset to the snapshot file: for SAVE, BGSAVE, save points, the shutdown, and replicas that are served
 * from the file. Keeps the figures for INFO, and refuses writes (MISCONF) while saving fails.
 */

import { textFromBytes } from '../../base/resp/ascii.js';
import { GateRank, needsDisk, type Gate } from '../server/dispatch/command-gates.js';
import type { Server } from '../server/server.js';
import type { ShutdownOptions } from '../server/shutdown.js';
import { DATASET_LOST } from './discarded-dataset-state.js';
import { dueSave, type DueSave } from './save-trigger.js';
import type { Snapshots } from './snapshots.js';
import type { StreamPosition } from './snapshot/snapshot-frame.js';
import { SnapshotFile, SynchronousSnapshotFile, type SnapshotTarget } from './snapshot/snapshot-file.js';
import type { SnapshotWalk } from './snapshot/snapshot-walk.js';
import { UnwritableData, type SnapshotFormat } from './snapshot/rdb-version-choice.js';
import type { RescuedFiles } from './rescued-files/rescued-files.js';
import type { TemporaryFile, TemporaryFiles } from './temporary-files.js';

const MISCONF =
  "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that " +
  'may modify the data set are disabled, because this instance is configured to report errors during writes if RDB ' +
  'snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB ' +
  'error.';

export type BackgroundSaveListener = (error: Error | null) => void;

interface RunningSave {
  readonly walk: SnapshotWalk;
  readonly file: SnapshotFile;
  /** On the server's steady clock. */
  readonly startedAtMs: number;
  readonly dirtyAtStart: number;
  readonly listener: BackgroundSaveListener;
}

export class Saving {
  readonly idleListeners: (() => void)[] = [];
  /** Called before and after each save, also a synchronous one. */
  readonly beginListeners: (() => void)[] = [];
  readonly endListeners: ((isSaved: boolean) => void)[] = [];
  private running: RunningSave | null = null;
  private isScheduled = false;
  /**
   * Whether there were save points when the final work of a shutdown began. Redis does that work synchronously, so no later command can
   * cancel its snapshot.
   */
  private hadSavePoints = false;
  /** Both times are on the server's steady clock, because saving must continue when the wall clock is set back. */
  private lastAttemptAtMs = 0;
  private lastSuccessAtMs: number;
  private readonly misconfigured: Gate = {
    rank: GateRank.Misconfiguration,
    refusal: (_client, command, _request, writes) =>
      needsDisk(command, writes) && this.refusesWrites ? MISCONF : null,
  };

  constructor(
    private readonly server: Server,
    private readonly snapshots: Snapshots,
    private readonly temporaries: TemporaryFiles,
    private readonly rescuedFiles: RescuedFiles,
  ) {
    server.persistenceStatus.lastSaveAtMs = server.nowMs;
    this.lastSuccessAtMs = server.steadyClock.nowMs();
    server.cronTasks.push(() => this.cron());
    server.flushAllListeners.push(() => this.dataFlushed());
    server.shutdown.addParticipant({
      report: () => (this.hadSavePoints = server.config.values.save.length > 0),
      finish: (options, done) => done(this.finish(options)),
    });
  }

  get path(): string {
    const { dir, dbfilename } = this.server.config.values;
    return textFromBytes(`${dir}/${dbfilename}`);
  }

  /** A background save runs until the new file has replaced the old one. */
  get isRunning(): boolean {
    return this.running !== null;
  }

  get isBusy(): boolean {
    return this.running !== null || this.snapshots.isRunning;
  }

  /** The data that the file's RDB dialect cannot hold; null without such data. */
  get blocker(): UnwritableData | null {
    const version = this.snapshots.fileVersion;
    return version instanceof UnwritableData ? version : null;
  }

  /** Treats a directory that cannot be written as a failed save, so that the server accepts no write that it could never save. */
  checkDirectory(): void {
    const { config, platform, persistenceStatus: status, log, gates, steadyClock } = this.server;
    const directory = textFromBytes(config.values.dir);
    if (config.values.save.length === 0 || platform.disk.isWritableSync(directory)) return;
    status.lastBackgroundSaveOk = false;
    this.lastAttemptAtMs = steadyClock.nowMs();
    if (this.refusesWrites) gates.add(this.misconfigured);
    const consequence = this.refusesWrites ? ', and refuses writes until it can' : '';
    log.warning(
      `The server cannot save in ${config.values.dir}${consequence}. Make the directory writable for its user, set another 'dir', or set save "".`,
    );
  }

  /** Saves synchronously, and returns the error or null. The caller makes sure that no snapshot is running. */
  save(position: StreamPosition | null = this.snapshots.filePosition()): Error | null {
    const { server, snapshots } = this;
    const { processes } = server.platform;
    if (server.persistenceStatus.isDatasetLost) return new Error(DATASET_LOST);
    const version = snapshots.preferredVersion;
    // Inside a transaction the dataset has writes that are not in the replication stream yet, so it corresponds to no stream position.
    const frame = snapshots.newFileFrame(version, server.propagation.isEmpty ? position : null);
    for (const listener of this.beginListeners) listener();
    const file = new SynchronousSnapshotFile(this.target(this.blocker), frame);
    if (file.error === null) {
      const walk = snapshots.begin(file, version);
      walk.runToEnd((ms) => processes.blockingSleep(ms));
    }
    if (this.rescuedFiles.releaseAfter(file.error)) return this.save(position);
    server.persistenceStatus.saves++;
    for (const listener of this.endListeners) listener(file.error === null);
    if (file.error !== null) {
      server.log.warning(`Failed to save the DB: ${file.error.message}`);
      return file.error;
    }
    server.log.notice('DB saved on disk');
    this.saved(server.keyspace.dirty);
    return null;
  }

  /**
   * Begins a background save. The caller makes sure that no snapshot is running.
   * @param listener called when the new file is in its place, or when the save has failed
   * @param forReplicas the format that replicas need, in place of that of `rdb-dialect`
   */
  begin(
    listener: BackgroundSaveListener = () => undefined,
    position: StreamPosition | null = this.snapshots.filePosition(),
    forReplicas: SnapshotFormat | null = null,
  ): SnapshotWalk {
    const { server, snapshots } = this;
    const version = forReplicas?.version ?? snapshots.preferredVersion;
    const { log, persistenceStatus: status, keyspace } = server;
    this.isScheduled = false;
    const startedAtMs = server.steadyClock.nowMs();
    this.lastAttemptAtMs = startedAtMs;
    for (const each of this.beginListeners) each();
    const file: SnapshotFile = new SnapshotFile(
      server.platform,
      this.target(forReplicas === null ? this.blocker : null),
      snapshots.newFileFrame(version, position),
      server.config.values['rdb-save-incremental-fsync'],
      {
        onBackpressure: (isBehind) => (isBehind ? walk.pause() : walk.resume()),
        onDone: (error) => {
          // A save that was aborted after its rename still reports its end.
          if (this.running?.file === file) this.fileDone(this.running, error);
        },
      },
    );
    const walk = snapshots.begin(file, version, forReplicas?.backLengths);
    this.running = { walk, file, listener, startedAtMs, dirtyAtStart: keyspace.dirty };
    status.backgroundSaveInProgress = true;
    status.backgroundSaveStartedAtMs = server.nowMs;
    status.saves++;
    server.statistics.totalForks++;
    log.notice(`Background saving started by pid ${server.platform.processes.pid}`);
    return walk;
  }

  /** Makes a background save begin as soon as no other is running. */
  schedule(): void {
    this.isScheduled = true;
  }

  /** Returns false if no save was scheduled. */
  unschedule(): boolean {
    const wasScheduled = this.isScheduled;
    this.isScheduled = false;
    return wasScheduled;
  }

  abort(reason: string): void {
    const { running } = this;
    if (running === null) return;
    running.walk.abort(reason);
    running.file.onAborted();
    this.ended(running, false);
    this.server.log.warning(`Background saving aborted: ${reason}`);
    running.listener(new Error(reason));
    for (const listener of this.idleListeners) listener();
  }

  private fileDone(running: RunningSave, error: Error | null): void {
    const { server } = this;
    const { persistenceStatus: status, log } = server;
    if (error !== null) running.walk.abort(error.message);
    this.ended(running, error === null);
    if (error === null) {
      log.notice('DB saved on disk');
      log.notice('Background saving terminated with success');
      this.saved(running.dirtyAtStart);
    } else {
      log.warning(`Background saving error: ${error.message}`);
      // Writes are not refused for space that a routine file had taken.
      if (this.rescuedFiles.releaseAfter(error)) this.schedule();
      else status.lastBackgroundSaveOk = false;
      if (this.refusesWrites) server.gates.add(this.misconfigured);
    }
    running.listener(error);
    for (const listener of this.idleListeners) listener();
  }

  private ended(running: RunningSave, isSaved: boolean): void {
    const { persistenceStatus: status, steadyClock } = this.server;
    this.running = null;
    status.backgroundSaveInProgress = false;
    status.lastBackgroundSaveSeconds = Math.floor((steadyClock.nowMs() - running.startedAtMs) / 1000);
    for (const listener of this.endListeners) listener(isSaved);
  }

  private saved(dirtyAtStart: number): void {
    const { persistenceStatus: status, platform, steadyClock, gates } = this.server;
    status.dirtyAtLastSave = dirtyAtStart;
    status.lastSaveAtMs = platform.clock.nowMs();
    this.lastSuccessAtMs = steadyClock.nowMs();
    status.lastBackgroundSaveOk = true;
    gates.remove(this.misconfigured);
  }

  /** Whether clients get MISCONF for writes, because the last save has failed. */
  get refusesWrites(): boolean {
    const { config, persistenceStatus: status } = this.server;
    const { save, 'stop-writes-on-bgsave-error': stopWrites } = config.values;
    return stopWrites && save.length > 0 && !status.lastBackgroundSaveOk;
  }

  private cron(): void {
    const { server } = this;
    // The directives that decide about refusing writes may have changed since the save failed.
    if (this.refusesWrites) server.gates.add(this.misconfigured);
    const { loading, isDatasetLost } = server.persistenceStatus;
    if (this.isBusy || loading !== null || isDatasetLost) return;
    const due = this.dueNow();
    if (due === null) return;
    const cause = causeOf(due);
    if (cause !== null) server.log.notice(cause);
    this.begin();
  }

  private dueNow(): DueSave | null {
    const { persistenceStatus: status, keyspace, config, steadyNowMs: nowMs } = this.server;
    return dueSave({
      savePoints: config.values.save,
      changes: keyspace.dirty - status.dirtyAtLastSave,
      sinceSuccessMs: nowMs - this.lastSuccessAtMs,
      sinceAttemptMs: nowMs - this.lastAttemptAtMs,
      lastSaveFailed: !status.lastBackgroundSaveOk,
      isScheduled: this.isScheduled,
      refusesWrites: this.refusesWrites,
    });
  }

  /**
   * After FLUSHALL a running save is aborted and an empty dataset is saved, so that a restart does not bring the old keys back. A FLUSHALL
   * in an AOF that is being loaded may be older than the snapshot file.
   */
  private dataFlushed(): void {
    if (this.server.persistenceStatus.loading?.isAsync === false) return;
    this.abort('the dataset was flushed');
    // FLUSHALL is not in the replication stream yet. With the current position, a restart would resume the stream with the wrong dataset.
    if (this.server.config.values.save.length > 0 && !this.snapshots.isRunning) this.save(null);
  }

  /** Saves at shutdown if that is wanted. Returns false when the save failed and the server should not exit. */
  private finish({ save }: ShutdownOptions): boolean {
    const { server } = this;
    if (this.running !== null) {
      server.log.warning('There is a child saving an .rdb. Killing it!');
      this.abort('the server is shutting down');
    }
    const hasSavePoints = this.hadSavePoints || server.config.values.save.length > 0;
    const wanted = save === 'save' || (save === 'default' && hasSavePoints);
    if (!wanted) return true;
    server.log.notice('Saving the final RDB snapshot before exiting.');
    this.snapshots.abort('the server is shutting down');
    if (this.save() === null) return true;
    server.log.warning("Error trying to save the DB, can't exit.");
    return false;
  }

  /** With a blocker the save fails like one whose file cannot be created. */
  private target(blocker: UnwritableData | null): SnapshotTarget {
    const createTemporary = (): TemporaryFile => {
      if (blocker !== null) throw blocker;
      return this.temporaries.create('snapshot');
    };
    return { createTemporary, path: this.path };
  }
}

/** The log text before an automatic save, or null when a client requested the save. */
function causeOf(due: DueSave): string | null {
  switch (due.reason) {
    case 'save-point':
      return `${due.point.changes} changes in ${due.point.seconds} seconds. Saving...`;
    case 'scheduled':
      return null;
    case 'writes-refused':
      return 'Writes are refused until the dataset is saved. Saving again...';
  }
}
