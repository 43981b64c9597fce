/**
 * Reads the files in which the member's server explains why it does not respond, and kills a server that stays stuck in a command. A
 * watchdog thread in the server writes the name of that command.
 *
 * A stuck master is killed soon after it has been replaced, or after `--busy-timeout`. Without a busy timeout it is also killed if it
 * cannot be replaced, because all clients are waiting. Any other stuck server gets more time. A server that is replaying writes is not
 * killed, because a restart would replay them again. timeouts.ts has the durations.
 */
import { join } from 'node:path';
import {
  parseWorkHeartbeat,
  parseStall,
  HEARTBEAT_FILE,
  STALL_FILE,
  type StalledCommand,
  type WorkHeartbeat,
} from '../../failover/detection/stalled-command-file.js';
import type { Logger } from '../../base/log/logger.js';
import type { OverloadReport } from '../model/overload-report.js';
import { describeStall, type StallReport } from '../model/stalled-command-report.js';
import type { Platform } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import type { ServerReport, ServerView } from '../model/status-report.js';
import type { Deadlines } from '../model/reconcile-scheduler.js';
import type { MemberSettings, RunningProcess } from '../model/settings.js';
import {
  HEARTBEAT_MS,
  KILL_GRACE_MS,
  STUCK_MASTER_TIMEOUT_MS,
  MAX_STALL_MS,
  REPLACED_STALL_MS,
  STALL_RETENTION_MS,
} from '../timeouts.js';
import { QuarantinedCommands } from './quarantined-commands.js';

/**
 * A replica gets this many times the busy timeout to replay a write, because a write that the master finished just in time may take longer
 * there, and an election would have to wait for it anyway.
 */
const REPLAY_FACTOR = 2;

export class StallMonitor {
  private stall: StallReport | undefined;
  private readonly path: string;
  private readonly heartbeatPath: string;
  private readonly quarantine: QuarantinedCommands;
  /** The last heartbeat of the server's watchdog; null unless the server is in the middle of slow work. */
  private workHeartbeat: WorkHeartbeat | null = null;
  private heartbeatAtMs = -Infinity;
  private busyAtMs = -Infinity;
  private heartbeatCount = 0;
  /** When the current slow work started, on the wall clock. */
  private workSinceMs = 0;
  private stalledWork: number | undefined;
  private overdueAtMs = Infinity;
  private process: RunningProcess | null = null;
  private wasMaster = false;
  /** The term in the server's last view. It is kept because a stalled server may report no view. */
  private term = 0;
  private noticedAtMs = 0;
  private replacedAtMs = Infinity;
  private lastProblem = '';

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'disk'>,
    private readonly settings: MemberSettings,
    private readonly log: Logger,
    deadlines: Deadlines,
  ) {
    this.path = join(settings.directory, STALL_FILE);
    this.heartbeatPath = join(settings.directory, HEARTBEAT_FILE);
    this.quarantine = new QuarantinedCommands(deadlines, settings);
  }

  /** The server runs a slow command or replays slow writes, and is not frozen. */
  get isWorking(): boolean {
    return (
      this.workHeartbeat !== null && this.platform.clock.monotonicMs() - this.heartbeatAtMs < HEARTBEAT_MS
    );
  }

  /** The server is working within the busy timeout, or is about to be interrupted. */
  private get isBusy(): boolean {
    const { busyTimeoutMs } = this.settings;
    if (busyTimeoutMs === undefined || !this.isWorking) return false;
    const isReplay = !this.wasMaster && this.runningStall === undefined;
    return this.elapsedMs < (isReplay ? REPLAY_FACTOR : 1) * busyTimeoutMs + KILL_GRACE_MS;
  }

  /** Whether the server is busy, or was busy so recently that it may not have responded yet. */
  get wasBusy(): boolean {
    return this.platform.clock.monotonicMs() - this.busyAtMs < HEARTBEAT_MS;
  }

  get isSlowOrStalled(): boolean {
    return this.workHeartbeat !== null || this.runningStall !== undefined;
  }

  /** A client's command has exceeded the busy timeout. */
  get isOverdue(): boolean {
    return this.runningStall !== undefined && this.overdueAtMs !== Infinity;
  }

  get overload(): OverloadReport | undefined {
    const { runningStall, workSinceMs: sinceMs } = this;
    if (!this.isBusy) return undefined;
    if (runningStall !== undefined)
      return { cause: 'command', command: runningStall.command, client: runningStall.client, sinceMs };
    const isReplaying = !this.wasMaster && this.elapsedMs >= HEARTBEAT_MS;
    return isReplaying ? { cause: 'replay', command: '', client: '', sinceMs } : undefined;
  }

  get report(): Pick<ServerReport, 'stall' | 'busyHeartbeat' | 'quarantine'> {
    const { stall, runningStall, wasMaster, settings } = this;
    const isSuspect = settings.busyTimeoutMs === undefined && wasMaster && this.isWorking;
    const calls = this.quarantine.calls(isSuspect ? runningStall : undefined);
    // A witness lets the master continue without its replica, which is better than waiting for a slow read there.
    const isDispensable = !wasMaster && runningStall !== undefined && settings.list.witnesses.length > 0;
    return {
      stall,
      busyHeartbeat: this.isBusy && !isDispensable ? this.heartbeatCount : undefined,
      quarantine: calls.length > 0 ? calls : undefined,
    };
  }

  /** Removes the watchdog's files before each start of the server, because they may be left from an earlier run of the member. */
  prepare(): void {
    for (const path of [this.path, this.heartbeatPath])
      this.useFile(path, () => this.platform.disk.unlinkSync(path));
    this.wasMaster = false;
    this.workHeartbeat = null;
  }

  onStarted(process: RunningProcess): void {
    this.process = process;
  }

  /** Returns whether the server has continued slow work since the last call. */
  readWorkHeartbeat(): boolean {
    const { workHeartbeat: former, heartbeatPath, platform } = this;
    const workHeartbeat = this.useFile(heartbeatPath, () =>
      parseWorkHeartbeat(platform.disk.readFileSync(heartbeatPath).latin1Slice()),
    );
    this.workHeartbeat = workHeartbeat;
    if (
      workHeartbeat === null ||
      (workHeartbeat.work === former?.work && workHeartbeat.elapsedMs === former.elapsedMs)
    )
      return false;
    this.heartbeatAtMs = platform.clock.monotonicMs();
    this.heartbeatCount++;
    if (this.isBusy) this.busyAtMs = this.heartbeatAtMs;
    if (workHeartbeat.work !== former?.work)
      this.workSinceMs = Math.floor(platform.clock.nowMs()) - workHeartbeat.elapsedMs;
    return true;
  }

  /** Returns whether a client's command caused the exit. */
  onExit(): boolean {
    const wasKilled = this.process === null;
    const command = this.read();
    this.process = null;
    if (command !== null && !wasKilled) this.recordStall(command, 'crashed');
    else if (this.stall?.outcome === 'running') this.setOutcome('ended');
    this.prepare();
    return command !== null;
  }

  /** @param local undefined before the member has a group */
  reconcile(serverView: ServerView | null, local: LocalGroupView | undefined): void {
    const { stall } = this;
    const nowMs = this.platform.clock.monotonicMs();
    if (stall?.outcome !== 'running' && nowMs - this.noticedAtMs > STALL_RETENTION_MS) this.stall = undefined;
    if (this.process === null) return;
    if (serverView !== null) [this.wasMaster, this.term] = [serverView.master === null, serverView.term];
    this.readWorkHeartbeat();
    const command = this.read();
    const isKnown =
      (this.workHeartbeat === null || this.workHeartbeat.work === this.stalledWork) &&
      stall?.outcome === 'running' &&
      stall.clientId === command?.clientId &&
      stall.command === command.command;
    if (!isKnown && stall?.outcome === 'running') this.setOutcome('ended');
    if (command === null) return;
    if (!isKnown) this.recordStall(command, 'running');
    const isReplaced =
      this.wasMaster && local?.shard.hasReplaced({ name: this.settings.self, term: this.term }) === true;
    this.replacedAtMs = isReplaced ? Math.min(this.replacedAtMs, nowMs) : Infinity;
    const { busyTimeoutMs } = this.settings;
    if (this.elapsedMs >= (busyTimeoutMs ?? Infinity)) this.overdueAtMs = Math.min(this.overdueAtMs, nowMs);
    const blocksGroup = this.wasMaster && (local?.others.length ?? 0) > 0;
    const mustKill = nowMs >= this.killAtMs(blocksGroup);
    // A command is quarantined if it costs the group a server. With a busy timeout, a master that is replaced before that timeout has had
    // some other fault.
    const causesServerLoss =
      busyTimeoutMs === undefined ? isReplaced || mustKill : this.isOverdue && (blocksGroup || mustKill);
    if (causesServerLoss && this.isWorking) this.quarantine.add(command);
    if (!mustKill) return;
    const { process } = this;
    this.process = null;
    this.setOutcome('killed');
    process.kill('SIGKILL');
  }

  private get runningStall(): StallReport | undefined {
    return this.stall?.outcome === 'running' ? this.stall : undefined;
  }

  private get elapsedMs(): number {
    return this.workHeartbeat?.elapsedMs ?? 0;
  }

  private killAtMs(blocksGroup: boolean): number {
    const stuckAtMs = this.noticedAtMs + (blocksGroup ? STUCK_MASTER_TIMEOUT_MS : MAX_STALL_MS);
    const replacedAtMs = this.replacedAtMs + REPLACED_STALL_MS;
    if (this.settings.busyTimeoutMs === undefined || this.workHeartbeat === null)
      return Math.min(replacedAtMs, stuckAtMs);
    // A master with a suspended script still responds to its peers, so the failover starts only when it is killed.
    const overdueAtMs = Math.min(
      this.overdueAtMs + KILL_GRACE_MS,
      this.heartbeatAtMs + STUCK_MASTER_TIMEOUT_MS,
    );
    return Math.min(replacedAtMs, blocksGroup ? overdueAtMs : Math.max(overdueAtMs, stuckAtMs));
  }

  private recordStall(command: StalledCommand, outcome: StallReport['outcome']): void {
    const { clock } = this.platform;
    this.noticedAtMs = clock.monotonicMs();
    this.replacedAtMs = this.overdueAtMs = Infinity;
    this.stalledWork = this.workHeartbeat?.work;
    this.stall = { ...command, sinceMs: Math.floor(clock.nowMs()), outcome };
    this.setOutcome(outcome);
  }

  private setOutcome(outcome: StallReport['outcome']): void {
    if (this.stall === undefined) return;
    this.stall = { ...this.stall, outcome };
    this.log.warning(`The server ${describeStall(this.stall)}.`);
  }

  private read(): StalledCommand | null {
    return this.useFile(this.path, () =>
      parseStall(this.platform.disk.readFileSync(this.path).latin1Slice()),
    );
  }

  /** Returns null if the file does not exist. The server may remove it at any moment. */
  private useFile<Result>(path: string, use: () => Result): Result | null {
    try {
      return this.platform.disk.versionSync(path) === null ? null : use();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      const problem = `Cannot use ${path}: ${systemErrorText(error)}`;
      const isGone = 'code' in error && error.code === 'ENOENT';
      if (!isGone && problem !== this.lastProblem) this.log.warning(problem);
      this.lastProblem = problem;
      return null;
    }
  }
}
