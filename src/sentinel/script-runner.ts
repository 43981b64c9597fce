/**
 * Runs operators' scripts in order from a queue, a few at a time, with a time limit and retries. Scripts are started
 * without a shell, and nothing waits for their result.
 */
import { minOf } from '../base/platform/arrays.js';
import type { ChildExit, Clock, Processes, Timer, Timers } from '../base/platform/platform.js';
import { textFromBytes } from '../base/resp/ascii.js';
import type { SentinelOccurrence } from './events.js';
import type { Periods } from './timing-parameters.js';

const MAX_QUEUED = 256;
const MAX_RUNNING = 16;
const MAX_TRIES = 10;
/** A script that exits with this code or by a signal is run again later. */
const RETRY_EXIT_CODE = 1;
/** The reported exit code of a script that could not be started. */
const NOT_STARTED_EXIT_CODE = 2;

/** The numbers of signals for events. */
const SIGNAL_NUMBERS: Readonly<Partial<Record<NodeJS.Signals, number>>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGILL: 4,
  SIGTRAP: 5,
  SIGABRT: 6,
  SIGBUS: 7,
  SIGFPE: 8,
  SIGKILL: 9,
  SIGUSR1: 10,
  SIGSEGV: 11,
  SIGUSR2: 12,
  SIGPIPE: 13,
  SIGALRM: 14,
  SIGTERM: 15,
};

export interface ScriptJob {
  /** The path and its arguments, as bytes. */
  readonly argv: readonly string[];
  tries: number;
  /** The earliest start, on the monotonic clock. */
  dueMs: number;
  /** The script's process; null while the job waits. */
  running: { readonly pid: number; readonly sinceMs: number; readonly limit: Timer } | null;
}

export interface ScriptDependencies {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly processes: Processes;
  readonly periods: Periods;
  readonly publish: (occurrence: SentinelOccurrence) => void;
}

export class ScriptRunner {
  readonly #jobs: ScriptJob[] = [];
  readonly #dependencies: ScriptDependencies;
  #timer: Timer | null = null;
  #closed = false;

  constructor(dependencies: ScriptDependencies) {
    this.#dependencies = dependencies;
  }

  get jobs(): readonly ScriptJob[] {
    return this.#jobs;
  }

  get runningCount(): number {
    return this.#jobs.filter(({ running }) => running !== null).length;
  }

  /** A full queue drops its oldest waiting script. */
  schedule(path: string, args: readonly string[]): void {
    if (this.#closed) return;
    this.#jobs.push({ argv: [path, ...args], tries: 0, dueMs: 0, running: null });
    if (this.#jobs.length > MAX_QUEUED) {
      const oldest = this.#jobs.findIndex(({ running }) => running === null);
      this.#jobs.splice(oldest, 1);
    }
    this.#startDue();
  }

  /** Starts no more scripts. Running ones continue. */
  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    for (const { running } of this.#jobs) running?.limit.cancel();
  }

  #startDue(): void {
    if (this.#closed) return;
    const nowMs = this.#dependencies.clock.monotonicMs();
    for (const job of [...this.#jobs]) {
      if (this.runningCount >= MAX_RUNNING) return;
      if (job.running === null && job.dueMs <= nowMs) this.#start(job, nowMs);
    }
    this.#wakeForNext(nowMs);
  }

  #wakeForNext(nowMs: number): void {
    this.#timer?.cancel();
    const waiting = this.#jobs.filter(({ running }) => running === null);
    if (waiting.length === 0) return;
    const nextMs = minOf(waiting.map(({ dueMs }) => dueMs));
    this.#timer = this.#dependencies.timers.after(Math.max(0, nextMs - nowMs), () => this.#startDue());
  }

  #start(job: ScriptJob, nowMs: number): void {
    const { processes, timers, periods, publish } = this.#dependencies;
    const [path, ...args] = job.argv.map(textFromBytes);
    job.tries++;
    // The system searches PATH for a name without a directory; Redis Sentinel runs the file in the working directory.
    const program = /[/\\]/.test(path) ? path : `./${path}`;
    const child = processes.spawn(program, args, {}, (error, exit) => this.#ended(job, error, exit));
    if (child === null) return;
    const limit = timers.after(periods.scriptMaxRuntimeMs, () => {
      publish({ kind: 'script-timed-out', path: job.argv[0], pid: child.pid });
      child.kill('SIGKILL');
    });
    job.running = { pid: child.pid, sinceMs: nowMs, limit };
    publish({ kind: 'script-started', pid: child.pid });
  }

  #ended(job: ScriptJob, error: Error | null, exit: ChildExit): void {
    const { publish, periods, clock } = this.#dependencies;
    const { running } = job;
    running?.limit.cancel();
    job.running = null;
    const signal = exit.signal === null ? 0 : (SIGNAL_NUMBERS[exit.signal] ?? 0);
    const exitCode = error === null ? (exit.code ?? 0) : NOT_STARTED_EXIT_CODE;
    if (running !== null) publish({ kind: 'script-ended', pid: running.pid, exitCode, signal });
    const isRetryable = error === null && (signal !== 0 || exitCode === RETRY_EXIT_CODE);
    if (isRetryable && job.tries < MAX_TRIES) {
      job.dueMs = clock.monotonicMs() + periods.scriptRetryDelayMs * 2 ** (job.tries - 1);
    } else {
      this.#jobs.splice(this.#jobs.indexOf(job), 1);
      if (signal !== 0 || exitCode !== 0) {
        publish({ kind: 'script-failed', path: job.argv[0], signal, exitCode });
      }
    }
    this.#startDue();
  }
}
