/** The watchdog of a virtual process. Its events belong to the world, so they also happen while the process is busy. */
import type { Watchdog, WatchdogOptions } from '../platform.js';
import type { VirtualProcess } from './virtual-process.js';
import type { ProcessEvent } from './world.js';

export class VirtualWatchdog implements Watchdog {
  private alarm: { readonly event: ProcessEvent; readonly atMs: number } | null = null;
  private pulsingSinceMs = 0;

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
    this.alarm = null;
    if (alarm === null) return;
    if (owner.nowMs < alarm.atMs) return owner.world.cancel(alarm.event);
    this.removeAfterWork(options.path);
  }

  /** At the end of the work the process is ahead of the world, so the pulses are still to come. */
  setPulsing(isPulsing: boolean): void {
    const { owner } = this;
    const { pulsePath, periodMs } = this.options;
    if (isPulsing) this.pulsingSinceMs = owner.nowMs;
    const firstMs = this.pulsingSinceMs + periodMs;
    for (let atMs = firstMs; atMs < owner.nowMs; atMs += periodMs)
      this.at(atMs, () => owner.isPaused || owner.host.disk.put(pulsePath, `${atMs}\n`));
    if (firstMs < owner.nowMs) this.removeAfterWork(pulsePath);
  }

  close(): void {
    this.leave();
  }

  private removeAfterWork(path: string): void {
    const { disk } = this.owner.host;
    this.at(this.owner.nowMs, () => disk.status(path) !== null && disk.removeTree(path));
  }

  private at(atMs: number, action: () => unknown): ProcessEvent {
    return this.owner.world.scheduleAt(atMs, null, () => void (this.owner.isAlive && action()));
  }
}
