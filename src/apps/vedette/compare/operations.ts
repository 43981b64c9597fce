/** The operations of the clients with their outcomes. Times are monotonic milliseconds. */

export interface Operation {
  readonly kind: 'write' | 'read';
  /** Number of the write; for a read, number of the write that it looks for. */
  readonly number: number;
  /** Index of the client. */
  readonly client: number;
  /** The scheduled time, even if the client could not send the operation then. */
  readonly dueMs: number;
  readonly endMs: number;
  readonly outcome: Outcome;
}

export type Outcome =
  | {
      readonly kind: 'acknowledged';
      /** `host:port` of the server. */
      readonly server: string;
      /** Whether a read missed a write that had been acknowledged, or returned by a read, before this read was sent. */
      readonly isStale: boolean;
    }
  | {
      readonly kind: 'failed';
      /** The code of an error reply (MOVED, CLUSTERDOWN, READONLY), or of a client error (TIMEOUT, CLOSED, ...). */
      readonly error: string;
    };

/** Each key is unique, and the keys are spread over all slots. */
export function keyOf(number: number): string {
  return `write:${number}`;
}

/** The value of the write. */
export function valueOf(number: number): string {
  return `value ${number}`;
}

/** How often a write has taken effect, by the value of its key. Only APPEND shows more than once. */
export function runsOf(number: number, value: unknown): number {
  const once = valueOf(number);
  if (typeof value !== 'string') return 0;
  const runs = Math.floor(value.length / once.length);
  return value === once.repeat(runs) ? runs : 0;
}
