/**
 * The clients of one route that have closed while their writes were still in the proxy: behind the window of their link, or, after a timeout,
 * behind the opening of a session or the like. The commands of other clients wait for those writes, because they may be meant to undo them. At the server
 * engine/server/dispatch/write-barriers.ts keeps that order.
 */
import type { Timer, Timers } from '../../base/platform/platform.js';
import type { Route } from '../servers/route.js';

/** A closed client cannot stop the others for longer. */
const MAX_WAIT_MS = 2000;

export interface Writer {
  advance(): void;
}

export class UnsentWrites {
  private static readonly byRoute = new WeakMap<Route, UnsentWrites>();
  /** In the order of their closes. */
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

  /** The client has no unsent write left, or is gone. */
  remove(writer: Writer): void {
    this.closed.get(writer)?.cancel();
    if (!this.closed.delete(writer) || this.waiting.size === 0) return;
    // The caller is in the middle of its own step.
    this.timers.endOfTurn(() => {
      const writers = [...this.waiting];
      this.waiting.clear();
      for (const each of writers) each.advance();
    });
  }
}
