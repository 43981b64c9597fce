/**
 * The record of all that the user's program has sent and got.
 *
 * No data can show whether an arbitrary write has survived. So each write is followed, in the same packet, by a marker: a SETBIT of
 * its own number in a key of the same shard. A server replicates and logs the two together, so the write is lost if its bit is.
 */
import type { Operation, Outcome } from '../operations.js';
import type { CommandFacts } from './command-facts.js';

export const MARKER_PREFIX = 'vedette:acknowledged:';

export interface Write {
  readonly number: number;
  /** Null if it is not known; the write then has no marker. */
  readonly shard: number | null;
  readonly database: number;
  /** Whether the program was told that it succeeded, and it may have changed data. */
  mayBeLost: boolean;
  /** Whether the server has acknowledged the marker too. */
  isMarked: boolean;
}

export interface TrafficSource {
  readonly facts: CommandFacts;
  readonly shardCount: number;
  shardOf(key: string): number;
  nowMs(): number;
}

/** These are part of the protocol: the client repeats the command. */
const REDIRECTIONS = ['MOVED', 'ASK', 'NOSCRIPT'];

export class Traffic {
  readonly operations: Operation[] = [];
  readonly writes: Write[] = [];
  readonly errorReplies = new Map<string, number>();
  /** The key with the markers of each shard. */
  readonly markerKeys: readonly string[];
  /** Writes on connections whose replies cannot be told apart, such as those of a subscriber. */
  unobservedWrites = 0;
  private isStopped = false;

  constructor(readonly source: TrafficSource) {
    this.markerKeys = Array.from({ length: source.shardCount }, (_, shard) => {
      for (let tag = 0; ; tag++)
        if (source.shardOf(`${MARKER_PREFIX}${tag}`) === shard) return `${MARKER_PREFIX}${tag}`;
    });
  }

  beginWrite(shard: number | null, database: number): Write {
    const write = { number: this.writes.length, shard, database, mayBeLost: false, isMarked: false };
    this.writes.push(write);
    return write;
  }

  /** @param write null for a read */
  finish(write: Write | null, sentMs: number, outcome: Outcome): void {
    if (this.isStopped || (outcome.kind === 'failed' && REDIRECTIONS.includes(outcome.error))) return;
    const kind = write === null ? 'read' : 'write';
    this.operations.push({
      kind,
      number: write?.number ?? 0,
      client: 0,
      dueMs: sentMs,
      endMs: this.source.nowMs(),
      outcome,
    });
  }

  countError(code: string): void {
    if (!this.isStopped) this.errorReplies.set(code, (this.errorReplies.get(code) ?? 0) + 1);
  }

  /** The program has deleted the data itself, and with them the markers. Null stands for all shards or databases. */
  forget(shard: number | null, database: number | null): void {
    for (const write of this.writes) {
      if ((shard ?? write.shard) === write.shard && (database ?? write.database) === write.database)
        write.mayBeLost = false;
    }
  }

  /** The end of the program is no part of the trial. Its last writes are still checked for loss. */
  stop(): void {
    this.isStopped = true;
  }
}
