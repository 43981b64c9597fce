/** The timers of a virtual process. They end with it, and their callbacks wait while it is paused. */
import type { Timer, Timers } from '../platform.js';
import { Phase } from './event-queue.js';
import type { VirtualProcess } from './virtual-process.js';
import type { ProcessEvent } from './world.js';

/** Added to delays of clocks with another rate, so that rounding never makes a timer fire early. */
const ROUNDING_MS = 1e-6;

export class ProcessTimers implements Timers {
  constructor(private readonly owner: VirtualProcess) {}

  after(delayMs: number, callback: () => void): Timer {
    return new SingleTimer(this.owner, Math.max(0, delayMs), callback);
  }

  every(intervalMs: number, callback: () => void): Timer {
    return new RepeatingTimer(this.owner, Math.max(1, intervalMs), callback);
  }

  endOfTurn(callback: () => void): void {
    this.owner.post(callback, 0, Phase.EndOfTurn);
  }
}

class SingleTimer implements Timer {
  private readonly event: ProcessEvent;

  constructor(
    private readonly owner: VirtualProcess,
    delayMs: number,
    callback: () => void,
  ) {
    this.event = owner.post(callback, worldDelayMs(owner, delayMs));
  }

  cancel(): void {
    this.owner.world.cancel(this.event);
  }
}

class RepeatingTimer implements Timer {
  private event: ProcessEvent;
  private isCanceled = false;
  private readonly onDue = (): void => {
    this.callback();
    if (!this.isCanceled) this.event = this.next();
  };

  constructor(
    private readonly owner: VirtualProcess,
    private readonly intervalMs: number,
    private readonly callback: () => void,
  ) {
    this.event = this.next();
  }

  cancel(): void {
    this.isCanceled = true;
    this.owner.world.cancel(this.event);
  }

  private next(): ProcessEvent {
    return this.owner.post(this.onDue, worldDelayMs(this.owner, this.intervalMs));
  }
}

/** Converts a delay on the process's clock to the world's time. */
function worldDelayMs({ clockRate }: VirtualProcess, delayMs: number): number {
  return clockRate === 1 ? delayMs : delayMs / clockRate + ROUNDING_MS;
}
