/**
 * The read lease: how long the master of a durable group may assume that it has not been replaced.
 *
 * With each acknowledgement a replica guarantees that no other master starts within the master's `durable-lease`. The master does not know
 * when the acknowledgement was sent, so it counts from the time at which it appended the acknowledged bytes.
 *
 * Pure: times and offsets go in.
 */
import { Deque } from '../../data/keyspace/store/deque.js';
import { RENEWAL_MARGIN_MS, SAMPLE_INTERVAL_MS } from './master-timings.js';

/** The clocks of two machines may drift apart by this fraction of the lease. */
const DRIFT_MARGIN = 0.1;
/** No further samples are taken while this many wait for their acknowledgement. */
const MAX_SAMPLES = 32;
/**
 * A lease renewal wakes all replicas, so it starts late: this many round trips plus a margin before the lease expires, but not in its first
 * half.
 */
const RENEWAL_ROUND_TRIPS = 3;
/** The weight of a new sample in the average, as in TCP. */
const ROUND_TRIP_WEIGHT = 1 / 8;

/** One instant on both clocks. The monotonic clock stands still while the machine is suspended; the wall clock may be set. */
interface Timestamp {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The bytes up to `offset` were appended, the last of them at this moment or later. */
interface Sample extends Timestamp {
  readonly offset: number;
}

const NEVER: Timestamp = { monotonicMs: -Infinity, wallMs: -Infinity };

export class ReadLease {
  private readonly samples = new Deque<Sample>();
  private confirmed: Timestamp = NEVER;
  /** How long the master relies on a lease: its length minus the drift margin. */
  readonly usableMs: number;
  /** The age at which a lease that is in use should be renewed. */
  renewalMs: number;
  /** The moving average of the time from an append to its acknowledgement. */
  usualRoundTripMs = 0;

  constructor(lengthMs: number) {
    this.usableMs = lengthMs * (1 - DRIFT_MARGIN);
    this.renewalMs = this.usableMs / 2;
  }

  /** Enough replicas have acknowledged bytes that were appended at this time of the monotonic clock, or later. */
  get confirmedMs(): number {
    return this.confirmed.monotonicMs;
  }

  /** The time of the latest bytes whose acknowledgement will renew the lease; -Infinity if there are none. */
  get awaitedMs(): number {
    const { samples } = this;
    return samples.length === 0 ? -Infinity : samples.at(samples.length - 1).monotonicMs;
  }

  /** The stream has grown to `offset`. The last bytes were appended at this moment or later. */
  onAppended(offset: number, monotonicMs: number, wallMs: number): void {
    if (monotonicMs - this.awaitedMs < SAMPLE_INTERVAL_MS || this.samples.length >= MAX_SAMPLES) return;
    this.samples.pushBack({ offset, monotonicMs, wallMs });
  }

  /** Enough replicas have acknowledged everything up to `offset`. */
  onAcknowledged(offset: number, nowMs: number): void {
    const { samples, usableMs } = this;
    while (samples.length > 0 && samples.at(0).offset <= offset) {
      this.confirmed = samples.popFront() ?? this.confirmed;
      const roundTripMs = nowMs - this.confirmed.monotonicMs;
      this.usualRoundTripMs += (roundTripMs - this.usualRoundTripMs) * ROUND_TRIP_WEIGHT;
      const leadMs = RENEWAL_ROUND_TRIPS * roundTripMs + RENEWAL_MARGIN_MS;
      this.renewalMs = usableMs - Math.min(leadMs, usableMs / 2);
    }
  }

  /** The age of the lease, by the clock that has advanced more. The lease is valid below {@link usableMs}. */
  ageMs(monotonicMs: number, wallMs: number): number {
    return Math.max(monotonicMs - this.confirmed.monotonicMs, wallMs - this.confirmed.wallMs);
  }

  end(): void {
    this.confirmed = NEVER;
    while (this.samples.length > 0) this.samples.popFront();
  }
}
