/**
 * Starts the rewrites of an append-only log: on request, when the log has grown, and again after a failure. Keeps their
 * figures for INFO.
 */
import type { FileHandle } from '../../platform/platform.js';
import type { Server } from '../../server/server.js';
import type { Snapshots } from '../snapshots.js';
import type { LogDirectory } from './log-directory.js';
import { Rewrite, type RewriteMode, type RewriteOwner } from './rewrite.js';
import { RewriteLimit } from './rewrite-limit.js';

/** The log that is rewritten. */
export interface RewrittenLog {
  /** The effect that a rewrite has on the log in its present state. */
  readonly rewriteMode: RewriteMode;
  readonly sizeBytes: number;
  /** The size of the log when its base was new. */
  readonly baseBytes: number;
  /** See {@link RewriteOwner.switchLogTo}. */
  switchTo(handle: FileHandle, mode: RewriteMode): boolean;
  /** Called when a rewrite has succeeded or failed. Not called after {@link Rewrites.abort}. */
  onRewriteEnd(mode: RewriteMode, succeeded: boolean): void;
}

export class Rewrites {
  private current: Rewrite | null = null;
  private isScheduled = false;
  private readonly limit: RewriteLimit;

  constructor(
    private readonly server: Server,
    private readonly snapshots: Snapshots,
    private readonly directory: LogDirectory,
    private readonly log: RewrittenLog,
  ) {
    this.limit = new RewriteLimit(server.log);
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

  /** Begins a rewrite. The caller makes sure that no other rewrite is running. */
  begin(): void {
    const { server, log } = this;
    const { persistenceStatus: status } = server;
    const mode = log.rewriteMode;
    this.isScheduled = false;
    status.aofRewrites++;
    status.aofRewriteStartedAtMs = server.nowMs;
    server.statistics.totalForks++;
    server.log.notice(
      `Background append only file rewriting started by pid ${server.platform.processes.pid}`,
    );
    const rewrite = new Rewrite(server, this.snapshots, this.directory, mode, this.ownerOf(mode));
    this.current = rewrite;
    this.report();
    rewrite.begin();
  }

  /** Schedules the rewrite that a client asked for. Earlier failures do not delay it. */
  request(): void {
    this.server.persistenceStatus.aofRewriteFailuresInARow = 0;
    this.schedule();
  }

  /** Makes a rewrite begin as soon as possible. */
  schedule(): void {
    this.isScheduled = true;
    this.report();
  }

  unschedule(): void {
    this.isScheduled = false;
    this.report();
  }

  /** Aborts the running rewrite. Returns false if there is none, or if it is too late and the rewrite will complete. */
  abort(): boolean {
    if (this.current?.abort() !== true) return false;
    this.ended();
    return true;
  }

  /** Begins a rewrite if one is scheduled or the log has grown enough. */
  beginIfDue(): void {
    const { persistenceStatus: status, config, log, steadyNowMs: nowMs } = this.server;
    if (this.isRunning || this.isBusyElsewhere || status.loading !== null || status.isDatasetLost) return;
    const failures = status.aofRewriteFailuresInARow;
    if (this.isScheduled) {
      // A copy does not count in its durable group until it has a log.
      const isUrgent = this.log.rewriteMode === 'begin' && config.values['min-replicas-to-acknowledge'] > 0;
      if (!this.limit.holds(failures, nowMs, isUrgent)) this.begin();
      return;
    }
    const { rewriteMode, sizeBytes, baseBytes } = this.log;
    const percentage = config.values['auto-aof-rewrite-percentage'];
    if (rewriteMode !== 'continue' || percentage === 0) return;
    if (sizeBytes <= config.values['auto-aof-rewrite-min-size']) return;
    const growth = Math.floor((sizeBytes * 100) / Math.max(1, baseBytes)) - 100;
    if (growth < percentage || this.limit.holds(failures, nowMs)) return;
    log.notice(`Starting automatic rewriting of AOF on ${growth}% growth`);
    this.begin();
  }

  private ownerOf(mode: RewriteMode): RewriteOwner {
    const { log } = this;
    return {
      switchLogTo: (handle) => log.switchTo(handle, mode),
      onDone: (error) => this.done(mode, error === null),
    };
  }

  private done(mode: RewriteMode, succeeded: boolean): void {
    const { persistenceStatus: status, log } = this.server;
    this.ended();
    status.aofLastRewriteOk = succeeded;
    if (succeeded) {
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
