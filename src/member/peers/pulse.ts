/** The sign of life of this member's machine. It comes from the member's process, so no work of the server delays it. */
import type { Connection, Timer, Timers } from '../../base/platform/platform.js';
import { PULSE_MS } from '../times.js';

const BEAT = Buffer.from('\n');

export class Pulse {
  private readonly listeners = new Set<Connection>();
  /** There is one timer for all listeners, so that they miss the pulse at the same moment. */
  private timer: Timer | null = null;

  constructor(private readonly timers: Timers) {}

  add(listener: Connection): void {
    this.listeners.add(listener);
    this.timer ??= this.timers.every(PULSE_MS, () => this.beat());
    listener.write(BEAT);
  }

  remove(listener: Connection): void {
    this.listeners.delete(listener);
    if (this.listeners.size > 0) return;
    this.timer?.cancel();
    this.timer = null;
  }

  private beat(): void {
    for (const listener of this.listeners) if (listener.bufferedBytes === 0) listener.write(BEAT);
  }
}
