/**
 * A process within this process: a complete Platform for its code, on top of the machine's platform, and methods to
 * pause, stall, kill and signal it. Everything that its code opens belongs to it and is closed when it ends.
 *
 * Its code runs in events. Events wait while the process is stopped or busy, and are dropped when it is dead. The tasks
 * of a kernel (accepting connections, receiving bytes) continue meanwhile.
 */
import type {
  Clock,
  Disk,
  Hashing,
  LogSinks,
  MemoryReadings,
  Network,
  Platform,
  Processes,
  Randomness,
  Timer,
  Timers,
} from '../platform.js';
import type { TlsChecks } from '../tls.js';
import type { FileSystem } from '../virtual/disk/file-system.js';
import { parentOf } from '../virtual/disk/paths.js';
import { isAfterExitOf, ProcessDisk, type DiskOwner } from '../virtual/disk/process-disk.js';
import type { EmbeddedLinks } from './embedded-links.js';
import { FileDisk, type FileDiskOwner } from './file-disk.js';
import { EmbeddedNetwork, type NetworkOwner } from './network.js';
import { EmbeddedProcessTable, resolveFrom, type TableOwner } from './process-table.js';
import { EmbeddedTimers, type TimersOwner } from './timers.js';

export interface EmbeddedProcessOptions {
  /** The name of the process in rules for links. */
  readonly name: string;
  readonly links: EmbeddedLinks;
  /** The file system in memory that has its files, or null if they are real files. */
  readonly fileSystem: FileSystem | null;
  readonly workingDirectory: string;
  /** Called with each line that the process writes to a standard stream or a log file, newline included. */
  readonly onOutput: (line: string, destination: 'stdout' | 'stderr' | 'file') => void;
  /** Called once, after the process has ended. */
  readonly onExit: (exit: EmbeddedExit) => void;
}

export type EmbeddedExit =
  { readonly code: number; readonly signal: null } | { readonly code: null; readonly signal: NodeJS.Signals };

type Owners = DiskOwner & FileDiskOwner & NetworkOwner & TableOwner & TimersOwner;

export class EmbeddedProcess implements Platform, Owners {
  readonly name: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Randomness;
  readonly network: Network;
  readonly disk: Disk;
  readonly processes: Processes;
  readonly memory: MemoryReadings;
  readonly logs: LogSinks;
  readonly hash: Hashing;
  readonly tls: TlsChecks;

  private alive = true;
  private paused = false;
  private stalledUntilMs = 0;
  private stallTimer: Timer | null = null;
  /** Events that became due while the process was stopped or busy, in order. */
  private deferred: (() => void)[] = [];
  private readonly embeddedTimers: EmbeddedTimers;
  private readonly embeddedNetwork: EmbeddedNetwork;
  private readonly fileDisk: FileDisk | null;
  private readonly table: EmbeddedProcessTable;

  constructor(
    private readonly machine: Platform,
    private readonly options: EmbeddedProcessOptions,
  ) {
    this.name = options.name;
    this.clock = machine.clock;
    this.random = machine.random;
    this.memory = machine.memory;
    this.hash = machine.hash;
    this.tls = machine.tls;
    this.timers = this.embeddedTimers = new EmbeddedTimers(this, machine.timers);
    this.network = this.embeddedNetwork = new EmbeddedNetwork(this, machine.network, options.links);
    this.processes = this.table = new EmbeddedProcessTable(this, machine.processes, options.workingDirectory);
    this.fileDisk = options.fileSystem === null ? new FileDisk(this, machine.disk) : null;
    this.disk = this.fileDisk ?? new ProcessDisk(this, options.fileSystem!);
    this.logs = this.createLogs();
  }

  get isAlive(): boolean {
    return this.alive;
  }

  get isSuspended(): boolean {
    return this.paused || this.stallTimer !== null || this.deferred.length > 0;
  }

  /** SIGSTOP: the code of the process stops, its kernel continues. */
  pause(): void {
    if (!this.alive || this.paused) return;
    this.paused = true;
    this.embeddedNetwork.ownerChanged();
  }

  /** SIGCONT: events that became due meanwhile run now, in order. */
  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    this.runDeferred();
  }

  /** Keeps the code of the process busy for that time, as a blocking call does. The surrounding process continues. */
  stall(ms: number): void {
    if (!this.alive || ms <= 0) return;
    const nowMs = this.clock.monotonicMs();
    this.stalledUntilMs = Math.max(nowMs, this.stalledUntilMs) + ms;
    this.stallTimer?.cancel();
    this.stallTimer = this.machine.timers.after(this.stalledUntilMs - nowMs, () => {
      this.stallTimer = null;
      this.runDeferred();
    });
    this.embeddedNetwork.ownerChanged();
  }

  /**
   * SIGKILL: connections are reset and timers removed. A disk in memory loses the bytes that were not synced, as in a
   * power failure. Bytes written to a real disk stay.
   */
  kill(): void {
    this.end({ code: null, signal: 'SIGKILL' }, 'reset');
    this.options.fileSystem?.crash({ within: this.options.workingDirectory });
  }

  /** The process ends itself: its connections are closed. */
  exit(code: number): void {
    this.end({ code, signal: null }, 'end');
  }

  /** Sends a signal. A signal without a listener has the system's usual effect. */
  signal(signal: NodeJS.Signals): void {
    if (!this.alive) return;
    if (signal === 'SIGKILL') this.kill();
    else if (signal === 'SIGSTOP') this.pause();
    else if (signal === 'SIGCONT') this.resume();
    else if (!this.table.deliver(signal)) this.end({ code: null, signal }, 'end');
  }

  // The following methods are for the components of this process.

  /** Runs code of the process: now, or when the process continues. */
  run(code: () => void): void {
    if (!this.alive) return;
    if (this.isSuspended) this.deferred.push(code);
    else this.runNow(code);
  }

  post(code: () => void): void {
    this.machine.timers.endOfTurn(() => this.run(code));
  }

  afterDelay(_delayMs: number, effect: () => void): void {
    // Operations on a disk in memory have no delay.
    this.machine.timers.endOfTurn(effect);
  }

  isInMemory(path: string): boolean {
    const { fileSystem } = this.options;
    return fileSystem !== null && fileSystem.status(this.disk.absolutePath(parentOf(path))) !== null;
  }

  resolvePath(path: string): string {
    return resolveFrom(this.processes.workingDirectory, path);
  }

  private runNow(code: () => void): void {
    try {
      code();
    } catch (error) {
      if (!isAfterExitOf(this, error)) throw error;
    }
  }

  /** Runs the waiting events in order. The process may be stopped again by one of them. */
  private runDeferred(): void {
    this.machine.timers.endOfTurn(() => {
      while (this.alive && !this.paused && this.stallTimer === null) {
        const [code] = this.deferred;
        if (code === undefined) break;
        this.runNow(code);
        this.deferred.shift();
      }
      if (this.alive && !this.isSuspended) this.embeddedNetwork.ownerChanged();
    });
  }

  private end(exit: EmbeddedExit, how: 'reset' | 'end'): void {
    if (!this.alive) return;
    this.alive = false;
    this.paused = false;
    this.stallTimer?.cancel();
    this.stallTimer = null;
    this.deferred = [];
    this.embeddedTimers.cancelAll();
    this.embeddedNetwork.abandon(how);
    this.fileDisk?.closeAll();
    this.table.endChildren();
    this.machine.timers.endOfTurn(() => this.options.onExit(exit));
  }

  private createLogs(): LogSinks {
    const { onOutput, fileSystem } = this.options;
    return {
      standardOutput: () => ({ write: (line) => onOutput(line, 'stdout') }),
      standardError: () => ({ write: (line) => onOutput(line, 'stderr') }),
      file: (path) => {
        const where = this.disk.absolutePath(path);
        const real = fileSystem === null ? this.machine.logs.file(where) : null;
        return {
          write: (line) => {
            if (real === null) fileSystem?.appendLogLine(where, line);
            else real.write(line);
            onOutput(line, 'file');
          },
        };
      },
    };
  }
}
