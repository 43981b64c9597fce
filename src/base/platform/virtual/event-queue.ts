/**
 * The events of the virtual world in their order: by time, then by phase, then by a tie-break, then by the time at
 * which they were first due, then in the order of scheduling. The order is total, so that a run can be repeated
 * exactly.
 */

/** At the same virtual time, the end of a process's turn comes after all events of that turn. */
export const enum Phase {
  Event,
  EndOfTurn,
}

export interface ScheduledEvent<Owner> {
  timeMs: number;
  /** The time at which the event was first due. It may happen later if its process is busy. */
  readonly dueMs: number;
  readonly phase: Phase;
  /** Null until it is needed, because most events do not share their time with another. */
  tieBreak: number | null;
  readonly sequence: number;
  /** The process whose code runs. Null for actions of the network, a disk or a kernel. */
  readonly owner: Owner | null;
  /** Null if the event was canceled. */
  run: (() => void) | null;
  /** Maintained by the queue. False once the event was taken out. */
  isQueued: boolean;
}

/** Canceled events stay in the queue until their time. If there are more than this, the queue removes them. */
const COMPACTION_THRESHOLD = 1024;

export class EventQueue<Owner> {
  /** A binary heap, the next event first. */
  private heap: ScheduledEvent<Owner>[] = [];
  /**
   * Events that were scheduled for the current moment, the next one last. Half of all events are, and here they need
   * not pass through the heap.
   */
  private readonly now: ScheduledEvent<Owner>[] = [];
  private canceledCount = 0;

  /**
   * @param drawTieBreak orders events of the same moment and phase; it must return the same number for the same event
   */
  constructor(private readonly drawTieBreak: (event: ScheduledEvent<Owner>) => number) {}

  /** The number of events that are not canceled. */
  get length(): number {
    return this.heap.length + this.now.length - this.canceledCount;
  }

  push(event: ScheduledEvent<Owner>): void {
    event.isQueued = true;
    this.heap.push(event);
    this.siftUp(this.heap.length - 1);
  }

  /** As {@link push}, for an event at the current time. */
  pushNow(event: ScheduledEvent<Owner>): void {
    event.isQueued = true;
    const { now } = this;
    let index = now.length;
    while (index > 0 && this.precedes(now[index - 1]!, event)) index--;
    if (index === now.length) now.push(event);
    else now.splice(index, 0, event);
  }

  cancel(event: ScheduledEvent<Owner>): void {
    if (event.run === null) return;
    event.run = null;
    if (!event.isQueued) return;
    this.canceledCount++;
    if (this.canceledCount > COMPACTION_THRESHOLD && this.canceledCount > this.heap.length / 2)
      this.compact();
  }

  peek(): ScheduledEvent<Owner> | null {
    for (;;) {
      const first = this.first();
      if (first === undefined || first.run !== null) return first ?? null;
      this.removeFirst(first);
      this.canceledCount--;
    }
  }

  /** Removes and returns the next event, if it is due at that time. */
  popDue(untilMs: number): ScheduledEvent<Owner> | null {
    const first = this.peek();
    if (first === null || first.timeMs > untilMs) return null;
    this.removeFirst(first);
    first.isQueued = false;
    return first;
  }

  private first(): ScheduledEvent<Owner> | undefined {
    const later = this.heap[0];
    if (this.now.length === 0) return later;
    const soonest = this.now[this.now.length - 1]!;
    return later === undefined || this.precedes(soonest, later) ? soonest : later;
  }

  private removeFirst(first: ScheduledEvent<Owner>): void {
    if (first === this.now[this.now.length - 1]) {
      this.now.pop();
      return;
    }
    const last = this.heap.pop();
    if (last === undefined || this.heap.length === 0) return;
    this.heap[0] = last;
    this.siftDown(0);
  }

  private compact(): void {
    const alive = this.heap.filter((event) => event.run !== null);
    this.canceledCount -= this.heap.length - alive.length;
    this.heap = alive.sort((a, b) => (this.precedes(a, b) ? -1 : 1));
  }

  private siftUp(start: number): void {
    const { heap } = this;
    const event = heap[start]!;
    let index = start;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = heap[parentIndex]!;
      if (!this.precedes(event, parent)) break;
      heap[index] = parent;
      index = parentIndex;
    }
    heap[index] = event;
  }

  private siftDown(start: number): void {
    const { heap } = this;
    const event = heap[start]!;
    let index = start;
    for (;;) {
      let childIndex = 2 * index + 1;
      if (childIndex >= heap.length) break;
      if (childIndex + 1 < heap.length && this.precedes(heap[childIndex + 1]!, heap[childIndex]!))
        childIndex++;
      const child = heap[childIndex]!;
      if (!this.precedes(child, event)) break;
      heap[index] = child;
      index = childIndex;
    }
    heap[index] = event;
  }

  private precedes(a: ScheduledEvent<Owner>, b: ScheduledEvent<Owner>): boolean {
    if (a.timeMs !== b.timeMs) return a.timeMs < b.timeMs;
    if (a.phase !== b.phase) return a.phase < b.phase;
    const first = this.tieBreakOf(a);
    const second = this.tieBreakOf(b);
    if (first !== second) return first < second;
    if (a.dueMs !== b.dueMs) return a.dueMs < b.dueMs;
    return a.sequence < b.sequence;
  }

  private tieBreakOf(event: ScheduledEvent<Owner>): number {
    return (event.tieBreak ??= this.drawTieBreak(event));
  }
}
