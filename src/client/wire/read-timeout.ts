/** How long a server may stay silent while a client waits for it, as with the option `-t` of vedette-cli. */
import type { Timer, Timers } from '../../base/platform/platform.js';

export class ReadTimeout {
  private timer: Timer | null = null;

  /** @param limitMs null for no limit */
  constructor(
    private readonly timers: Timers,
    private readonly limitMs: number | null,
    private readonly onExceeded: () => void,
  ) {}

  /** The client begins to wait. */
  start(): void {
    if (this.limitMs !== null) this.timer ??= this.timers.after(this.limitMs, this.onExceeded);
  }

  /** The server has sent something. A long reply may take any time as long as its bytes keep arriving. */
  refresh(): void {
    if (this.timer === null) return;
    this.stop();
    this.start();
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }
}
