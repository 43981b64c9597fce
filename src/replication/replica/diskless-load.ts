/**
 * Loads a snapshot without the disk: parses the bytes as they arrive, into a second dataset. The old dataset and the log
 * are kept until the new dataset is complete. With `swapdb` the old one is served meanwhile if both have the same replication
 * id. With `on-empty-db` it is empty.
 */
import type { KeyspaceLoader } from '../../engine/persistence/loading/keyspace-loader.js';
import { RdbError } from '../../data/rdb/errors.js';
import type { Timer } from '../../base/platform/platform.js';
import type { AnnouncedPayload, SnapshotLoad, SnapshotLoadListener } from './snapshot-load.js';
import type { ProgressTracker } from '../../engine/server/progress-tracker.js';
import {
  announceDataset,
  StagingDataset,
  newTransferProgress,
  SHUTTING_DOWN,
  type SnapshotLoadContext,
} from './dataset-replacement.js';

export class DisklessLoad implements SnapshotLoad {
  readonly tracker: ProgressTracker;
  private readonly staging: StagingDataset;
  private readonly loader: KeyspaceLoader;
  /** The present pause of `key-load-delay`. */
  private delay: Timer | null = null;
  private receivedBytes = 0;
  private isComplete = false;
  private isOver = false;

  constructor(
    private readonly context: SnapshotLoadContext,
    private readonly listener: SnapshotLoadListener,
    { frame, isSameHistory }: AnnouncedPayload,
    private readonly isSwapDb: boolean,
  ) {
    const { server, persistence } = context;
    this.tracker = newTransferProgress(server);
    server.log.notice('MASTER <-> REPLICA sync: Loading DB in memory');
    this.staging = new StagingDataset(context);
    this.loader = this.staging.loader;
    persistence.loading.begin(frame.kind === 'length' ? frame.bytes : 0, isSwapDb && isSameHistory);
  }

  push(bytes: Buffer): void {
    if (this.isOver) return;
    this.receivedBytes += bytes.length;
    this.context.persistence.loading.setLoadedBytes(this.receivedBytes);
    this.read(() => this.loader.reader.push(bytes));
    this.tracker.update(this.loader.keysLoaded, this.loader.keysAnnounced);
  }

  finish(): void {
    this.isComplete = true;
    if (this.delay === null) this.end();
  }

  abandon(): void {
    if (this.isOver) return;
    this.fail({ offset: this.loader.reader.offset, reason: 'the connection to the master is gone' }, false);
  }

  private fail({ offset, reason }: Pick<RdbError, 'offset' | 'reason'>, notifiesListener = true): void {
    const { log } = this.context.server;
    const problem = `Internal error in RDB reading offset ${offset}: ${reason}`;
    log.warning(problem);
    log.warning('Failed trying to load the MASTER synchronization DB from socket, check server logs.');
    this.stop();
    this.staging.discard();
    if (this.isSwapDb) {
      log.notice('MASTER <-> REPLICA sync: Discarding temporary DB in background');
    }
    if (notifiesListener) this.listener.onRefused(`${reason} (at byte ${offset})`);
  }

  private read(step: () => void): void {
    try {
      step();
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      this.fail(error);
      return;
    }
    if (!this.loader.reader.paused || this.delay !== null) return;
    this.listener.onBackpressure(true);
    this.delay = this.context.server.platform.timers.after(this.loader.takeDelayMs(), () => {
      this.delay = null;
      this.read(() => this.loader.reader.resume());
      if (this.isOver || this.delay !== null) return;
      this.listener.onBackpressure(false);
      if (this.isComplete) this.end();
    });
  }

  private end(): void {
    this.read(() => this.loader.reader.end());
    if (!this.isOver) this.install();
  }

  private install(): void {
    const { context, loader } = this;
    const { server, persistence } = context;
    if (server.shutdown.isFinishing) {
      this.stop();
      this.staging.discard();
      return this.listener.onFailed(SHUTTING_DOWN);
    }
    const problem = persistence.snapshots.installFunctions(loader.facts.functions);
    if (problem !== null) return this.fail({ offset: loader.reader.offset, reason: problem });
    this.stop();
    context.detachReplicas();
    if (this.isSwapDb) server.log.notice('MASTER <-> REPLICA sync: Swapping active DB with loaded DB');
    server.tracking.flushed();
    this.staging.install();
    announceDataset(context);
    const { streamDatabase, replication } = loader.facts;
    this.listener.onLoaded({ streamDatabase, term: replication?.term });
  }

  private stop(): void {
    this.isOver = true;
    this.delay?.cancel();
    this.delay = null;
    this.context.persistence.loading.end();
  }
}
