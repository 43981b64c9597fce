/** The timeline of a topology: the faults of a test and the steps of failovers, in order. */
import type { FailoverEvent } from '../../../failover/events.js';
import type { ObservedStep } from '../../../operations/monitoring/live/local-topology.js';

/** A fault that a test injected, or its end. */
export type Fault =
  | {
      readonly fault: 'kill' | 'pause' | 'resume' | 'restart' | 'drop-replies' | 'switchover' | 'reconnect';
      readonly member: string;
    }
  | { readonly fault: 'slow'; readonly member: string; readonly delayMs: number }
  | { readonly fault: 'partition'; readonly left: readonly string[]; readonly right: readonly string[] }
  | { readonly fault: 'heal' };

/** An entry of {@link StartedTopology.timeline}. `timeMs` is wall-clock time in milliseconds since the Unix epoch. */
export type TimelineEntry =
  | ({ readonly kind: 'fault'; readonly timeMs: number } & Fault)
  /** A member in this process reported a step of a failover. */
  | {
      readonly kind: 'failover';
      readonly timeMs: number;
      readonly member: string;
      readonly event: FailoverEvent;
    }
  /** An observation of a member that is a separate process. */
  | ({ readonly kind: 'sighting' } & ObservedStep);

export class Timeline {
  private readonly entries: TimelineEntry[] = [];
  private disturbed = false;

  constructor(private readonly nowMs: () => number) {}

  /** Whether there was a fault or a failover since the start or the last {@link clear}. */
  get isDisturbed(): boolean {
    return this.disturbed;
  }

  get soFar(): readonly TimelineEntry[] {
    return [...this.entries];
  }

  fault(fault: Fault): void {
    this.disturbed = true;
    this.entries.push({ kind: 'fault', timeMs: this.nowMs(), ...fault });
  }

  failover(member: string, event: FailoverEvent): void {
    this.disturbed = true;
    this.entries.push({ kind: 'failover', timeMs: event.timeMs, member, event: withJsonForm(event) });
  }

  sighting(sighting: ObservedStep): void {
    this.disturbed = true;
    this.entries.push({ kind: 'sighting', ...sighting });
  }

  clear(): void {
    this.entries.length = 0;
    this.disturbed = false;
  }
}

/**
 * A copy of the event that `JSON.stringify` accepts, although epochs are BigInts. The method is not enumerable, so that
 * the event can be compared and cloned as plain data.
 */
function withJsonForm(event: FailoverEvent): FailoverEvent {
  return Object.defineProperty({ ...event }, 'toJSON', { value: () => withoutBigInts(event) });
}

/** As in replies, an integer is a number up to 2^53 and its decimal text above, so that it is never rounded. */
function withoutBigInts(value: unknown): unknown {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (Array.isArray(value)) return value.map(withoutBigInts);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, withoutBigInts(part)]));
}
