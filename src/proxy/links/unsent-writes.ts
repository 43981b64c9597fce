/**
 * Tracks the clients of one route that have closed while their writes were still in the proxy: blocked by their link's window or, after a
 * timeout, by a step such as opening a session. Other clients' commands wait for those writes, because they may be meant to undo them. At
 * the server engine/server/dispatch/write-barriers.ts keeps that order.
 */
import type { Timer, Timers } from '../../base/platform/platform.js';
import type { Route } from '../servers/route.js';

/** The maximum time for which a closed client can hold up the others. */
const MAX_WAIT_MS = 2000;

export interface Writer {
  advance(): void;
}

export class UnsentWrites {
  private static readonly byRoute = new WeakMap<Route, UnsentWrites>();
  /** The closed clients, in the order in which they closed. */
  private readonly closed = new Map<Writer, Timer>();
  private readonly waiting = new Set<Writer>();

  private constructor(private readonly timers: Timers) {}

  static of(route: Route, timers: Timers): UnsentWrites {
    const writes = this.byRoute.get(route) ?? new UnsentWrites(timers);
    this.byRoute.set(route, writes);
    return writes;
  }

  /** @param onOverdue must remove the writer */
  add(writer: Writer, onOverdue: () => void): void {
    if (!this.closed.has(writer)) this.closed.set(writer, this.timers.after(MAX_WAIT_MS, onOverdue));
  }

  /** Whether a client must not send now. It is advanced when that may have changed. */
  holds(writer: Writer): boolean {
    if (this.closed.size === 0 || this.closed.keys().next().value === writer) return false;
    this.waiting.add(writer);
    return true;
  }

  /** Called when a client has no unsent write left, or is gone. */
  remove(writer: Writer): void {
    this.closed.get(writer)?.cancel();
    if (!this.closed.delete(writer) || this.waiting.size === 0) return;
    // Wake the others at the end of the turn, because the caller is in the middle of its own step.
    this.timers.endOfTurn(() => {
      const writers = [...this.waiting];
      this.waiting.clear();
      for (const each of writers) each.advance();
    });
  }
}
