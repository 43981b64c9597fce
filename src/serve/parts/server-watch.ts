/** Reads the files in which the member's server tells why it does not answer, and kills a server that stays stuck in a command. */
import { join } from 'node:path';
import { parseStall, PULSE_FILE, STALL_FILE, type StalledCommand } from '../../failover/stalled-command.js';
import type { Logger } from '../../log/logger.js';
import { describeStall, type StallReport } from '../../monitoring/model/stall.js';
import type { Platform } from '../../platform/platform.js';
import { isSystemError, systemErrorText } from '../../platform/system-errors.js';
import type { Report, ServerView } from '../model/report.js';
import type { RunningProcess } from '../model/settings.js';
import { LONGEST_PAUSE_MS, LONGEST_STALL_MS, REPLACED_STALL_MS, STALL_MEMORY_MS } from '../times.js';

export class ServerWatch {
  /** The last stall. */
  stall: StallReport | undefined;
  private readonly path: string;
  private readonly pulsePath: string;
  private lastPulse: string | null = null;
  private process: RunningProcess | null = null;
  private wasMaster = false;
  private noticedAtMs = 0;
  private replacedAtMs = Infinity;
  private lastProblem = '';

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'disk'>,
    directory: string,
    private readonly log: Logger,
  ) {
    this.path = join(directory, STALL_FILE);
    this.pulsePath = join(directory, PULSE_FILE);
  }

  /** Called before each start of the server. The file may be from before a start of the member. */
  prepare(): void {
    for (const path of [this.path, this.pulsePath])
      this.useFile(path, () => this.platform.disk.unlinkSync(path));
    this.wasMaster = false;
  }

  onStarted(process: RunningProcess): void {
    this.process = process;
  }

  /** Whether the server has been replaying writes since the last call. After a restart it would have to replay them again. */
  takePulse(): boolean {
    const { lastPulse, pulsePath } = this;
    this.lastPulse = this.useFile(pulsePath, () => this.platform.disk.versionSync(pulsePath));
    return this.lastPulse !== null && this.lastPulse !== lastPulse;
  }

  /** Returns whether a command is the cause of the end. */
  onExit(): boolean {
    const wasKilled = this.process === null;
    const command = this.read();
    this.process = null;
    if (command !== null && !wasKilled) this.begin(command, 'crashed');
    else if (this.stall?.outcome === 'running') this.settle('ended');
    this.prepare();
    return command !== null;
  }

  /** @param mates the reports of the other members that have copies of the same data */
  look(own: ServerView | null, mates: readonly Report[]): void {
    const { stall } = this;
    const nowMs = this.platform.clock.monotonicMs();
    if (stall?.outcome !== 'running' && nowMs - this.noticedAtMs > STALL_MEMORY_MS) this.stall = undefined;
    if (this.process === null) return;
    if (own !== null) this.wasMaster = own.master === null;
    const command = this.read();
    const isKnown =
      stall?.outcome === 'running' &&
      stall.clientId === command?.clientId &&
      stall.command === command.command;
    if (!isKnown && stall?.outcome === 'running') this.settle('ended');
    if (command === null) return;
    if (!isKnown) this.begin(command, 'running');
    const isReplaced =
      this.wasMaster && mates.some(({ server }) => server?.isLeading === true && server.counts);
    this.replacedAtMs = isReplaced ? Math.min(this.replacedAtMs, nowMs) : Infinity;
    const limitMs = this.wasMaster && mates.length > 0 ? LONGEST_PAUSE_MS : LONGEST_STALL_MS;
    if (nowMs - this.replacedAtMs < REPLACED_STALL_MS && nowMs - this.noticedAtMs < limitMs) return;
    const { process } = this;
    this.process = null;
    this.settle('killed');
    process.kill('SIGKILL');
  }

  private begin(command: StalledCommand, outcome: StallReport['outcome']): void {
    const { clock } = this.platform;
    this.noticedAtMs = clock.monotonicMs();
    this.replacedAtMs = Infinity;
    this.stall = { ...command, sinceMs: Math.floor(clock.nowMs()), outcome };
    this.settle(outcome);
  }

  private settle(outcome: StallReport['outcome']): void {
    if (this.stall === undefined) return;
    this.stall = { ...this.stall, outcome };
    this.log.warning(`The server ${describeStall(this.stall)}.`);
  }

  private read(): StalledCommand | null {
    return this.useFile(this.path, () =>
      parseStall(this.platform.disk.readFileSync(this.path).latin1Slice()),
    );
  }

  /** Null without the file. The server may remove it at any moment. */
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
