/** Measures how long conditions have held, so that a member acts only on those that the group does not fix by itself. */
import { hasReached, type Deadlines } from './reconcile-scheduler.js';

export class StatusConditionTimer<Subject extends string> {
  private readonly sinceMs = new Map<Subject, number>();

  constructor(private readonly deadlines: Deadlines) {}

  /** Whether `holds` has been true at every call for at least `forMs`. */
  hasHeld(subject: Subject, holds: boolean, forMs: number): boolean {
    if (!holds) {
      this.sinceMs.delete(subject);
      return false;
    }
    const sinceMs = this.sinceMs.getOrInsertComputed(subject, () => this.deadlines.monotonicMs());
    return hasReached(this.deadlines, sinceMs + forMs);
  }

  /** As {@link hasHeld}, but the timer restarts each time that it returns true. */
  isDue(subject: Subject, holds: boolean, afterMs: number): boolean {
    return this.hasHeld(subject, holds, afterMs) && this.sinceMs.delete(subject);
  }
}
