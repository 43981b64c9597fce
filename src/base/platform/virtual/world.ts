/**
 * A world with its own time: hosts, processes on them, a network between them, and one queue of all scheduled events.
 * Nothing in it waits for real time or depends on the machine. The same seed and the same calls give the same run,
 * event for event.
 *
 * The code under test gets the platform of a process, which behaves like a real one. Tests and the simulator control
 * the world from outside with {@link VirtualWorld.advance}, {@link VirtualWorld.runUntil}, and the faults of processes,
 * hosts, `network` and disks.
 */
import { DEFAULT_KNOBS, type Knobs } from '../tuning-constants.js';
import type { FileSystem } from './disk/file-system.js';
import type { Duration } from './duration.js';
import { EventQueue, Phase, type ScheduledEvent } from './event-queue.js';
import { VirtualHost } from './host.js';
import { VirtualNetwork } from './network/network.js';
import { VirtualProcess, type ProcessOptions } from './virtual-process.js';
import { SeededRandom, hashText } from './seeded-random.js';
import type { SpawnRequest } from './spawn-request.js';

export type ProcessEvent = ScheduledEvent<VirtualProcess>;

export interface WorldOptions {
  readonly seed?: string | number;
  /** The time of the wall clocks at the beginning. */
  readonly startMs?: number;
  /** The time of the monotonic clocks at the beginning. */
  readonly monotonicStartMs?: number;
  /** The one-way latency between two hosts. */
  readonly latency?: Duration;
  /** The one-way latency within a host. */
  readonly loopbackLatency?: Duration;
  /** The bytes that a kernel accepts in each direction of a connection before the receiver has read them. */
  readonly socketBufferBytes?: number;
  /** The duration of an fsync, and of other disk operations. */
  readonly syncLatency?: Duration;
  readonly diskLatency?: Duration;
  /**
   * Whether processes with events at the same moment run in a random (but repeatable) order, instead of the order of
   * scheduling.
   */
  readonly shuffleTies?: boolean;
  /** The knobs that differ from their defaults, in all processes. */
  readonly knobs?: Partial<Knobs>;
}

/** The first moment of 2024, UTC. */
const DEFAULT_START_MS = 1_704_067_200_000;
/** More events than this at one moment mean that the code under test runs in a loop in which no time passes. */
const MAX_EVENTS_PER_INSTANT = 1_000_000;
const FIRST_PID = 1000;

export class VirtualWorld {
  readonly network: VirtualNetwork;
  readonly seed: string;
  readonly startMs: number;
  readonly options: WorldOptions;
  readonly knobs: Knobs;
  /** Called for each program that a process starts. Without it they all fail with ENOENT. */
  onSpawn: ((request: SpawnRequest) => void) | null = null;
  /** Called before each event. Tests compare repeated runs with it. */
  onEvent: ((event: ProcessEvent) => void) | null = null;
  /** Called when a process is about to end itself, while its connections are still open. */
  onExit: ((process: VirtualProcess, code: number) => void) | null = null;
  /** Called when a file gets a second writer. The error is thrown in an event of its own, where no process can catch it. */
  onSecondWriter = (text: string): void => {
    this.scheduleAt(this.nowMs, null, () => {
      throw new Error(text);
    });
  };
  /** Called with each log line, without its newline, for all destinations. */
  onLogLine: ((process: VirtualProcess, line: string) => void) | null = null;

  private readonly queue: EventQueue<VirtualProcess>;
  private readonly hosts = new Map<string, VirtualHost>();
  private readonly processes = new Map<string, VirtualProcess>();
  private readonly tieSeed: number;
  private currentMs = 0;
  private nextSequence = 0;
  private nextPid = FIRST_PID;
  private incarnations = 0;
  private hostCount = 0;
  private eventsAtThisInstant = 0;

  constructor(options: WorldOptions = {}) {
    this.options = options;
    this.knobs = { ...DEFAULT_KNOBS, ...options.knobs };
    this.seed = String(options.seed ?? 0);
    this.startMs = options.startMs ?? DEFAULT_START_MS;
    this.tieSeed = hashText(`${this.seed}/ties`);
    this.queue = new EventQueue((event) => this.tieBreak(event));
    this.network = new VirtualNetwork(this, options);
  }

  /** Milliseconds since the world began. The monotonic clocks of processes follow it. */
  get nowMs(): number {
    return this.currentMs;
  }

  /** Whether there are more events at the current moment. */
  get hasMoreNow(): boolean {
    const next = this.queue.peek();
    return next !== null && next.timeMs === this.currentMs;
  }

  get pendingEventCount(): number {
    return this.queue.length;
  }

  /** The host with that name. The first call creates it, with an address and an empty disk. */
  host(name: string): VirtualHost {
    return this.hosts.get(name) ?? this.addHost(name);
  }

  /**
   * Moves the name and the disk of a host that has no power to a new host with a new address. Nothing responds at the former address any
   * more, unless another host takes it.
   * @param address that of another host without power; absent: an unused one
   */
  changeAddress(name: string, address?: string): void {
    const { hasPower, disk } = this.host(name);
    if (hasPower) throw new Error(`host ${name} still has power`);
    this.addHost(name, disk, address);
  }

  /** Unused addresses are 10.0.x.y in the order of creation. */
  private addHost(name: string, disk?: FileSystem, address?: string): VirtualHost {
    const number = ++this.hostCount;
    const host = new VirtualHost(this, name, address ?? `10.0.${number >> 8}.${number & 255}`, disk);
    this.hosts.set(name, host);
    this.network.addHost(host);
    return host;
  }

  /**
   * Starts a process. Its host (by default of the same name) keeps its disk and address when the process dies, so that
   * a later process with the same name is a restart. A host without power is switched on.
   */
  createProcess(name: string, options: ProcessOptions = {}): VirtualProcess {
    if (this.processes.get(name)?.isAlive === true) throw new Error(`process ${name} is still alive`);
    const host = this.host(options.host ?? name);
    host.powerOn();
    const incarnation = ++this.incarnations;
    const process = new VirtualProcess(this, host, name, this.allocatePid(), incarnation, options);
    this.processes.set(name, process);
    host.processes.add(process);
    return process;
  }

  /** The latest process with that name, dead or alive. */
  process(name: string): VirtualProcess | null {
    return this.processes.get(name) ?? null;
  }

  /** A separate source of random numbers for one purpose, so that the draws of one part do not affect the others. */
  randomFor(purpose: string): SeededRandom {
    return new SeededRandom(`${this.seed}/${purpose}`);
  }

  /** Advances the time and runs all events that are due until then, in order. */
  advance(ms: number): void {
    const endMs = this.currentMs + ms;
    for (let next = this.queue.popDue(endMs); next !== null; next = this.queue.popDue(endMs))
      this.runEvent(next);
    this.moveTo(endMs);
  }

  /**
   * Runs events one by one until the condition holds.
   * @returns the milliseconds that passed
   * @throws Error if the condition does not hold within `limitMs`
   */
  runUntil(condition: () => boolean, limitMs: number): number {
    const startMs = this.currentMs;
    const endMs = startMs + limitMs;
    while (!condition()) {
      const next = this.queue.peek();
      if (next === null || next.timeMs > endMs) {
        this.moveTo(endMs);
        if (condition()) break;
        throw new Error(`not within ${limitMs} ms of virtual time: ${condition.toString()}`);
      }
      this.step();
    }
    return this.currentMs - startMs;
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    const event = this.queue.popDue(Infinity);
    if (event === null) return false;
    this.runEvent(event);
    return true;
  }

  private runEvent(event: ProcessEvent): void {
    this.moveTo(event.timeMs);
    if (++this.eventsAtThisInstant > MAX_EVENTS_PER_INSTANT) {
      throw new Error(
        `more than ${MAX_EVENTS_PER_INSTANT} events at ${this.currentMs} ms: time does not advance`,
      );
    }
    this.onEvent?.(event);
    if (event.owner === null) event.run?.();
    else event.owner.handle(event);
  }

  /**
   * For the components of the virtual world: schedules an event at that time, or now if the time has passed. An event with an owner is that
   * process's code, and waits while the process is paused or busy. An event without one always runs.
   */
  scheduleAt(atMs: number, owner: VirtualProcess | null, run: () => void, phase = Phase.Event): ProcessEvent {
    const timeMs = Math.max(this.currentMs, atMs);
    const event: ProcessEvent = {
      timeMs,
      dueMs: timeMs,
      phase,
      tieBreak: this.options.shuffleTies === true ? null : 0,
      sequence: this.nextSequence++,
      owner,
      run,
      isQueued: false,
    };
    if (timeMs === this.currentMs) this.queue.pushNow(event);
    else this.queue.push(event);
    return event;
  }

  /** Puts an event that had to wait back into the queue. It keeps its order among waiting events. */
  reschedule(event: ProcessEvent, timeMs: number): void {
    event.timeMs = timeMs;
    this.queue.push(event);
  }

  cancel(event: ProcessEvent): void {
    this.queue.cancel(event);
  }

  allocatePid(): number {
    return this.nextPid++;
  }

  /** All events of one process (or of the network and the disks) at one instant get the same number, so that they stay in order. */
  private tieBreak({ dueMs, owner }: ProcessEvent): number {
    const lane = owner === null ? 0 : owner.incarnation;
    return hashText(`${this.tieSeed}/${dueMs}/${lane}`);
  }

  private moveTo(timeMs: number): void {
    if (timeMs === this.currentMs) return;
    this.currentMs = timeMs;
    this.eventsAtThisInstant = 0;
  }
}
