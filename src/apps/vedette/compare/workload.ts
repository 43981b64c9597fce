/**
 * An open-loop workload: operations are due at fixed times, regardless of earlier results, and their latency
 * counts from that time. A client that waits for each reply would send nothing while the master is down, and its
 * figures would hide the outage (coordinated omission).
 */
import type { Platform, Timer } from '../../../base/platform/platform.js';
import { keyOf, runsOf, valueOf, type Operation, type Outcome } from './operations.js';

/** The outcome of a command: the server and its reply, or the code of an error. */
export type Answer =
  | { readonly kind: 'reply'; readonly server: string; readonly value: unknown }
  | { readonly kind: 'error'; readonly error: string };

/** One client with its connections. It tries each command once. */
export interface WorkloadClient {
  command(args: readonly [string, string, ...string[]], callback: (answer: Answer) => void): void;
  close(): void;
}

/** Interval between two checks for operations that are due. */
const TICK_MS = 1;
/** One operation in this number is a read. */
const READ_EVERY = 5;
/** A read looks for one of this number of latest writes: in turn for an acknowledged one, and for any one. */
const READ_WINDOW = 500;

export class Workload {
  readonly operations: Operation[] = [];
  /** The numbers of the writes that got OK, in that order. */
  readonly acknowledged: number[] = [];
  /** The writes that some client knows to be done: they got OK, or a read returned them. No later read may miss them. */
  readonly known = new Set<number>();
  private timer: Timer | null = null;
  private startMs = 0;
  private issued = 0;
  private writes = 0;
  private reads = 0;
  private unanswered = 0;
  private lastLookMs = 0;
  private longestPauseMs = 0;

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers' | 'random'>,
    private readonly clients: readonly WorkloadClient[],
    private readonly ratePerSecond: number,
    /** With APPEND a write that ran twice leaves its value twice. */
    private readonly writeCommand: 'SET' | 'APPEND' = 'SET',
  ) {}

  /** Operations without an outcome yet. */
  get pendingCount(): number {
    return this.unanswered;
  }

  /** The longest time for which this process itself was blocked and neither sent nor received. */
  get stallMs(): number {
    return this.longestPauseMs;
  }

  start(): void {
    this.startMs = this.platform.clock.monotonicMs();
    this.lastLookMs = this.startMs;
    this.timer = this.platform.timers.every(TICK_MS, () => this.issueDue());
  }

  /** Sends no further operations. Pending ones still get their outcome. */
  stop(): void {
    this.timer?.cancel();
  }

  private issueDue(): void {
    const nowMs = this.platform.clock.monotonicMs();
    this.longestPauseMs = Math.max(this.longestPauseMs, nowMs - this.lastLookMs);
    this.lastLookMs = nowMs;
    for (;;) {
      const dueMs = this.startMs + (this.issued * 1000) / this.ratePerSecond;
      if (dueMs > nowMs) return;
      const client = this.nextClient();
      const isRead = this.issued % READ_EVERY === READ_EVERY - 1 && this.acknowledged.length > 0;
      this.issued++;
      if (isRead) this.read(client, dueMs);
      else this.write(client, dueMs);
    }
  }

  /**
   * Uses all clients in turn. Each round begins with the next client, so that the reads are spread over all clients.
   */
  private nextClient(): number {
    const round = Math.floor(this.issued / this.clients.length);
    return (this.issued + round) % this.clients.length;
  }

  private write(client: number, dueMs: number): void {
    const number = this.writes++;
    this.send(
      [this.writeCommand, keyOf(number), valueOf(number)],
      { kind: 'write', number, client, dueMs },
      (value) => {
        if (value === 'OK' || typeof value === 'number') {
          this.acknowledged.push(number);
          this.known.add(number);
        }
        return false;
      },
    );
  }

  private read(client: number, dueMs: number): void {
    const number = this.reads++ % 2 === 0 ? this.latest(this.acknowledged) : this.latestOfAll();
    const isKnown = this.known.has(number);
    this.send(['GET', keyOf(number)], { kind: 'read', number, client, dueMs }, (value) => {
      const isThere = runsOf(number, value) > 0;
      if (isThere) this.known.add(number);
      return isKnown && !isThere;
    });
  }

  private latest(numbers: readonly number[]): number {
    return numbers[numbers.length - 1 - this.platform.random.integer(Math.min(READ_WINDOW, numbers.length))]!;
  }

  /** One of the latest writes, whether it has a reply or not. */
  private latestOfAll(): number {
    return this.writes - 1 - this.platform.random.integer(Math.min(READ_WINDOW, this.writes));
  }

  private send(
    args: readonly [string, string, ...string[]],
    operation: Omit<Operation, 'endMs' | 'outcome'>,
    isStale: (value: unknown) => boolean,
  ): void {
    this.unanswered++;
    this.clients[operation.client]!.command(args, (answer) => {
      this.unanswered--;
      const outcome: Outcome =
        answer.kind === 'error'
          ? { kind: 'failed', error: answer.error }
          : { kind: 'acknowledged', server: answer.server, isStale: isStale(answer.value) };
      this.operations.push({ ...operation, endMs: this.platform.clock.monotonicMs(), outcome });
    });
  }
}
