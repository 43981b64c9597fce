/**
 * The record of all that the user's program has sent and got.
 *
 * No data can show whether an arbitrary write has survived. So each write is followed, in the same packet, by a marker: a SETBIT of
 * its own number in a key of the same shard. A server replicates and logs the two together, so the write is lost if its bit is.
 */
import type { Library } from '../results.js';
import type { Connections, Operation } from '../trial/operations.js';

export const MARKER_PREFIX = 'vedette:acknowledged:';

export interface Write {
  readonly number: number;
  /** The shard of the write; null if it is unknown, in which case the write has no marker. */
  readonly shard: number | null;
  readonly database: number;
  /** The command, and the start of its first key. */
  readonly activity: string;
  /** Equal for writes with the same bytes; null if running this write twice is harmless. */
  readonly digest: string | null;
  /** The kind of reply that the program has got; null without one. */
  reply: 'success' | 'error' | null;
  /** Whether the program got a success reply for the write, and the write may have changed data. */
  mayBeLost: boolean;
  /** Only if it repeats a write without a reply: the server's counts of changes before it and after its marker. */
  readonly changeCounts: number[];
  /** Whether the server has acknowledged the marker too. */
  isMarked: boolean;
}

export interface TrafficSource {
  readonly shardCount: number;
  shardOf(key: string): number;
  nowMs(): number;
  /** SHA-1, in hexadecimal digits. */
  digestOf(bytes: Buffer | string): string;
  /** Replaces the members' addresses with those that the program must use. Absent if they are the same. */
  translate?(reply: string): string;
}

export class RecordedTraffic {
  readonly operations: Operation[] = [];
  readonly writes: Write[] = [];
  /** The digests of the writes that have got no reply, and have not succeeded since. */
  readonly unanswered = new Set<string | null>();
  readonly errorReplies = new Map<string, number>();
  /** The key with the markers of each shard. */
  readonly markerKeys: readonly string[];
  /** Writes on connections whose replies cannot be told apart, such as those of a subscriber in RESP2. */
  unpairedWrites = 0;
  /** The number of connections so far. */
  connectionCount = 0;
  readonly lookUps: Connections['lookUps'] = [];
  readonly libraries = new Map<string, Library>();
  private isStopped = false;

  constructor(readonly source: TrafficSource) {
    this.markerKeys = Array.from({ length: source.shardCount }, (_, shard) => {
      for (let tag = 0; ; tag++)
        if (source.shardOf(`${MARKER_PREFIX}${tag}`) === shard) return `${MARKER_PREFIX}${tag}`;
    });
  }

  beginWrite(sent: Pick<Write, 'shard' | 'database' | 'activity' | 'digest'>): Write {
    const number = this.writes.length;
    this.writes.push({ number, reply: null, mayBeLost: false, isMarked: false, changeCounts: [], ...sent });
    return this.writes[number];
  }

  finish(operation: Omit<Operation, 'client' | 'endMs'>): void {
    if (this.isStopped && operation.outcome.kind !== 'acknowledged') return;
    this.operations.push({ client: 0, endMs: this.source.nowMs(), ...operation });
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

  /** The errors at the end of the program are no part of the trial. Its last writes are still checked for loss. */
  stop(): void {
    this.isStopped = true;
  }
}
