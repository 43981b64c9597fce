/**
 * The time limit for a step of a connection, with some turns of the event loop on top.
 *
 * A TLS handshake needs several turns and milliseconds of CPU time on both sides, which are one process in an embedded topology.
 * On a busy machine that takes longer than a limit that is meant for dead servers. Each connection would be given up and made again,
 * and that work would keep the process too slow for good. The turns cost an idle process a millisecond each, and a starved one as
 * long as it needs to run them.
 */
import type { Timer, Timers } from '../base/platform/platform.js';

export const TLS_TURNS = 50;

export class Deadline implements Timer {
  private timer: Timer;

  constructor(
    private readonly timers: Timers,
    limitMs: number,
    private turnsLeft: number,
    private readonly onExpiry: () => void,
  ) {
    this.timer = timers.after(limitMs, () => this.waitOneTurn());
  }

  cancel(): void {
    this.timer.cancel();
  }

  private waitOneTurn(): void {
    if (this.turnsLeft-- > 0) this.timer = this.timers.after(1, () => this.waitOneTurn());
    else this.onExpiry();
  }
}
