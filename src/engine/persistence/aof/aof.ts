/**
 * The append-only file (AOF) of a server: it is switched on and off, loaded at start, appended to and rewritten. This class composes the
 * components of this directory and keeps the AOF's statistics for INFO.
 *
 * A write is handed to the AOF before the client gets its reply. While the first base of an AOF that was just switched on is being written,
 * a restart does not load this AOF.
 */
import type { FileHandle } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { BeforeRepliesRank } from '../../server/pre-reply-hooks.js';
import type { Server } from '../../server/server.js';
import type { ShutdownOptions } from '../../server/shutdown.js';
import type { PersistencePorts } from '../ports.js';
import type { Loading } from '../loading.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import type { Snapshots } from '../snapshots.js';
import type { FileLocks } from '../file-locks.js';
import type { RescuedFiles } from '../rescued-files/rescued-files.js';
import type { TemporaryFiles } from '../temporary-files.js';
import { UnloadedFileGuard } from '../unloaded-file-guard.js';
import { AofAppender, type OpenIncrement } from './aof-appender.js';
import { AofDirectory } from './aof-directory.js';
import { AofGates } from './aof-gates.js';
import { openAofAtStart } from './aof-startup.js';
import { namesPosition, needsConversion, type ReceivedSnapshot } from './replica-snapshot-base.js';
import { AofRecovery } from './recovery/aof-recovery.js';
import type { RewriteMode, RewriteOwner } from './rewrite.js';
import { RewriteScheduler, type RewrittenAof } from './rewrite-scheduler.js';
import { EMPTY_AOF, type AofEnd } from './replication-offset-marks.js';
import { FsyncWatermarkRecorder } from './fsync-watermark-recorder.js';
import { AofLoader, type LoadCallback, type LoadedAof } from './aof-loader.js';

/**
 * In the three states between `off` and `on` the first base is being written, and a restart would not load this AOF:
 *
 * - `switching-on`: after CONFIG SET, or for a new dataset.
 * - `converting-snapshot`: from the snapshot that the server loaded at its start.
 * - `replacing`: from memory, because an fsync of the former AOF has failed.
 */
type State = 'off' | StartingState | 'on';
type StartingState = 'switching-on' | 'converting-snapshot' | 'replacing';

const FIRST_BASE_PAUSE = 'writing the first base';

export class Aof implements RewrittenAof {
  /** Called when more of the AOF is durable (WAITAOF waits for that). */
  readonly durableListeners: (() => void)[] = [];
  /** Called when an AOF that accepts commands opens, and when it closes. */
  readonly openListeners: (() => void)[] = [];
  /** Called before CONFIG SET switches the AOF on or off. */
  readonly switchListeners: (() => void)[] = [];
  readonly rewrites: RewriteScheduler;
  readonly directory: AofDirectory;
  readonly unloaded: UnloadedFileGuard;
  readonly watermark: FsyncWatermarkRecorder;
  baseBytes = 0;
  private readonly loader: AofLoader;
  private state: State = 'off';
  private log: AofAppender | null = null;
  private closingLogs = 0;
  /** Size in bytes of the files that are no longer appended to. */
  private otherBytes = 0;
  private flushDelayMs = 0;
  /** Whether a write has stopped half-way, so that only the next base will have its effect. */
  private lacksChanges = false;
  /** Whether another process has truncated the AOF, so that only the next base will have the dataset. */
  private isTruncated = false;
  private readonly gates: AofGates;

  constructor(
    private readonly server: Server,
    private readonly ports: Readonly<PersistencePorts>,
    private readonly snapshots: Snapshots,
    private readonly loading: Loading,
    temporaries: TemporaryFiles,
    locks: FileLocks,
    rescuedFiles: RescuedFiles,
    onNewBase: RewriteOwner['onNewBase'],
  ) {
    const { config, platform } = server;
    this.directory = new AofDirectory(config, platform.disk, temporaries, locks, rescuedFiles, {
      chooseKept: () => ports.replication.keptIncrements(),
      beforeReplacingEarlier: () => this.unloaded.setAsideAof(),
    });
    this.directory.mayReplaceFiles = config.values.appendonly;
    this.unloaded = new UnloadedFileGuard(server, this.directory);
    this.loader = new AofLoader({
      server,
      directory: this.directory,
      loading,
      snapshots,
      unloaded: this.unloaded,
      open: (end, done) => this.openAtStart(end, done),
      scheduleRewrite: () => this.rewrites.schedule(),
    });
    this.rewrites = new RewriteScheduler(server, snapshots, this.directory, this, onNewBase);
    this.watermark = new FsyncWatermarkRecorder(
      server,
      this.directory,
      () => ports.replication.lastAcknowledgedWrite(),
      () => {
        this.isTruncated = true;
        this.rewrites.schedule();
      },
    );
    this.durableListeners.push(() => this.updateWatermark());
    if (config.values.appendonly) server.persistenceStatus.aofEnabled = true;
    server.beforeReplies.add(BeforeRepliesRank.AppendOnlyLog, () => this.log?.beforeReplies());
    server.cronTasks.push(() => this.cron());
    this.gates = new AofGates(server);
    server.divergenceListeners.push(() => {
      this.lacksChanges = true;
      if (this.isEnabled) this.rewrites.schedule();
    });
    server.shutdown.addParticipant({ finish: (options, done) => this.finish(options, done) });
    server.closeListeners.push(() => void this.turnOff());
    config.follow(['appendfsync'], () => {
      if (this.syncsEveryWrite) this.log?.awaitEarlierWrites();
    });
    config.applyWith(['appendonly'], (_names, done) => {
      for (const listener of this.switchListeners) listener();
      if (config.values.appendonly)
        return done(
          locks.tryAcquire('appenddirname') ??
            (this.turnOn() ? null : 'Unable to turn on AOF. Check server logs.'),
        );
      done(this.turnOff());
    });
    config.applyWith(
      ['aof-disable-auto-gc'],
      (_names, done) => this.directory.deleteHistory(() => done(null)),
      {
        isAsync: true,
      },
    );
  }

  get isNew(): boolean {
    return this.loader.isNew;
  }

  get loaded(): LoadedAof {
    return this.loader.loaded;
  }

  get isEnabled(): boolean {
    return this.state !== 'off';
  }

  /** Whether a restart would load this AOF. */
  get isComplete(): boolean {
    return this.state === 'on';
  }

  private get isStarting(): boolean {
    return this.state !== 'off' && this.state !== 'on';
  }

  /** The last replication position that the AOF named at the start. The dataset may have further writes. Null for an edited AOF. */
  get lastLoadedPosition(): StreamPosition | null {
    return this.loaded.kind === 'loaded' ? this.loaded.lastPosition : null;
  }

  get isOpen(): boolean {
    return this.log !== null;
  }

  /** Whether a switched-off AOF is still being written. */
  get isClosing(): boolean {
    return this.closingLogs > 0;
  }

  get bufferedBytes(): number {
    return this.log?.bufferedBytes ?? 0;
  }

  /** Whether the AOF is on disk up to a position, and a restart would load this AOF. */
  hasSynced(position: number): boolean {
    return this.state === 'on' && this.log?.hasSynced(position) === true;
  }

  /** The replication offset up to which the AOF is on disk. Null without an AOF, 0 while its first base is not complete. */
  get syncedOffset(): number | null {
    if (this.state === 'off' || this.log === null) return null;
    return this.state === 'on' ? this.log.syncedOffset : 0;
  }

  /** The replication offset up to which a restart without a reboot would load the AOF; 0 if that is not certain. */
  get writtenOffset(): number {
    return this.state === 'on' && this.log?.hasFailedToSync === false ? this.log.osWrittenOffset : 0;
  }

  /** Whether every write would survive a restart of the process (not a reboot) once its turn of the event loop has ended. */
  get isReliable(): boolean {
    return this.state === 'on' && !this.gates.refusesWrites && this.log?.hasFailedToSync === false;
  }

  /** Whether loading the AOF would give the current dataset. */
  get hasDataset(): boolean {
    return this.isReliable && !this.lacksChanges;
  }

  /** A start after a power failure would load at least this position; null if that is not certain. */
  get syncedMark(): StreamPosition | null {
    return this.isReliable ? (this.log?.syncedMark ?? null) : null;
  }

  get path(): string {
    return this.directory.path;
  }

  /** Writes the position in the stream at the end of this turn, even if no command is logged. */
  requestMark(): void {
    this.log?.requestMark();
  }

  /** Makes all commands so far durable, whatever `appendfsync` says. No reply waits for that. Returns the position for {@link hasSynced}. */
  requestSync(): number {
    this.log?.requestSync();
    return this.server.aofPosition;
  }

  /** Records the replication position in the AOF now, because the position is about to become unknown. */
  mark(): void {
    this.log?.mark();
  }

  get awaitsMark(): boolean {
    return this.log?.isMarkRequested === true;
  }

  /** The position up to which the AOF is on disk; 0 without an AOF. */
  get syncedPosition(): number {
    return this.log?.syncedPosition ?? 0;
  }

  get syncsEveryWrite(): boolean {
    const { appendonly, appendfsync } = this.server.config.values;
    return appendonly && appendfsync === 'always' && !this.maySkipSync;
  }

  private get maySkipSync(): boolean {
    const isSaving = this.snapshots.isRunning || this.rewrites.isRunning;
    return isSaving && this.server.config.values['no-appendfsync-on-rewrite'];
  }

  /** DEBUG AOF-FLUSH-SLEEP */
  set flushDelayMicroseconds(delay: number) {
    this.flushDelayMs = delay / 1000;
    if (this.log !== null) this.log.flushDelayMs = this.flushDelayMs;
  }

  /** Loads the AOF when the server starts, then opens it. A problem may have several lines. */
  loadAtStart(done: LoadCallback): void {
    this.recover((problem) => (problem === null ? this.loader.loadAndOpen(done) : done(problem, null)));
  }

  /** Repairs what a crash has left. It precedes anything else that reads the files. @param done gets the problem, or null */
  recover(done: (problem: string | null) => void, onPossibleLoss = (): void => undefined): void {
    new AofRecovery(this.server, this.directory, this.loading, onPossibleLoss).run(done);
  }

  /**
   * Begins the AOF with the dataset of the snapshot file. Until it is complete, a restart loads that file again, so a master's writes wait.
   */
  beginFromSnapshot(): void {
    const { server } = this;
    server.log.notice(
      this.unloaded.hasAof
        ? 'Writing a new AOF from the loaded snapshot.'
        : 'There is no AOF. Writing it from the loaded snapshot.',
    );
    // The files of an AOF whose manifest is missing may have later writes.
    this.directory.mayReplaceFiles = false;
    if (server.role === 'master') server.pause.begin(FIRST_BASE_PAUSE, Infinity, true);
    this.turnOn('converting-snapshot');
    if (this.state === 'off') this.endConversion();
  }

  private endConversion(): void {
    this.server.pause.end(FIRST_BASE_PAUSE);
    this.gates.setProblem(null);
  }

  /** Empties the dataset and loads the AOF again: DEBUG LOADAOF. @param done called with the text of the problem, or null */
  loadAgain(done: (problem: string | null) => void): void {
    const { log } = this;
    const load = (): void => this.loader.reload(!this.rewrites.isRunning, done);
    if (log === null) load();
    else log.flushAndSync((error) => (error === null ? load() : done(systemErrorText(error))));
  }

  /** Aborts the rewrite and schedules another one, because SAVE needs the keyspace immediately. */
  postponeRewrite(): void {
    if (!this.rewrites.abort()) return;
    if (this.isStarting) this.closeLog();
    this.rewrites.schedule();
  }

  /** Calls back when the files have all commands, and no change of the manifest is in progress. */
  settle(done: (problem: string | null) => void): void {
    const then = (error: Error | null): void =>
      this.directory.update(
        () => null,
        () => done(error && systemErrorText(error)),
      );
    if (this.log === null) then(null);
    else this.log.flushAndSync(then);
  }

  /** Switches the AOF off, and calls back when its file is closed. {@link reopen} or {@link loadAtStart} continues it. */
  close(done: (problem: string | null) => void): void {
    this.closeLog(done);
    this.turnOff();
  }

  /** Continues the closed AOF, which ends with a mark of the current dataset. After a failure it stays off. */
  reopen(end: AofEnd, done: () => void): void {
    this.openAtStart(end, (problem) => {
      if (problem !== null) this.server.log.warning(problem);
      done();
    });
  }

  /** Switches the AOF off, because the dataset is about to be replaced. */
  suspend(): void {
    if (this.state !== 'off' || this.rewrites.isRunning) this.turnOff();
  }

  /** Switches the AOF on again after the dataset was replaced. The AOF begins with the new dataset. */
  resume(received?: ReceivedSnapshot): void {
    const { server, snapshots, rewrites } = this;
    if (!server.config.values.appendonly || this.state !== 'off') return;
    // A rewrite that was too late to abort is about to name the next base.
    if (received === undefined || rewrites.isRunning || !namesPosition(received, snapshots.filePosition()))
      return void this.turnOn();
    this.state = 'switching-on';
    rewrites.beginWith(received.file);
    if (needsConversion(received, server, snapshots)) rewrites.schedule();
    this.report();
  }

  // The following members are for {@link RewriteScheduler}.

  get rewriteMode(): RewriteMode {
    if (this.state === 'off') return 'base only';
    return this.state === 'on' ? 'continue' : 'begin';
  }

  get sizeBytes(): number {
    return this.otherBytes + (this.log?.sizeBytes ?? 0);
  }

  switchTo(handle: FileHandle, mode: RewriteMode): boolean {
    const isMarked = this.snapshots.filePosition() !== null;
    // The first increment of an AOF enters the manifest together with its base.
    const sequence = this.directory.manifest.incrementSequence + (mode === 'begin' ? 1 : 0);
    const file = { handle, sequence, sizeBytes: 0, syncedBytes: 0 };
    if (mode === 'begin') this.attach(file, { ...EMPTY_AOF, isMarked });
    else if (this.log?.switchTo(file, isMarked) !== true) return false;
    this.recordIncrement(sequence);
    this.measure();
    return true;
  }

  onRewriteEnd(mode: RewriteMode, succeeded: boolean): void {
    this.measure();
    if (succeeded) {
      if (mode === 'begin' && this.isStarting && this.log?.hasFailedToSync === false) this.complete();
      this.baseBytes = this.sizeBytes;
      this.lacksChanges &&= this.server.persistenceStatus.aofRewriteScheduled;
      this.isTruncated &&= this.server.persistenceStatus.aofRewriteScheduled;
    }
    if (this.isStarting) {
      // A restart would not load this AOF. The next attempt begins another one.
      this.closeLog();
      this.rewrites.schedule();
      if (this.state === 'converting-snapshot') {
        this.gates.setProblem('its first base could not be written');
        this.server.pause.end(FIRST_BASE_PAUSE);
      }
    }
    this.report();
    for (const listener of this.durableListeners) listener();
  }

  /** Called when the first base is in place. */
  private complete(): void {
    const { directory, server, state } = this;
    this.state = 'on';
    if (state === 'converting-snapshot') this.endConversion();
    if (state !== 'replacing') return;
    this.gates.setProblem(null);
    server.log.warning('The AOF has been replaced. The server can write again.');
    directory.removeCrashFiles((error) => {
      if (error !== null) server.log.warning(`Can't clean up ${directory.path}: ${systemErrorText(error)}`);
    });
  }

  /** Writes a new AOF from memory. Until it is complete a restart would load the former one, so writes are refused. */
  private replace(problem: string): void {
    this.rewrites.abort();
    this.closeLog();
    if (this.state === 'on') this.state = 'replacing';
    this.gates.setProblem(this.state === 'replacing' ? problem : null);
    this.rewrites.schedule();
    for (const listener of this.durableListeners) listener();
  }

  private turnOn(state: StartingState = 'switching-on'): boolean {
    const { server, rewrites } = this;
    const { log } = server;
    // The AOF begins with the next dataset, when `resume` is called.
    if (server.persistenceStatus.isDatasetLost) return true;
    if (!this.isStarting) this.state = state;
    this.gates.setProblem(null);
    if (rewrites.isBusyElsewhere) {
      log.notice(
        'AOF was enabled but there is already another background operation. An AOF background was scheduled to ' +
          'start when possible.',
      );
      rewrites.schedule();
    } else if (server.dispatcher.deniesBlocking) {
      log.notice(
        'AOF was enabled during a transaction. An AOF background was scheduled to start when possible.',
      );
      rewrites.schedule();
    } else if (rewrites.isRunning) {
      log.notice(
        'AOF was enabled but there is already an AOF rewriting in background. Stopping background AOF and ' +
          'starting a rewrite now.',
      );
      if (rewrites.abort()) rewrites.begin();
      else rewrites.schedule();
    } else {
      rewrites.begin();
    }
    this.report();
    return this.isStarting;
  }

  /** Makes the logged commands durable, and keeps the files. Always returns null, because it cannot fail. */
  private turnOff(): null {
    if (this.rewrites.abort()) {
      this.server.log.notice(`Killing running AOF rewrite child: ${this.server.platform.processes.pid}`);
    }
    this.closeLog();
    const wasConverting = this.state === 'converting-snapshot';
    this.state = 'off';
    this.rewrites.unschedule();
    if (wasConverting) this.endConversion();
    this.gates.setProblem(null);
    this.report();
    for (const listener of this.durableListeners) listener();
    return null;
  }

  private attach(file: OpenIncrement, end: AofEnd): void {
    const { server } = this;
    const log = new AofAppender(
      server,
      this.directory,
      file,
      {
        // A suspended command counts as executed in the stream, but it is not in the AOF yet.
        position: () => (server.suspension.isActive ? null : this.snapshots.streamPosition()),
        backlog: this.ports.replication.backlog,
        maySkipSync: () => this.maySkipSync,
        mayUseJournal: () => this.state === 'on' && this.closingLogs === 0 && !server.shutdown.isInProgress,
        onProblem: (problem) => {
          if (this.log === log && (problem !== null || this.state !== 'replacing'))
            this.gates.setProblem(problem);
        },
        onSyncFailed: (problem) => {
          if (this.log === log) this.replace(problem);
        },
        onDurable: () => {
          for (const listener of this.durableListeners) listener();
        },
      },
      end,
    );
    log.flushDelayMs = this.flushDelayMs;
    this.log = log;
    server.propagation.addSink(log);
    for (const listener of this.openListeners) listener();
  }

  private closeLog(done?: (problem: string | null) => void): void {
    const { log, server } = this;
    if (log === null) return done?.(null);
    server.propagation.endUnit();
    server.propagation.removeSink(log);
    this.log = null;
    this.watermark.onClosed();
    for (const listener of this.openListeners) listener();
    this.closingLogs++;
    log.close((error) => {
      this.closingLogs--;
      if (error !== null && !log.hasFailedToSync)
        server.log.warning(`Fail to fsync the AOF file: ${systemErrorText(error)}`);
      done?.(error && systemErrorText(error));
    });
  }

  /** Clients are not served meanwhile. */
  private openAtStart(end: AofEnd, done: (problem: string | null) => void): void {
    const { server, directory, snapshots } = this;
    openAofAtStart(server, directory, snapshots, (problem, handle) => {
      if (handle === null) return done(problem);
      this.opened(handle, end);
      // The directory itself may be new.
      server.platform.disk.syncDirectory(directory.inDataDirectory(''), () => done(null));
    });
  }

  private opened(handle: FileHandle, end: AofEnd): void {
    const { directory } = this;
    const { manifest } = directory;
    const current = manifest.increments.at(-1);
    const sizeBytes = current === undefined ? 0 : (directory.sizeOf(current.name) ?? 0);
    const sequence = current?.sequence ?? manifest.incrementSequence;
    this.attach({ handle, sequence, sizeBytes, syncedBytes: sizeBytes }, end);
    this.recordIncrement(sequence);
    this.state = 'on';
    this.measure();
    this.baseBytes = manifest.base === null ? 0 : (directory.sizeOf(manifest.base.name) ?? 0);
    this.report();
    directory.deleteHistory(() => undefined);
  }

  private recordIncrement(sequence: number): void {
    this.ports.replication.backlog?.onIncrement(sequence);
    this.watermark.onIncrement(sequence);
  }

  private updateWatermark(): void {
    if (this.state === 'on' && this.log !== null) this.watermark.update(this.log);
  }

  private cron(): void {
    this.log?.cron();
    this.updateWatermark();
    this.report();
    this.rewrites.beginIfDue();
  }

  private measure(): void {
    const { directory, log } = this;
    const { manifest } = directory;
    const all = directory.sizeBytes(manifest);
    const last = manifest.increments.at(-1);
    const lastBytes = log === null || last === undefined ? 0 : (directory.sizeOf(last.name) ?? 0);
    this.otherBytes = all - lastBytes;
  }

  private report(): void {
    const { persistenceStatus: status } = this.server;
    status.aofEnabled = this.state !== 'off';
    status.aofCurrentSizeBytes = this.sizeBytes;
    status.aofBaseSizeBytes = this.baseBytes;
    status.aofNextRewriteBytes = this.rewrites.dueAtBytes;
  }

  private finish({ force }: ShutdownOptions, done: (succeeded: boolean) => void): void {
    const { server, log } = this;
    if (this.state === 'switching-on') {
      if (!force) {
        server.log.warning("Writing initial AOF, can't exit.");
        return done(false);
      }
      server.log.warning('Writing initial AOF. Exit anyway.');
    }
    if (this.rewrites.abort()) server.log.warning('There is a child rewriting the AOF. Killing it!');
    if (log === null) return done(true);
    server.log.notice('Calling fsync() on the AOF file.');
    log.flushAndSync((error) => {
      if (error !== null) server.log.warning(`Fail to fsync the AOF file: ${systemErrorText(error)}.`);
      if (force || !this.isTruncated) return done(true);
      server.log.warning("The truncated AOF is not rewritten yet, can't exit.");
      this.rewrites.schedule();
      done(false);
    });
  }
}
