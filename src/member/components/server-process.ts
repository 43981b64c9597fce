/** The server of a member: starts it from a file, sends it commands, reads its view when that changes, and notices its end. */
import { ClientConnection, type ConnectionOptions } from '../../client/connection.js';
import { MEMBER_COMMAND, SERVER_IDLE } from '../../instance/administration/protocol.js';
import type { Credentials } from '../../client/credentials.js';
import { ClientError, reasonOf } from '../../client/errors.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { DISK_ERROR_STATUS } from '../../engine/server/administration.js';
import type { Logger } from '../../base/log/logger.js';
import { progressIn } from '../model/progress.js';
import type { Timer } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { localHostOf } from '../addresses/listening.js';
import type { Folder } from '../directory/folder.js';
import type { ServerFiles } from '../directory/server-files.js';
import { ServeError } from '../model/errors.js';
import { serverAddress } from '../model/member-list.js';
import type { Deadlines } from '../model/schedule.js';
import type { Machine, MemberSettings, RunningProcess } from '../model/settings.js';
import type { Users } from '../model/users.js';
import {
  COMMAND_TIMEOUT_MS,
  CRASH_BACKOFF_MS,
  CRASH_WINDOW_MS,
  MEMORY_RESTART_GAP_MS,
  PROGRESS_LOG_MS,
  RETRY_MS,
  SERVER_RETRY_MS,
  STOP_LIMIT_MS,
} from '../times.js';
import { ServerChannel } from './server-channel.js';
import type { ServerWatch } from './server-watch.js';
import { readServer, viewCommands, viewFields, type OwnServer } from './views.js';

/** A process that has not answered for so many timeouts in a row is killed, unless it is working. See also server-watch.ts. */
const MAX_TIMEOUTS = 15;
/** A server that keeps refusing its member is restarted, because it then gets its users from a new file. */
const SHUT_OUT = /^(WRONGPASS|NOPERM)/;
/** So many ends within the period end the member. */
const MAX_EXITS = 5;
/** The errors of a process that will accept the command later. */
const TEMPORARY: ReadonlySet<string> = new Set(['LOADING', 'BUSY']);

export interface PartContext {
  readonly machine: Machine;
  readonly settings: MemberSettings;
  readonly users: Users;
  readonly folder: Folder;
  readonly serverFiles: ServerFiles;
  readonly log: Logger;
  readonly serverWatch: ServerWatch;
  readonly schedule: Deadlines;
  /** False while the server's files are damaged or its disk fails. */
  mayStart(): boolean;
  /** False while its disk fails or its files are gone. Then the process may have the only copy of its data. */
  hasIntactFiles(): boolean;
  /** The server has exited, or has not started, because it could not write a file. */
  onDiskError(problem: string): void;
  /** The cores that all servers of the member have used lately. */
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
  /** The last description that the running process gave. */
  view: OwnServer | null = null;
  /** A script keeps the server from describing itself. */
  isBusy = false;
  /** Counts the starts. It is 0 while no process exists. */
  run = 0;
  readonly channel = new ServerChannel((takesPush) => this.connect(takesPush));
  private starts = 0;
  private readonly credentials: Credentials;
  private state: State;
  /** For the commands that may wait for a disk or a peer. It is open only while one is in flight. */
  private commands: ClientConnection | null = null;
  private reading: 'no' | 'yes' | 'again' = 'no';
  private retry: Timer | null = null;
  private timeouts = 0;
  private shutOutAtMs = Infinity;
  private memoryRestartAtMs = -Infinity;
  private progressDueAtMs = Infinity;
  private exitsAtMs: number[] = [];
  /** By subject: the command that the process has accepted last, or is being sent. */
  private readonly applied = new Map<string, { readonly text: string; isAccepted: boolean }>();
  private lastComplaint = '';
  /** The member's last password that the process is known to accept. A member that was away skips the steps of a new secret. */
  private acceptedPassword: string | undefined;

  constructor(private readonly context: PartContext) {
    this.credentials = context.users.loginOf('member');
    this.channel.listeners.view = () => this.renewView();
    this.state = { kind: 'stopped', sinceMs: this.nowMs, notBeforeMs: 0, hasCrashed: false };
  }

  /** Null unless the process may be started now. */
  get rest(): { readonly waitedMs: number; readonly hasCrashed: boolean } | null {
    const { state, nowMs } = this;
    if (state.kind !== 'stopped' || nowMs < state.notBeforeMs) return null;
    if (!this.context.mayStart()) return null;
    return { waitedMs: nowMs - state.sinceMs, hasCrashed: state.hasCrashed };
  }

  get isRunning(): boolean {
    return this.state.kind === 'running';
  }

  /** The part of a core that the process has used lately. During a slow command it cannot tell. */
  get usedCores(): number {
    return this.context.serverWatch.isWorking ? 1 : Number(this.view?.info.get('used_cores') ?? 0);
  }

  /** Makes a further connection to the process. */
  connect(takesPush?: ConnectionOptions['takesPush']): ClientConnection {
    const { platform, network } = this.context.machine;
    const { settings, serverWatch } = this.context;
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
        isServerBusy: () => serverWatch.wasBusy,
        takesPush,
      },
    );
  }

  /** The process has the present passwords, or starts with them. */
  noteLogins(): void {
    this.acceptedPassword = this.credentials.password;
  }

  start(lines: readonly string[]): void {
    const { serverFiles, machine } = this.context;
    const stopCallbacks: (() => void)[] = [];
    this.state = { kind: 'writing', stopCallbacks };
    this.noteLogins();
    serverFiles.writeConfig('server', lines, (error) => {
      if (stopCallbacks.length > 0) return this.onExit('');
      if (error !== null) {
        this.context.onDiskError(systemErrorText(error));
        return this.onExit(`cannot write ${serverFiles.configPath('server')}: ${systemErrorText(error)}`);
      }
      this.context.serverWatch.prepare();
      const process = machine.startProcess('server', serverFiles.configPath('server'), (how) =>
        this.onExit(how),
      );
      this.state = { kind: 'running', process };
      this.run = ++this.starts;
      this.context.serverWatch.onStarted(process);
      this.readLater();
    });
  }

  /** Ends the process with SIGTERM, and calls back when it has ended. */
  stop(callback: () => void): void {
    const { state } = this;
    if (state.kind === 'stopped') return callback();
    if (state.kind !== 'running') return void state.stopCallbacks.push(callback);
    const { timers } = this.context.machine.platform;
    // A server refuses to stop while it writes its first log, as after the load of a snapshot.
    const repetition = timers.every(RETRY_MS, () => state.process.kill('SIGTERM'));
    const limit = timers.after(STOP_LIMIT_MS, () => {
      this.context.log.warning(`The server did not exit within ${STOP_LIMIT_MS} ms. Killing it.`);
      state.process.kill('SIGKILL');
    });
    this.state = { kind: 'ending', timers: [repetition, limit], stopCallbacks: [callback] };
    this.forget();
    state.process.kill('SIGTERM');
  }

  /**
   * Sends a command unless the running process has accepted the same one for this subject.
   * Returns whether it has, or whether there is no process.
   */
  ensure(subject: string, command: readonly string[]): boolean {
    const sent = { text: command.join(' '), isAccepted: false };
    const former = this.applied.get(subject);
    if (former?.text === sent.text) return former.isAccepted;
    if (this.view === null) return this.state.kind === 'stopped';
    this.applied.set(subject, sent);
    this.order(command, (problem) => {
      sent.isAccepted = problem === null;
      if (problem !== null && this.applied.get(subject) === sent) this.applied.delete(subject);
      if (problem === null) this.context.onChange();
    });
    return false;
  }

  /** Sends a command. A refusal is logged once. */
  order(command: readonly string[], callback: (problem: string | null) => void = () => undefined): void {
    if (!this.isRunning) return callback('the server does not run');
    const answer = (error: Error | null, reply: Reply): void => {
      if (reply instanceof ReplyError && !TEMPORARY.has(reply.code))
        this.complain(`The server refuses ${command.slice(0, 2).join(' ')}: ${reply.message}`);
      callback(error === null ? (reply instanceof ReplyError ? reply.message : null) : reasonOf(error));
      if (this.commands?.hasQuestions === false) this.commands.close();
    };
    if (command[0] === MEMBER_COMMAND) return this.channel.ask(command, answer);
    if (this.commands?.isClosed !== false) this.commands = this.connect();
    this.commands.ask(command, answer);
  }

  /** Called every `HEARTBEAT_MS`. A server in use replies with its view, because its offset and its load change without a notice. */
  heartbeat(): void {
    if (this.view === null || this.reading !== 'no') return;
    if (!this.view.isIdle) return this.read();
    const { state } = this;
    this.reading = 'yes';
    this.channel.ask([MEMBER_COMMAND, 'PING', ''], (error, reply) => {
      if (this.state !== state) return;
      if (error !== null) this.takeView(error, [], true);
      else if (reply === SERVER_IDLE && this.reading === 'yes') this.reading = 'no';
      else this.read();
    });
  }

  /** Reads the view now, or after the read in flight. A server without a view is read anyway. */
  renewView(): void {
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
      this.channel.ask(command, (error, reply) => {
        if (replies.push(reply) === commands.length && this.state === state)
          this.takeView(error, replies, mayRepeat);
      });
  }

  private takeView(error: Error | null, replies: readonly Reply[], mayRepeat: boolean): void {
    // A change of the role disconnects all clients. That is no fault of the server.
    if (error !== null && mayRepeat && !isTimeout(error)) return this.read(false);
    // A busy server keeps its role, and its member stays ready.
    if (isTimeout(error) && this.view !== null && this.context.serverWatch.wasBusy) return this.read();
    const { view: former, reading } = this;
    this.reading = 'no';
    this.view = error === null ? readServer(replies, this.context.settings) : null;
    this.isBusy = replies.some((reply) => reply instanceof ReplyError && reply.code === 'BUSY');
    this.noteOutcome(error);
    if (error === null) this.logProgress(replies);
    if (this.view === null) this.readLater();
    else if (reading === 'again') this.read();
    this.restartIfShutOut([error, ...replies]);
    this.restartIfExhausted();
    if (former?.revision !== this.view?.revision) this.context.onChange();
  }

  /** Tells of a load or a copy every few seconds, and so not of a short one. */
  private logProgress(replies: readonly Reply[]): void {
    const { nowMs, view } = this;
    const progress = progressIn(view?.info ?? viewFields(replies));
    this.progressDueAtMs =
      progress === null ? Infinity : Math.min(this.progressDueAtMs, nowMs + PROGRESS_LOG_MS);
    if (nowMs < this.progressDueAtMs) return;
    this.progressDueAtMs = Infinity;
    this.context.log.notice(`The server has ${progress}.`);
  }

  private noteOutcome(error: Error | null): void {
    const isWorking = isTimeout(error) && this.context.serverWatch.isWorking;
    this.timeouts = isTimeout(error) && !isWorking ? this.timeouts + 1 : 0;
    const isStarting = error !== null && 'code' in error && error.code === 'ECONNREFUSED';
    if (error === null) this.lastComplaint = this.view === null ? this.lastComplaint : '';
    else if (isWorking)
      this.complain(
        'The server is replaying slow writes or running a slow command, and will answer afterwards.',
        'notice',
      );
    else if (!isStarting)
      this.complain(
        `The server does not answer: ${reasonOf(error)}`,
        error instanceof ReplyError ? 'warning' : 'notice',
      );
    if (this.timeouts < MAX_TIMEOUTS || this.state.kind !== 'running' || !this.mayRestart) return;
    this.context.log.warning('The server is unresponsive. Killing it.');
    this.state.process.kill('SIGKILL');
  }

  private restartIfShutOut(outcomes: readonly (Error | Reply)[]): void {
    const refusal = outcomes.find(
      (each): each is ReplyError => each instanceof ReplyError && SHUT_OUT.test(each.message),
    );
    this.shutOutAtMs = refusal === undefined ? Infinity : Math.min(this.shutOutAtMs, this.nowMs);
    if (refusal === undefined || this.nowMs - this.shutOutAtMs < COMMAND_TIMEOUT_MS || !this.mayRestart)
      return;
    this.context.log.warning(
      `Restarting the server, because a command has changed it so that it refuses its member: ${refusal.message}`,
    );
    this.stop(() => undefined);
  }

  /** Only a new process gets back the memory that the allocator keeps. The master switches over before it exits. */
  private restartIfExhausted(): void {
    const { view, nowMs } = this;
    if (view?.info.get('memory_exhausted') !== '1' || view.shared.master !== null) return;
    if (nowMs - this.memoryRestartAtMs < MEMORY_RESTART_GAP_MS || !this.mayRestart) return;
    this.memoryRestartAtMs = nowMs;
    this.context.log.warning(
      'Restarting the server, because it refuses writes near its memory limit although its data need much less.',
    );
    this.stop(() => undefined);
  }

  /** A silence is only a notice, because this class restarts a process that hangs, and then warns. */
  private complain(text: string, level: 'notice' | 'warning' = 'warning'): void {
    if (text !== this.lastComplaint) this.context.log[level](text);
    this.lastComplaint = text;
  }

  private onExit(how: string): void {
    const { state, nowMs } = this;
    const stopCallbacks = 'stopCallbacks' in state ? state.stopCallbacks : [];
    const hasCrashed = stopCallbacks.length === 0;
    this.run = 0;
    if (state.kind === 'ending') for (const timer of state.timers) timer.cancel();
    // A client that repeats a fatal command must not end the member.
    const isClientsFault = this.context.serverWatch.onExit();
    if (how === `status ${DISK_ERROR_STATUS}`) this.context.onDiskError('a write of its server has failed');
    // Nor must a failing disk or damaged files, which are tried again until they are repaired or can be spared.
    const isUnexplained = hasCrashed && !isClientsFault && this.hasUsableFiles();
    this.exitsAtMs = [
      ...this.exitsAtMs.filter((atMs) => atMs > nowMs - CRASH_WINDOW_MS),
      ...(isUnexplained ? [nowMs] : []),
    ];
    const notBeforeMs = hasCrashed ? nowMs + CRASH_BACKOFF_MS * this.exitsAtMs.length : nowMs;
    this.state = { kind: 'stopped', sinceMs: nowMs, notBeforeMs, hasCrashed };
    this.forget();
    if (hasCrashed) this.context.log.warning(`The server exited: ${how}.`);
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
      // The next reconciliation reads them again, and reports that.
      if (isSystemError(error)) return false;
      throw error;
    }
  }

  private forget(): void {
    this.view = null;
    this.timeouts = 0;
    this.shutOutAtMs = Infinity;
    this.retry?.cancel();
    this.reading = 'no';
    this.channel.close();
    this.commands?.close();
    this.applied.clear();
  }

  /** A restart loses no acknowledged write if the files have it, or if writes need replicas. */
  private get mayRestart(): boolean {
    return this.context.hasIntactFiles() || (this.context.folder.state.group?.size.acknowledgements ?? 0) > 0;
  }

  private get nowMs(): number {
    return this.context.machine.platform.clock.monotonicMs();
  }
}

function isTimeout(error: Error | null): boolean {
  return error instanceof ClientError && error.code === 'TIMEOUT';
}
