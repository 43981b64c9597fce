/** Starts the rewrites of an AOF: on request, when the AOF has grown, and again after a failure. Keeps their figures for INFO. */
import type { FileHandle } from '../../../base/platform/platform.js';
import type { Server } from '../../server/server.js';
import type { Snapshots } from '../snapshots.js';
import type { TemporaryFile } from '../temporary-files.js';
import type { AofDirectory } from './aof-directory.js';
import { Rewrite, type RewriteMode, type RewriteOwner } from './rewrite.js';
import { RewriteBackoff } from './rewrite-backoff.js';

/**
 * A short command can take long, and takes as long again at each start. So its time counts as growth of the AOF: with the default settings
 * 8 s bring a rewrite. A rewrite is several times faster than this rate, so it adds little to those commands.
 */
const BYTES_PER_SLOW_WRITE_MS = 8 * 1024;

export interface RewrittenAof {
  readonly rewriteMode: RewriteMode;
  readonly sizeBytes: number;
  /** The size of the AOF when its base was new. */
  readonly baseBytes: number;
  switchTo(handle: FileHandle, mode: RewriteMode): boolean;
  /** Not called after {@link RewriteScheduler.abort}. */
  onRewriteEnd(mode: RewriteMode, succeeded: boolean): void;
}

export class RewriteScheduler {
  private current: Rewrite | null = null;
  private isScheduled = false;
  /** The execution time of the slow writes that the base contains, and of those that the running rewrite's base will contain. */
  private slowMsInBase = 0;
  private slowMsInRewrite = 0;
  private readonly backoff: RewriteBackoff;

  constructor(
    private readonly server: Server,
    private readonly snapshots: Snapshots,
    private readonly directory: AofDirectory,
    private readonly log: RewrittenAof,
    private readonly onNewBase: RewriteOwner['onNewBase'],
  ) {
    this.backoff = new RewriteBackoff(server.log);
    snapshots.idleListeners.push(() => this.current?.onSnapshotIdle());
  }

  get isRunning(): boolean {
    return this.current !== null;
  }

  /** Whether another snapshot is being taken or written to its file. */
  get isBusyElsewhere(): boolean {
    const { backgroundSaveInProgress } = this.server.persistenceStatus;
    return backgroundSaveInProgress || (this.snapshots.isRunning && !this.isRunning);
  }

  /** Whether BGREWRITEAOF can only schedule a rewrite now. */
  get mustWait(): boolean {
    return this.isBusyElsewhere || this.server.dispatcher.deniesBlocking;
  }

  /** The size of the AOF at which an automatic rewrite begins; 0 if automatic rewrites are off. */
  get dueAtBytes(): number {
    const { values } = this.server.config;
    const percentage = values['auto-aof-rewrite-percentage'];
    if (percentage === 0) return 0;
    const grownBytes = Math.ceil((Math.max(1, this.log.baseBytes) * (100 + percentage)) / 100);
    return Math.max(values['auto-aof-rewrite-min-size'] + 1, grownBytes);
  }

  /** The caller makes sure that no other rewrite is running. */
  begin(): void {
    const { server } = this;
    server.persistenceStatus.aofRewrites++;
    server.statistics.totalForks++;
    server.log.notice(
      `Background append only file rewriting started by pid ${server.platform.processes.pid}`,
    );
    this.beginWith(null);
  }

  /** As {@link begin}. @param received the first base of an AOF, if that need not be written */
  beginWith(received: TemporaryFile | null): void {
    const { server } = this;
    const mode = this.log.rewriteMode;
    this.isScheduled = false;
    this.slowMsInRewrite = server.dispatcher.timing.slowWriteMs;
    server.persistenceStatus.aofRewriteStartedAtMs = server.nowMs;
    const rewrite = new Rewrite(server, this.snapshots, this.directory, mode, this.ownerOf(mode), received);
    this.current = rewrite;
    this.report();
    rewrite.begin();
  }

  /** Schedules the rewrite that a client requested. Earlier failures do not delay it. */
  request(): void {
    this.server.persistenceStatus.aofRewriteFailuresInARow = 0;
    this.schedule();
  }

  schedule(): void {
    this.isScheduled = true;
    this.report();
  }

  unschedule(): void {
    this.isScheduled = false;
    this.report();
  }

  /** Returns false if no rewrite is running, or if it is too late and the rewrite will complete. */
  abort(): boolean {
    if (this.current?.abort() !== true) return false;
    this.ended();
    return true;
  }

  beginIfDue(): void {
    const { persistenceStatus: status, ports, log, steadyNowMs: nowMs } = this.server;
    if (this.isRunning || this.isBusyElsewhere || status.loading !== null || status.isDatasetLost) return;
    const failures = status.aofRewriteFailuresInARow;
    if (this.isScheduled) {
      // Other servers cannot count on this one until it has an AOF, and a failed AOF refuses writes.
      const isUrgent =
        this.log.rewriteMode === 'begin' && (ports.replication.reliesOnAof() || !status.aofLastWriteOk);
      if (!this.backoff.holds(failures, nowMs, isUrgent)) this.begin();
      return;
    }
    const { rewriteMode, sizeBytes, baseBytes } = this.log;
    const { dueAtBytes } = this;
    if (rewriteMode !== 'continue' || dueAtBytes === 0) return;
    // Under heavy writes, rewrites would otherwise abort every consistency check.
    if (this.snapshots.isFingerprinting) return;
    const slowMs = this.server.dispatcher.timing.slowWriteMs - this.slowMsInBase;
    if (sizeBytes + slowMs * BYTES_PER_SLOW_WRITE_MS < dueAtBytes || this.backoff.holds(failures, nowMs))
      return;
    if (ports.administration.defersRewrite()) return;
    const growth = Math.floor((sizeBytes * 100) / Math.max(1, baseBytes)) - 100;
    const slow = sizeBytes < dueAtBytes ? ` and ${Math.ceil(slowMs)} ms of slow writes` : '';
    log.notice(`Starting automatic rewriting of AOF on ${growth}% growth${slow}`);
    this.begin();
  }

  private ownerOf(mode: RewriteMode): RewriteOwner {
    const { log, onNewBase } = this;
    return {
      switchLogTo: (handle) => log.switchTo(handle, mode),
      onNewBase,
      onDone: (error) => {
        this.directory.rescuedFiles.releaseAfter(error);
        this.done(mode, error === null);
      },
    };
  }

  private done(mode: RewriteMode, succeeded: boolean): void {
    const { persistenceStatus: status, log } = this.server;
    this.ended();
    status.aofLastRewriteOk = succeeded;
    if (succeeded) {
      this.slowMsInBase = this.slowMsInRewrite;
      status.aofRewriteFailuresInARow = 0;
      log.notice('Background AOF rewrite finished successfully');
    } else {
      status.aofRewriteFailuresInARow++;
      log.warning('Background AOF rewrite terminated with error');
    }
    this.log.onRewriteEnd(mode, succeeded);
  }

  private ended(): void {
    const { persistenceStatus: status, platform } = this.server;
    this.current = null;
    status.aofLastRewriteSeconds = Math.floor((platform.clock.nowMs() - status.aofRewriteStartedAtMs) / 1000);
    this.report();
  }

  private report(): void {
    const { persistenceStatus: status } = this.server;
    status.aofRewriteInProgress = this.isRunning;
    status.aofRewriteScheduled = this.isScheduled;
  }
}
