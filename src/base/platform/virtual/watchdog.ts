/** The watchdog of a virtual process. Its events belong to the world, so they also happen while the process is busy. */
import type { Watchdog, WatchdogOptions } from '../platform.js';
import type { VirtualProcess } from './virtual-process.js';
import type { ProcessEvent } from './world.js';

const CHECKS_PER_PERIOD = 5;
const FIRST_HEARTBEAT_CHECK = 2;

interface Work {
  readonly number: number;
  readonly description: string | null;
  readonly beganMs: number;
  digests: string;
  /** The end of the work. A busy process is ahead of the world's time, so the end is known before the checks happen. */
  endMs: number;
}

export class VirtualWatchdog implements Watchdog {
  private running: { readonly work: Work; readonly firstCheck: ProcessEvent } | null = null;
  private isHeartbeating = false;
  private heartbeatingSinceMs = 0;
  private count = 0;

  constructor(
    private readonly owner: VirtualProcess,
    private readonly options: WatchdogOptions,
  ) {}

  enter(what: string, forWhom: string): void {
    this.scheduleHeartbeats();
    const work = this.newWork(`${what} ${forWhom}`, this.owner.nowMs, Infinity);
    this.running = { work, firstCheck: this.watch(work) };
  }

  setDigests(digest: number, family: number): void {
    if (this.running !== null) this.running.work.digests = `${digest}/${family}`;
  }

  leave(): void {
    const { owner, running } = this;
    this.scheduleHeartbeats();
    this.running = null;
    if (running === null) return;
    running.work.endMs = owner.nowMs;
    if (this.hasHeartbeatSince(running.work.beganMs)) this.removeFilesAfterWork();
    else owner.world.cancel(running.firstCheck);
  }

  setHeartbeating(isHeartbeating: boolean): void {
    this.scheduleHeartbeats();
    this.isHeartbeating = isHeartbeating;
  }

  close(): void {
    this.leave();
  }

  /** Schedules the heartbeats, up to now, of the work that has no description. */
  private scheduleHeartbeats(): void {
    const beganMs = this.heartbeatingSinceMs;
    this.heartbeatingSinceMs = this.owner.nowMs;
    if (!this.isHeartbeating || this.running !== null || !this.hasHeartbeatSince(beganMs)) return;
    this.watch(this.newWork(null, beganMs, this.owner.nowMs));
    this.removeFilesAfterWork();
  }

  private get checkMs(): number {
    return this.options.periodMs / CHECKS_PER_PERIOD;
  }

  private newWork(description: string | null, beganMs: number, endMs: number): Work {
    return { number: ++this.count, description, beganMs, digests: '0/0', endMs };
  }

  private hasHeartbeatSince(beganMs: number): boolean {
    return this.owner.nowMs >= beganMs + FIRST_HEARTBEAT_CHECK * this.checkMs;
  }

  private watch(work: Work): ProcessEvent {
    return this.at(work.beganMs + FIRST_HEARTBEAT_CHECK * this.checkMs, () =>
      this.check(work, FIRST_HEARTBEAT_CHECK),
    );
  }

  private check(work: Work, checks: number): void {
    const { isPaused, world, host } = this.owner;
    if (world.nowMs >= work.endMs) return;
    this.at(world.nowMs + this.checkMs, () => this.check(work, isPaused ? checks : checks + 1));
    if (isPaused) return;
    host.disk.put(this.options.heartbeatPath, `${work.number} ${Math.round(checks * this.checkMs)}\n`);
    if (checks === CHECKS_PER_PERIOD && work.description !== null)
      host.disk.put(this.options.path, `${work.description} #${work.digests}\n`);
  }

  private removeFilesAfterWork(): void {
    const { disk } = this.owner.host;
    for (const path of [this.options.path, this.options.heartbeatPath])
      this.at(this.owner.nowMs, () => disk.status(path) !== null && disk.removeTree(path));
  }

  private at(atMs: number, action: () => unknown): ProcessEvent {
    return this.owner.world.scheduleAt(atMs, null, () => void (this.owner.isAlive && action()));
  }
}
