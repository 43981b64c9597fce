/**
 * A process of the virtual world: a complete Platform for its code, and methods to pause, stall, kill and signal it.
 *
 * Its code runs in events. Events wait while the process is paused or busy, and are dropped when it is dead. The tasks
 * of a kernel (accepting connections, receiving bytes) continue while it is paused.
 */
import type { Knobs } from '../tuning-constants.js';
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
  Timers,
} from '../platform.js';
import { NodeHashing } from '../node/hashing.js';
import { NodeTlsChecks } from '../node/tls/checks.js';
import type { TlsChecks } from '../tls.js';
import { MIB } from '../units.js';
import { isAfterExitOf, ProcessDisk, type DiskOwner } from './disk/process-disk.js';
import { Phase } from './event-queue.js';
import type { VirtualHost } from './host.js';
import type { ConnectionEnd } from './network/connection-end.js';
import type { VirtualListener } from './network/listener.js';
import { ProcessNetwork } from './network/process-network.js';
import { ProcessClock } from './process-clock.js';
import { ProcessLogs } from './process-logs.js';
import { ProcessTable } from './process-table.js';
import { ProcessTimers } from './process-timers.js';
import type { ProcessEvent, VirtualWorld } from './world.js';

export interface ProcessOptions {
  /** The name of its host. By default the name of the process. */
  readonly host?: string;
  /** The working directory, which is created if needed. By default `/` and the name of the process. */
  readonly directory?: string;
  /** The difference of its wall clock to the world's time. */
  readonly wallClockOffsetMs?: number;
  /** The rate of its clocks: 1.001 gains a millisecond per second. Its timers follow its clocks. */
  readonly clockRate?: number;
  /** The time zone for log lines. */
  readonly utcOffsetMs?: number;
  readonly environment?: Readonly<Record<string, string>>;
  readonly memory?: Partial<MemoryFigures>;
}

export interface MemoryFigures {
  residentBytes: number;
  heapUsedBytes: number;
  heapLimitBytes: number;
  machineBytes: number;
  containerBytes: number;
}

export type ProcessState =
  | { readonly kind: 'running' }
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'killed'; readonly signal: NodeJS.Signals }
  | { readonly kind: 'lost power' };

const DEFAULT_MEMORY: MemoryFigures = {
  residentBytes: 64 * MIB,
  heapUsedBytes: 16 * MIB,
  heapLimitBytes: 4096 * MIB,
  machineBytes: 8192 * MIB,
  containerBytes: Infinity,
};
/** 0, 1 and 2 are the standard streams. */
const FIRST_DESCRIPTOR = 3;

export class VirtualProcess implements Platform, DiskOwner {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Randomness;
  readonly network: Network;
  readonly disk: Disk;
  readonly processes: Processes;
  readonly memory: MemoryReadings;
  readonly logs: LogSinks;
  readonly knobs: Knobs;
  /** The real implementation, because it depends only on its input. */
  readonly hash: Hashing = new NodeHashing();
  /** Also the real implementation, because it depends only on its input. Virtual connections do not use TLS. */
  readonly tls: TlsChecks = new NodeTlsChecks();

  /** Lines written to standard output and standard error, without newlines. */
  readonly output: string[] = [];
  /** The difference of its wall clock to the world's time. Changing it makes the clock jump. */
  wallClockOffsetMs: number;
  readonly clockRate: number;
  /** The total time passed to {@link compute}. */
  cpuMs = 0;
  readonly memoryFigures: MemoryFigures;

  /** Open connections and listeners. The kernel closes them when the process ends. */
  readonly connections = new Set<ConnectionEnd>();
  readonly listeners = new Set<VirtualListener>();

  private currentState: ProcessState = { kind: 'running' };
  private paused = false;
  /** Events that became due while the process was paused, in order. */
  private deferred: ProcessEvent[] = [];
  private busyUntilMs = 0;
  private nextDescriptor = FIRST_DESCRIPTOR;
  private readonly table: ProcessTable;

  constructor(
    readonly world: VirtualWorld,
    readonly host: VirtualHost,
    readonly name: string,
    readonly pid: number,
    /** Unique for each process, also after a restart. */
    readonly incarnation: number,
    options: ProcessOptions,
  ) {
    const directory = options.directory ?? `/${name}`;
    host.disk.makeDirectory(directory);
    this.wallClockOffsetMs = options.wallClockOffsetMs ?? 0;
    this.knobs = world.knobs;
    this.clockRate = options.clockRate ?? 1;
    this.memoryFigures = { ...DEFAULT_MEMORY, ...options.memory };
    this.table = new ProcessTable(this, directory, options.environment ?? {});
    this.clock = new ProcessClock(this, options.utcOffsetMs ?? 0);
    this.timers = new ProcessTimers(this);
    this.random = world.randomFor(`process ${name} ${incarnation}`);
    this.network = new ProcessNetwork(this);
    this.processes = this.table;
    this.disk = new ProcessDisk(this, host.disk);
    this.memory = {
      residentBytes: () => this.memoryFigures.residentBytes,
      heapUsedBytes: () => this.memoryFigures.heapUsedBytes,
      heapLimitBytes: () => this.memoryFigures.heapLimitBytes,
      machineBytes: () => this.memoryFigures.machineBytes,
      requestCollection: () => undefined,
      limitBytes: () => Math.min(this.memoryFigures.machineBytes, this.memoryFigures.containerBytes),
      collectGarbage: () => undefined,
    };
    this.logs = new ProcessLogs(this);
  }

  get state(): ProcessState {
    return this.currentState;
  }

  get isAlive(): boolean {
    return this.currentState.kind === 'running';
  }

  get isPaused(): boolean {
    return this.paused;
  }

  /** The world's time as the process's code sees it. It is ahead of the world while the process is busy. */
  get nowMs(): number {
    return Math.max(this.world.nowMs, this.busyUntilMs);
  }

  /** SIGSTOP: the code of the process stops, its kernel continues. */
  pause(): void {
    this.paused = true;
  }

  /** SIGCONT: events that became due meanwhile run now, in order. */
  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    for (const event of this.deferred.splice(0)) this.world.reschedule(event, this.world.nowMs);
  }

  /** Keeps the process busy for that time, as a long computation or a blocking call does. */
  stall(ms: number): void {
    this.busyUntilMs = this.nowMs + Math.max(0, ms);
  }

  /** As {@link stall}, and the time counts as CPU time. */
  compute(ms: number): void {
    this.cpuMs += ms;
    this.stall(ms);
  }

  /**
   * SIGKILL: connections are reset and timers removed. Bytes that were written and not synced stay on the disk, because
   * the kernel has them. `host.disk.crash()` drops those too, and `host.powerLoss()` does both.
   */
  kill(): void {
    this.end({ kind: 'killed', signal: 'SIGKILL' });
    for (const connection of this.connections) connection.abandon('reset');
    this.closeAll();
  }

  /** The process ends itself: its connections are closed. */
  exit(code: number): void {
    if (this.isAlive) this.world.onExit?.(this, code);
    this.end({ kind: 'exited', code });
    for (const connection of this.connections) connection.abandon('close');
    this.closeAll();
  }

  /** Called by the host at a power failure: the process ends without any message to its peers. */
  vanish(): void {
    this.end({ kind: 'lost power' });
    for (const connection of this.connections) connection.abandon('vanish');
    this.closeAll();
  }

  /** Sends a signal. A signal without a listener has the system's usual effect. */
  signal(signal: NodeJS.Signals): void {
    if (!this.isAlive) return;
    if (signal === 'SIGKILL') this.kill();
    else if (signal === 'SIGSTOP') this.pause();
    else if (signal === 'SIGCONT') this.resume();
    else this.post(() => this.receive(signal));
  }

  /** For the components of the virtual world: runs code of this process as soon as possible. */
  post(run: () => void, delayMs = 0, phase = Phase.Event): ProcessEvent {
    return this.world.scheduleAt(this.nowMs + delayMs, this, run, phase);
  }

  /**
   * For the network: as {@link post}, for the last action of an event. If the code would be the next event anyway, it runs immediately,
   * which gives the same result with one event less.
   */
  postLast(run: () => void): void {
    const isFree = this.isAlive && !this.paused && this.world.nowMs >= this.busyUntilMs;
    if (isFree && !this.world.hasMoreNow) run();
    else this.post(run);
  }

  /** For the disk: runs an effect of the machine, independent of whether the process's code can run. */
  afterDelay(delayMs: number, effect: () => void): void {
    this.world.scheduleAt(this.nowMs + delayMs, null, effect);
  }

  /** For the world: handles an event of this process that is due. */
  handle(event: ProcessEvent): void {
    if (!this.isAlive) return;
    if (this.paused) this.deferred.push(event);
    else if (this.world.nowMs < this.busyUntilMs) this.world.reschedule(event, this.busyUntilMs);
    else {
      try {
        event.run?.();
      } catch (error) {
        if (!isAfterExitOf(this, error)) throw error;
      }
    }
  }

  allocateDescriptor(): number {
    return this.nextDescriptor++;
  }

  private receive(signal: NodeJS.Signals): void {
    if (this.table.notifyListeners(signal)) return;
    this.end({ kind: 'killed', signal });
    for (const connection of this.connections) connection.abandon('close');
    this.closeAll();
  }

  private end(state: ProcessState): void {
    if (!this.isAlive) return;
    this.currentState = state;
    this.paused = false;
    this.deferred = [];
    this.host.processes.delete(this);
  }

  private closeAll(): void {
    for (const listener of [...this.listeners]) listener.close();
    this.connections.clear();
  }
}
