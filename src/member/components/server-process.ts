/**
 * A member's server process: starts it from a configuration file, sends it commands, reads its view when that changes, and handles its
 * exit.
 */
import { ClientConnection, type ConnectionOptions } from '../../client/connection.js';
import { MEMBER_COMMAND, SERVER_IDLE } from '../../instance/administration/member-protocol.js';
import type { Credentials } from '../../client/credentials.js';
import { ClientError, reasonOf } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { DISK_ERROR_STATUS } from '../../instance/administration/member-policy.js';
import type { Logger } from '../../base/log/logger.js';
import { progressIn } from '../model/load-and-sync-progress.js';
import type { Timer } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { localHostOf } from '../addresses/bind-addresses.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import type { ServerFiles } from '../directory/server-files.js';
import { ServeError } from '../model/errors.js';
import { serverAddress } from '../model/member-list.js';
import type { Deadlines } from '../model/reconcile-scheduler.js';
import type { Machine, MemberSettings, RunningProcess } from '../model/settings.js';
import type { InternalUsers } from '../model/internal-users.js';
import {
  COMMAND_TIMEOUT_MS,
  CRASH_BACKOFF_MS,
  CRASH_WINDOW_MS,
  MEMORY_RESTART_GAP_MS,
  PROGRESS_LOG_MS,
  RETRY_MS,
  SERVER_RETRY_MS,
  STOP_LIMIT_MS,
} from '../timeouts.js';
import { ServerChannel } from './server-channel.js';
import type { StallMonitor } from './stall-monitor.js';
import { readServer, viewCommands, viewFields, type LocalServerState } from './server-state-query.js';

/** A server is killed after this many consecutive timeouts, unless it is running a slow command. See also stall-monitor.ts. */
const MAX_TIMEOUTS = 15;
/**
 * A server that keeps refusing its member with these errors is restarted, because it then loads its users from a new configuration file.
 */
const AUTH_ERROR = /^(WRONGPASS|NOPERM)/;
/** The member exits after this many unexplained crashes of its server within `CRASH_WINDOW_MS`. */
const MAX_EXITS = 5;
/** The errors of a process that will accept the command later. */
const TEMPORARY_ERROR_CODES: ReadonlySet<string> = new Set(['LOADING', 'BUSY']);

export interface ComponentContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly users: InternalUsers;
  readonly memberDirectory: MemberDirectory;
  readonly serverFiles: ServerFiles;
  readonly log: Logger;
  readonly stallMonitor: StallMonitor;
  readonly schedule: Deadlines;
  /** False while the server's files are corrupt or its disk is failing. */
  mayStart(): boolean;
  /** False while the disk is failing or the server's files are gone. The process may then hold the only copy of its data. */
  hasIntactFiles(): boolean;
  /** The server has exited, or has not started, because it could not write a file. */
  onDiskError(problem: string): void;
  /** The CPU cores that all servers of the member have used recently. */
  usedCores(): number;
  readonly onChange: () => void;
  readonly onFailure: (error: ServeError) => void;
}

type State =
  | {
      readonly kind: 'stopped';
      readonly sinceMs: number;
      readonly notBeforeMs: number;
      readonly hasCrashed: boolean;
    }
  | { readonly kind: 'writing'; readonly stopCallbacks: (() => void)[] }
  | { readonly kind: 'running'; readonly process: RunningProcess }
  | { readonly kind: 'ending'; readonly timers: readonly Timer[]; readonly stopCallbacks: (() => void)[] };

export class ServerProcess {
  view: LocalServerState | null = null;
  /** Whether the server replies BUSY, because a script is running. */
  isBusy = false;
  /** The number of the current start of the server; 0 while no process exists. */
  run = 0;
  readonly channel = new ServerChannel((handlesPush) => this.connect(handlesPush));
  private starts = 0;
  private readonly credentials: Credentials;
  private state: State;
  /** The connection for commands that may wait for a disk or a peer. It is open only while such a command is in flight. */
  private commands: ClientConnection | null = null;
  private reading: 'no' | 'yes' | 'again' = 'no';
  private retry: Timer | null = null;
  private timeouts = 0;
  private lockedOutAtMs = Infinity;
  private memoryRestartAtMs = -Infinity;
  private progressDueAtMs = Infinity;
  private exitsAtMs: number[] = [];
  /** For each subject of {@link ensure}: the last command, which the server has accepted or which is in flight. */
  private readonly applied = new Map<string, { readonly text: string; isAccepted: boolean }>();
  private lastLoggedProblem = '';
  /** The last member password that the server is known to accept, because an absent member skips the steps of a secret rotation. */
  private acceptedPassword: string | undefined;

  constructor(private readonly context: ComponentContext) {
    this.credentials = context.users.loginOf('member');
    this.channel.listeners.view = () => this.refreshView();
    this.state = { kind: 'stopped', sinceMs: this.nowMs, notBeforeMs: 0, hasCrashed: false };
  }

  /** How long the server has been stopped, and whether it crashed. Null unless it may be started now. */
  get downtime(): { readonly waitedMs: number; readonly hasCrashed: boolean } | null {
    const { state, nowMs } = this;
    if (state.kind !== 'stopped' || nowMs < state.notBeforeMs) return null;
    if (!this.context.mayStart()) return null;
    return { waitedMs: nowMs - state.sinceMs, hasCrashed: state.hasCrashed };
  }

  get isRunning(): boolean {
    return this.state.kind === 'running';
  }

  /** The fraction of a CPU core that the server has used recently. A full core is assumed during a slow command. */
  get usedCores(): number {
    return this.context.stallMonitor.isWorking ? 1 : Number(this.view?.info.get('used_cores') ?? 0);
  }

  connect(handlesPush?: ConnectionOptions['handlePush']): ClientConnection {
    const { platform, network } = this.context.machine;
    const { settings, stallMonitor } = this.context;
    const { port } = serverAddress(settings.self, settings);
    const address = { host: localHostOf(settings), port };
    const { username, password } = this.credentials;
    return new ClientConnection(
      { timers: platform.timers, network },
      {
        address,
        username,
        password,
        formerPassword: this.acceptedPassword === password ? undefined : this.acceptedPassword,
        connectTimeoutMs: COMMAND_TIMEOUT_MS,
        callTimeoutMs: COMMAND_TIMEOUT_MS,
        isServerBusy: () => stallMonitor.wasBusy,
        handlePush: handlesPush,
      },
    );
  }

  /** Records that the server has the current passwords, or is starting with them. */
  markCredentialsApplied(): void {
    this.acceptedPassword = this.credentials.password;
  }

  start(lines: readonly string[]): void {
    const { serverFiles, machine } = this.context;
    const stopCallbacks: (() => void)[] = [];
    this.state = { kind: 'writing', stopCallbacks };
    this.markCredentialsApplied();
    serverFiles.writeConfig('server', lines, (error) => {
      if (stopCallbacks.length > 0) return this.onExit('');
      if (error !== null) {
        this.context.onDiskError(systemErrorText(error));
        return this.onExit(`cannot write ${serverFiles.configPath('server')}: ${systemErrorText(error)}`);
      }
      this.context.stallMonitor.prepare();
      const process = machine.startProcess('server', serverFiles.configPath('server'), (exitReason) =>
        this.onExit(exitReason),
      );
      this.state = { kind: 'running', process };
      this.run = ++this.starts;
      this.context.stallMonitor.onStarted(process);
      this.readLater();
    });
  }

  stop(callback: () => void): void {
    const { state } = this;
    if (state.kind === 'stopped') return callback();
    if (state.kind !== 'running') return void state.stopCallbacks.push(callback);
    const { timers } = this.context.machine.platform;
    // SIGTERM is repeated, because a server refuses to stop while it writes its first AOF, as after loading a snapshot.
    const repetition = timers.every(RETRY_MS, () => state.process.kill('SIGTERM'));
    const limit = timers.after(STOP_LIMIT_MS, () => {
      this.context.log.warning(`The server did not exit within ${STOP_LIMIT_MS} ms. Killing it.`);
      state.process.kill('SIGKILL');
    });
    this.state = { kind: 'ending', timers: [repetition, limit], stopCallbacks: [callback] };
    this.resetConnectionState();
    state.process.kill('SIGTERM');
  }

  /**
   * Sends a command unless the running server has already accepted the same one for this subject. Returns true if the server has accepted
   * it, or if the server is stopped.
   */
  ensure(subject: string, command: readonly string[]): boolean {
    const sent = { text: command.join(' '), isAccepted: false };
    const former = this.applied.get(subject);
    if (former?.text === sent.text) return former.isAccepted;
    if (this.view === null) return this.state.kind === 'stopped';
    this.applied.set(subject, sent);
    this.sendCommand(command, (problem) => {
      sent.isAccepted = problem === null;
      if (problem !== null && this.applied.get(subject) === sent) this.applied.delete(subject);
      if (problem === null) this.context.onChange();
    });
    return false;
  }

  /** A refusal is logged once. */
  sendCommand(
    command: readonly string[],
    callback: (problem: string | null) => void = () => undefined,
  ): void {
    if (!this.isRunning) return callback('the server does not run');
    const onReply = (error: Error | null, reply: Reply): void => {
      if (reply instanceof ReplyError && !TEMPORARY_ERROR_CODES.has(reply.code))
        this.logProblem(`The server refuses ${command.slice(0, 2).join(' ')}: ${reply.message}`);
      callback(error === null ? (reply instanceof ReplyError ? reply.message : null) : reasonOf(error));
      if (this.commands?.hasQuestions === false) this.commands.close();
    };
    if (command[0] === MEMBER_COMMAND) return this.channel.request(command, onReply);
    if (this.commands?.isClosed !== false) this.commands = this.connect();
    this.commands.ask(command, onReply);
  }

  /** Reads the view unless the server is idle, because its offset and its load change without a notice. */
  heartbeat(): void {
    if (this.view === null || this.reading !== 'no') return;
    if (!this.view.isIdle) return this.read();
    const { state } = this;
    this.reading = 'yes';
    this.channel.request([MEMBER_COMMAND, 'PING', ''], (error, reply) => {
      if (this.state !== state) return;
      if (error !== null) this.handleViewReplies(error, [], true);
      else if (reply === SERVER_IDLE && this.reading === 'yes') this.reading = 'no';
      else this.read();
    });
  }

  /** Reads the server's view now, or after the read in flight. While there is no view, a timer retries the read anyway. */
  refreshView(): void {
    if (this.reading !== 'no') this.reading = 'again';
    else if (this.view !== null) this.read();
  }

  private readLater(): void {
    this.retry = this.context.machine.platform.timers.after(SERVER_RETRY_MS, () => this.read());
  }

  private read(mayRepeat = this.view !== null): void {
    const { state } = this;
    const commands = viewCommands(this.context.settings.list.isCluster);
    const replies: Reply[] = [];
    this.reading = 'yes';
    for (const command of commands)
      this.channel.request(command, (error, reply) => {
        if (replies.push(reply) === commands.length && this.state === state)
          this.handleViewReplies(error, replies, mayRepeat);
      });
  }

  private handleViewReplies(error: Error | null, replies: readonly Reply[], mayRepeat: boolean): void {
    // Retries once, because a role change disconnects all clients, which is not a failure of the server.
    if (error !== null && mayRepeat && !isTimeout(error)) return this.read(false);
    // A busy server keeps its last view, so that it keeps its role and its member stays ready.
    if (isTimeout(error) && this.view !== null && this.context.stallMonitor.wasBusy) return this.read();
    const { view: former, reading } = this;
    this.reading = 'no';
    this.view = error === null ? readServer(replies, this.context.settings) : null;
    this.isBusy = replies.some((reply) => reply instanceof ReplyError && reply.code === 'BUSY');
    this.recordReadOutcome(error);
    if (error === null) this.logProgress(replies);
    if (this.view === null) this.readLater();
    else if (reading === 'again') this.read();
    this.restartIfLockedOut([error, ...replies]);
    this.restartIfMemoryExhausted();
    if (former?.revision !== this.view?.revision) this.context.onChange();
  }

  /** Logs the progress of a load or a full resynchronization every few seconds, so short ones are not logged. */
  private logProgress(replies: readonly Reply[]): void {
    const { nowMs, view } = this;
    const progress = progressIn(view?.info ?? viewFields(replies));
    this.progressDueAtMs =
      progress === null ? Infinity : Math.min(this.progressDueAtMs, nowMs + PROGRESS_LOG_MS);
    if (nowMs < this.progressDueAtMs) return;
    this.progressDueAtMs = Infinity;
    this.context.log.notice(`The server has ${progress}.`);
  }

  private recordReadOutcome(error: Error | null): void {
    const isWorking = isTimeout(error) && this.context.stallMonitor.isWorking;
    this.timeouts = isTimeout(error) && !isWorking ? this.timeouts + 1 : 0;
    const isStarting = error !== null && 'code' in error && error.code === 'ECONNREFUSED';
    if (error === null) this.lastLoggedProblem = this.view === null ? this.lastLoggedProblem : '';
    else if (isWorking)
      this.logProblem(
        'The server is replaying slow writes or running a slow command, and will answer afterwards.',
        'notice',
      );
    else if (!isStarting)
      this.logProblem(
        `The server does not answer: ${reasonOf(error)}`,
        error instanceof ReplyError ? 'warning' : 'notice',
      );
    if (this.timeouts < MAX_TIMEOUTS || this.state.kind !== 'running' || !this.mayRestart) return;
    this.context.log.warning('The server is unresponsive. Killing it.');
    this.state.process.kill('SIGKILL');
  }

  private restartIfLockedOut(outcomes: readonly (Error | Reply)[]): void {
    const refusal = outcomes.find(
      (each): each is ReplyError => each instanceof ReplyError && AUTH_ERROR.test(each.message),
    );
    this.lockedOutAtMs = refusal === undefined ? Infinity : Math.min(this.lockedOutAtMs, this.nowMs);
    if (refusal === undefined || this.nowMs - this.lockedOutAtMs < COMMAND_TIMEOUT_MS || !this.mayRestart)
      return;
    this.context.log.warning(
      `Restarting the server, because a command has changed it so that it refuses its member: ${refusal.message}`,
    );
    this.stop(() => undefined);
  }

  /**
   * Restarts a master whose memory is exhausted, because only a new process gets back the memory that the allocator holds. The master
   * switches over before it exits.
   */
  private restartIfMemoryExhausted(): void {
    const { view, nowMs } = this;
    if (view?.info.get('memory_exhausted') !== '1' || view.shared.master !== null) return;
    if (nowMs - this.memoryRestartAtMs < MEMORY_RESTART_GAP_MS || !this.mayRestart) return;
    this.memoryRestartAtMs = nowMs;
    this.context.log.warning(
      'Restarting the server, because it refuses writes near its memory limit although its data need much less.',
    );
    this.stop(() => undefined);
  }

  /**
   * Logs a problem unless it was the last one logged. Callers log a timeout only as a notice, because a warning follows if the hung server
   * is restarted.
   */
  private logProblem(text: string, level: 'notice' | 'warning' = 'warning'): void {
    if (text !== this.lastLoggedProblem) this.context.log[level](text);
    this.lastLoggedProblem = text;
  }

  private onExit(exitReason: string): void {
    const { state, nowMs } = this;
    const stopCallbacks = 'stopCallbacks' in state ? state.stopCallbacks : [];
    const hasCrashed = stopCallbacks.length === 0;
    this.run = 0;
    if (state.kind === 'ending') for (const timer of state.timers) timer.cancel();
    // A crash that a client's command caused is not counted, because a client that repeats the command must not make the member exit.
    const isClientsFault = this.context.stallMonitor.onExit();
    if (exitReason === `status ${DISK_ERROR_STATUS}`)
      this.context.onDiskError('a write of its server has failed');
    // Crashes from a failing disk or corrupt files are not counted either. The member retries until the files are repaired or can be
    // replaced.
    const isUnexplained = hasCrashed && !isClientsFault && this.hasUsableFiles();
    this.exitsAtMs = [
      ...this.exitsAtMs.filter((atMs) => atMs > nowMs - CRASH_WINDOW_MS),
      ...(isUnexplained ? [nowMs] : []),
    ];
    const notBeforeMs = hasCrashed ? nowMs + CRASH_BACKOFF_MS * this.exitsAtMs.length : nowMs;
    this.state = { kind: 'stopped', sinceMs: nowMs, notBeforeMs, hasCrashed };
    this.resetConnectionState();
    if (hasCrashed) this.context.log.warning(`The server exited: ${exitReason}.`);
    if (hasCrashed && this.exitsAtMs.length >= MAX_EXITS) {
      const text = `the server exited ${MAX_EXITS} times within a minute. See its log lines for the reason.`;
      this.context.onFailure(new ServeError('PART_FAILED', text));
    }
    for (const callback of stopCallbacks) callback();
    this.context.onChange();
  }

  private hasUsableFiles(): boolean {
    try {
      return this.context.mayStart();
    } catch (error) {
      // The next reconciliation reads the files again, and reports the error.
      if (isSystemError(error)) return false;
      throw error;
    }
  }

  private resetConnectionState(): void {
    this.view = null;
    this.timeouts = 0;
    this.lockedOutAtMs = Infinity;
    this.retry?.cancel();
    this.reading = 'no';
    this.channel.close();
    this.commands?.close();
    this.applied.clear();
  }

  /** Whether a restart would lose no acknowledged write: the files are intact, or replicas have acknowledged each write. */
  private get mayRestart(): boolean {
    return (
      this.context.hasIntactFiles() ||
      (this.context.memberDirectory.state.group?.size.acknowledgements ?? 0) > 0
    );
  }

  private get nowMs(): number {
    return this.context.machine.platform.clock.monotonicMs();
  }
}

function isTimeout(error: Error | null): boolean {
  return error instanceof ClientError && error.code === 'TIMEOUT';
}
