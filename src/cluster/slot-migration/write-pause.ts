/**
 * The pause of clients at the end of a slot migration. First only writers wait, while the target receives the last changes. Once the slots
 * are granted readers wait too, because the target may serve the slots before this node knows it.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';

/** A safety limit against bugs. Normally the migration ends the pause itself. */
const LIMIT_MS = 30_000;

export class WritePause {
  /** How long clients waited the last time. */
  waitedMs = 0;
  private beganMs: number | null = null;
  private timer: Timer | null = null;

  constructor(private readonly server: Server) {}

  /** How long writers have been waiting; 0 if they are not paused. */
  get elapsedMs(): number {
    return this.beganMs === null ? 0 : this.server.steadyClock.nowMs() - this.beganMs;
  }

  begin(): void {
    const { server } = this;
    this.beganMs = server.steadyClock.nowMs();
    // Expired keys that were found before the pause belong to the changes that the target gets.
    server.dispatcher.endUnit(true);
    server.pause.begin('slot migration', LIMIT_MS, true);
  }

  /** @param onTimeout called if the pause has not ended after this time */
  extendToReads(timeoutMs: number, onTimeout: () => void): void {
    const { server } = this;
    server.pause.extendToReads('slot migration');
    this.timer = server.platform.timers.after(timeoutMs, () => {
      server.beginTurn();
      onTimeout();
      server.scheduleTurnEnd();
    });
  }

  end(): void {
    this.timer?.cancel();
    this.timer = null;
    if (this.beganMs === null) return;
    this.waitedMs = Math.round(this.elapsedMs);
    this.beganMs = null;
    this.server.pause.end('slot migration');
  }
}
