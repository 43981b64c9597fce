/** The connections without TLS that wait during a burst (accept-burst.ts). None is dropped, because its client may have sent a write. */
import type { AcceptBurst } from './accept-burst.js';

const CONNECTIONS_PER_TURN = 8;
/**
 * When the oldest connection has waited this long, its client may time out before it is served. Most turns then serve the newest
 * connections.
 */
const STALE_MS = 200;
const MAX_WAITING = 8192;

export class AcceptQueue {
  private readonly waiting: { readonly begin: () => void; readonly sinceMs: number }[] = [];

  constructor(private readonly burst: AcceptBurst) {
    burst.consumers.push(() => this.beginSome());
  }

  /** Queues a connection, and calls `begin` when its turn comes. */
  enter(begin: () => void): void {
    const { waiting, burst } = this;
    if (waiting.length === 0 && !burst.isHolding) return begin();
    if (waiting.push({ begin, sinceMs: burst.nowMs() }) > MAX_WAITING) waiting.shift()?.begin();
  }

  private beginSome(): boolean {
    const { waiting } = this;
    for (let count = 0; count < CONNECTIONS_PER_TURN && waiting.length > 0; count++) {
      const prefersNewest = count > 0 && this.burst.nowMs() - waiting[0].sinceMs > STALE_MS;
      (prefersNewest ? waiting.pop() : waiting.shift())?.begin();
    }
    return waiting.length > 0;
  }
}
