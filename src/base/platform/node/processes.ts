/** This process, and the processes that it starts. */
import {
  spawn,
  type ChildProcess as NodeChild,
  type SpawnOptions,
  type StdioOptions,
} from 'node:child_process';
import type { Socket } from 'node:net';
import { availableParallelism, loadavg, machine, release, type } from 'node:os';
import type { Writable } from 'node:stream';
import type {
  ChildExit,
  ChildOptions,
  ChildProcess,
  Processes,
  Watchdog,
  WatchdogOptions,
  Workload,
} from '../platform.js';
import { optimizeEarly } from './jit-tuning.js';
import { blockingSleep } from './blocking-sleep.js';
import { cgroupCpuQuotaCores } from './cgroup.js';
import { soon } from './event-loop.js';
import { startedProgram, type StartedProgram } from './node-script-launcher.js';
import { isRunning, watchScriptRunner } from './package-manager-watch.js';
import { ThreadWatchdog } from './watchdog.js';

type ExitCallback = (error: Error | null, exit: ChildExit) => void;

const NOT_STARTED: ChildExit = { code: null, signal: null };
/** The descriptor to which a child writes its process id (see `ChildOptions.announcedTo`). */
const ANNOUNCEMENTS = 3;

export class NodeProcesses implements Processes {
  readonly pid = process.pid;
  readonly environment = process.env;
  readonly executablePath = process.execPath;
  readonly operatingSystem = `${type()} ${release()} ${machine()}`;

  get workingDirectory(): string {
    return process.cwd();
  }

  changeDirectory(path: string): void {
    process.chdir(path);
  }

  spawn(
    path: string,
    args: readonly string[],
    options: ChildOptions,
    onExit: ExitCallback,
  ): ChildProcess | null {
    let child: NodeChild;
    try {
      const program = announcing(startedProgram(path, args), options.announcedTo);
      child = spawn(program.path, program.args, spawnOptions(options));
    } catch (error) {
      // Some failures (too long arguments, a NUL in the path) are thrown instead of emitted.
      soon(onExit, error as Error, NOT_STARTED);
      return null;
    }
    listenForExit(child, options, onExit);
    return child.pid === undefined ? null : new StartedProcess(child, child.pid, options);
  }

  isRunning(pid: number): boolean {
    return isRunning(pid);
  }

  exit(code: number): void {
    process.exit(code);
  }

  onSignal(signal: NodeJS.Signals, callback: () => void): () => void {
    const listener = (): void => callback();
    process.on(signal, listener);
    return () => process.off(signal, listener);
  }

  onScriptAbandoned(callback: () => void): () => void {
    return watchScriptRunner(callback);
  }

  blockingSleep(ms: number): void {
    blockingSleep(ms);
  }

  optimizeEarly(workload: Workload): void {
    optimizeEarly(workload);
  }

  startWatchdog(options: WatchdogOptions): Watchdog {
    return new ThreadWatchdog(options);
  }

  machineLoad(): { readonly cores: number; readonly loadAverage: number } {
    return { cores: availableParallelism(), loadAverage: loadavg()[0] };
  }

  cpuQuotaCores(): number {
    return cgroupCpuQuotaCores();
  }

  cpuSeconds(): { user: number; system: number } {
    const usage = process.cpuUsage();
    return { user: usage.user / 1e6, system: usage.system / 1e6 };
  }
}

class StartedProcess implements ChildProcess {
  constructor(
    private readonly child: NodeChild,
    readonly pid: number,
    private readonly options: ChildOptions,
  ) {}

  /** Standard input, or null if it is not open. */
  get input(): Writable | null {
    return this.child.stdin;
  }

  kill(signal: NodeJS.Signals): void {
    const { child, options } = this;
    const hasGroup =
      options.signalsGroup === true && options.detached === true && process.platform !== 'win32';
    // After the child has exited, its id may belong to another process.
    if (hasGroup && child.exitCode === null && child.signalCode === null) process.kill(-this.pid, signal);
    else child.kill(signal);
  }

  write(text: string): void {
    this.child.stdin?.write(text);
  }

  endInput(): void {
    this.child.stdin?.end();
  }

  unref(): void {
    this.child.unref();
    const input = this.child.stdin as Socket | null;
    input?.unref();
  }
}

/** Starts a shell that writes its process id to the other child and then replaces itself with the program. */
function announcing(program: StartedProgram, announcedTo: ChildProcess | undefined): StartedProgram {
  if (inputOf(announcedTo) === null) return program;
  const script = `echo "started $$" >&${ANNOUNCEMENTS} && exec "$@" ${ANNOUNCEMENTS}>&-`;
  return { path: '/bin/sh', args: ['-c', script, 'sh', program.path, ...program.args] };
}

function inputOf(child: ChildProcess | undefined): Writable | null {
  return child instanceof StartedProcess && process.platform !== 'win32' ? child.input : null;
}

function spawnOptions(options: ChildOptions): SpawnOptions {
  const output = options.onOutput === undefined ? 'ignore' : 'pipe';
  const streams: StdioOptions =
    options.inheritStreams === true
      ? ['inherit', 'inherit', 'inherit']
      : [options.openInput === true ? 'pipe' : 'ignore', output, output];
  const announcements = inputOf(options.announcedTo);
  return {
    cwd: options.workingDirectory,
    env: options.environment === undefined ? process.env : { ...process.env, ...options.environment },
    detached: options.detached ?? false,
    stdio: announcements === null ? streams : [...streams, announcements],
    shell: false,
  };
}

function listenForExit(child: NodeChild, options: ChildOptions, onExit: ExitCallback): void {
  const { onOutput } = options;
  if (onOutput !== undefined) {
    child.stdout?.setEncoding('utf8').on('data', (text: string) => onOutput('stdout', text));
    child.stderr?.setEncoding('utf8').on('data', (text: string) => onOutput('stderr', text));
  }
  // A write error is ignored, because a child that no longer reads its input reports that with its exit.
  child.stdin?.on('error', () => undefined);
  let started = false;
  child.once('spawn', () => (started = true));
  child.on('error', (error) => {
    // An error after the start is a signal that could not be sent. The exit follows later.
    if (!started) onExit(error, NOT_STARTED);
  });
  // With `onOutput` the exit is reported after the last output. Without it the exit is reported immediately, because a grandchild may keep
  // the pipes open.
  child.once(
    onOutput === undefined ? 'exit' : 'close',
    (code: number | null, signal: NodeJS.Signals | null) => {
      if (started) onExit(null, { code, signal });
    },
  );
}
