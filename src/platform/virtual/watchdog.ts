/** The watchdog of a virtual process. Its events belong to the world, so they also happen while the process is busy. */
import type { Watchdog, WatchdogOptions } from '../platform.js';
import type { VirtualProcess } from './virtual-process.js';
import type { ProcessEvent } from './world.js';

export class VirtualWatchdog implements Watchdog {
  private alarm: { readonly event: ProcessEvent; readonly atMs: number } | null = null;

  constructor(
    private readonly owner: VirtualProcess,
    private readonly options: WatchdogOptions,
  ) {}

  enter(what: string, forWhom: string): void {
    const { owner, options } = this;
    const atMs = owner.nowMs + options.periodMs;
    this.alarm = {
      atMs,
      event: this.at(atMs, () => owner.host.disk.put(options.path, `${what} ${forWhom}\n`)),
    };
  }

  leave(): void {
    const { owner, options, alarm } = this;
    const { disk } = owner.host;
    this.alarm = null;
    if (alarm === null) return;
    if (owner.nowMs < alarm.atMs) return owner.world.cancel(alarm.event);
    this.at(owner.nowMs, () => disk.status(options.path) !== null && disk.removeTree(options.path));
  }

  close(): void {
    this.leave();
  }

  private at(atMs: number, action: () => unknown): ProcessEvent {
    return this.owner.world.scheduleAt(atMs, null, () => void (this.owner.isAlive && action()));
  }
}
