/** Measures the latency that a proxy's clients see: from the arrival of a complete command to its reply. */
import type { Clock } from '../base/platform/platform.js';
import type { CommandQueue } from './state/command-queue.js';

/** The upper bounds of the buckets. One more bucket holds all higher latencies. Members exchange the counts without the bounds. */
export const LATENCY_BUCKETS_MS: readonly number[] = [
  0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000,
];

/** The limit of tracked arrivals for one client. Further commands count as part of the last arrival. */
const MAX_ARRIVALS = 1024;

/** The histogram counts of one proxy process. */
export interface ProxyLatencyCounts {
  readonly id: string;
  readonly counts: readonly number[];
}

export class LatencyHistogram {
  readonly counts = new Float64Array(LATENCY_BUCKETS_MS.length + 1);
  totalMs = 0;

  add(latencyMs: number, commands: number): void {
    let bucket = 0;
    while (bucket < LATENCY_BUCKETS_MS.length && latencyMs > LATENCY_BUCKETS_MS[bucket]) bucket++;
    this.counts[bucket] += commands;
    this.totalMs += latencyMs * commands;
  }
}

/**
 * Times the commands of one client. It reads the clock once for each arrival and each batch of replies, not for each command. Blocking
 * commands wait on purpose, so they are left out, along with the commands that arrive with or after them.
 */
export class LatencyTimer {
  /** Ring buffers of the arrivals, grown on demand: the number after an arrival's last command, and its time, or NaN if it is left out. */
  private readonly ends = [0];
  private readonly timesMs = [NaN];
  private first = 0;
  private length = 0;
  private repliedCount = 0;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs'>,
    private readonly histogram: LatencyHistogram,
    private readonly queue: CommandQueue,
  ) {}

  /** How long the newest commands have waited; NaN if that is not known. */
  get newestLatencyMs(): number {
    if (this.length === 0 || this.length === MAX_ARRIVALS) return NaN;
    return this.clock.monotonicMs() - this.timesMs[(this.first + this.length - 1) % MAX_ARRIVALS];
  }

  onCommandsArrived(): void {
    const { queue, timesMs } = this;
    const isNew = this.length < MAX_ARRIVALS;
    if (isNew) this.length++;
    const index = (this.first + this.length - 1) % MAX_ARRIVALS;
    this.ends[index] = queue.tail;
    if (queue.lastBlocking >= queue.head) timesMs[index] = NaN;
    else if (isNew) timesMs[index] = this.clock.monotonicMs();
  }

  onRepliesSent(): void {
    const { head } = this.queue;
    if (head === this.repliedCount) return;
    const nowMs = this.clock.monotonicMs();
    while (this.length > 0 && this.repliedCount < head) {
      const end = this.ends[this.first];
      const upTo = Math.min(end, head);
      const latencyMs = nowMs - this.timesMs[this.first];
      if (latencyMs >= 0) this.histogram.add(latencyMs, upTo - this.repliedCount);
      this.repliedCount = upTo;
      if (upTo === end) this.first = --this.length === 0 ? 0 : (this.first + 1) % MAX_ARRIVALS;
    }
  }
}
