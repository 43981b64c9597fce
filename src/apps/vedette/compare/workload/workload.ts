/**
 * An open-loop workload: operations are due at fixed times, regardless of earlier results, and their latency
 * counts from that time. A client that waits for each reply would send nothing while the master is down, and its
 * figures would hide the outage (coordinated omission).
 */
import type { Platform, Timer } from '../../../../base/platform/platform.js';
import type { WorkloadClient } from '../../../topologies/clients/client-connection.js';
import type { Operation, Outcome } from '../trial/operations.js';

/** Interval between two checks for operations that are due. */
const TICK_MS = 1;
/** Every Nth operation is a read. */
const READ_EVERY = 5;
/** A read targets one of the last N writes: alternately an acknowledged one and an arbitrary one. */
const READ_WINDOW = 500;

/** Each key is unique, and the keys are spread over all slots. */
export function keyOf(number: number): string {
  return `write:${number}`;
}

export function valueOf(number: number): string {
  return `value ${number}`;
}

/** How often a write has taken effect. It is an APPEND, so each run leaves its value once. */
export function runsOf(number: number, value: unknown): number {
  const once = valueOf(number);
  if (typeof value !== 'string') return 0;
  const runs = Math.floor(value.length / once.length);
  return value === once.repeat(runs) ? runs : 0;
}

export class Workload {
  readonly operations: Operation[] = [];
  /** The numbers of the acknowledged writes, in that order. */
  readonly acknowledged: number[] = [];
  /** The writes that some client knows to be done: they were acknowledged, or a read returned them. No later read may miss them. */
  readonly known = new Set<number>();
  pendingCount = 0;
  private timer: Timer | null = null;
  private startMs = 0;
  private issued = 0;
  private writes = 0;
  private reads = 0;

  constructor(
    private readonly platform: Pick<Platform, 'clock' | 'timers' | 'random'>,
    private readonly clients: readonly WorkloadClient[],
    private readonly ratePerSecond: number,
    private readonly shardOf: (key: string) => number,
  ) {}

  start(): void {
    this.startMs = this.platform.clock.monotonicMs();
    this.timer = this.platform.timers.every(TICK_MS, () => this.issueDue());
  }

  /** Sends no further operations. Pending ones still get their outcome. */
  stop(): void {
    this.timer?.cancel();
  }

  private issueDue(): void {
    const nowMs = this.platform.clock.monotonicMs();
    for (;;) {
      const dueMs = this.startMs + (this.issued * 1000) / this.ratePerSecond;
      if (dueMs > nowMs) return;
      // Each round begins with the next client, so that the reads are spread over all clients.
      const client = (this.issued + Math.floor(this.issued / this.clients.length)) % this.clients.length;
      const isRead = this.issued % READ_EVERY === READ_EVERY - 1 && this.acknowledged.length > 0;
      this.issued++;
      if (isRead) this.read(client, dueMs);
      else this.write(client, dueMs);
    }
  }

  private write(client: number, dueMs: number): void {
    const number = this.writes++;
    this.send(
      ['APPEND', keyOf(number), valueOf(number)],
      { kind: 'write', number, client, dueMs },
      (value) => {
        if (typeof value === 'number') {
          this.acknowledged.push(number);
          this.known.add(number);
        }
        return false;
      },
    );
  }

  private read(client: number, dueMs: number): void {
    const number =
      this.reads++ % 2 === 0
        ? this.acknowledged[this.recent(this.acknowledged.length)]
        : this.recent(this.writes);
    const isKnown = this.known.has(number);
    this.send(['GET', keyOf(number)], { kind: 'read', number, client, dueMs }, (value) => {
      const isThere = runsOf(number, value) > 0;
      if (isThere) this.known.add(number);
      return isKnown && !isThere;
    });
  }

  /** One of the last indexes of a list. */
  private recent(length: number): number {
    return length - 1 - this.platform.random.integer(Math.min(READ_WINDOW, length));
  }

  private send(
    args: readonly [string, string, ...string[]],
    operation: Omit<Operation, 'shard' | 'endMs' | 'outcome'>,
    isStale: (value: unknown) => boolean,
  ): void {
    this.pendingCount++;
    this.clients[operation.client]!.command(args, (result) => {
      this.pendingCount--;
      const outcome: Outcome =
        result.kind === 'error'
          ? { kind: 'failed', error: result.error }
          : { kind: 'acknowledged', server: result.server, isStale: isStale(result.value) };
      this.operations.push({
        ...operation,
        shard: this.shardOf(args[1]),
        endMs: this.platform.clock.monotonicMs(),
        outcome,
      });
    });
  }
}
