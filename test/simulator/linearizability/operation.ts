/**
 * One operation of a client on one key, as the client saw it: when it was sent, when its result came, and the result.
 *
 * Registers hold the last value that was SET; all values are different. Lists grow by APPEND; all elements are
 * different.
 */

/** The client's knowledge about the effect of an operation. */
export type Outcome =
  /** It took effect between its start and its end. */
  | 'done'
  /** The server said that it did not execute the operation. */
  | 'refused'
  /** It may have taken effect, may take effect at any later time, or never. */
  | 'unknown';

interface Times {
  readonly client: string;
  readonly startMs: number;
  /** Infinity if the outcome is unknown. */
  readonly endMs: number;
  readonly outcome: Outcome;
}

export type Operation = Times &
  (
    | { readonly kind: 'read'; /** Null: the key does not exist. */ readonly value: string | null }
    | { readonly kind: 'set'; readonly value: string }
    | {
        readonly kind: 'append';
        readonly value: string;
        /** The length of the whole value after it, if the server replied. */
        readonly length: number | null;
      }
  );

/** The kind of a key: which operations change it. */
export type KeyKind = 'register' | 'list';

/** Whether `a` was complete before `b` was sent, so that `b` must see its effect. */
export function isBefore(a: Operation, b: Operation): boolean {
  return a.endMs < b.startMs;
}

/** `client-1 set v17 (3.200 s to 3.204 s)` */
export function describeOperation({ client, kind, value, startMs, endMs }: Operation): string {
  if (startMs === -Infinity) return client;
  const times = `${seconds(startMs)} to ${endMs === Infinity ? 'unknown' : seconds(endMs)}`;
  return `${client} ${kind} ${shorten(value)} (${times})`;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(4)} s`;
}

/** A list is told apart by its length and its last elements. */
function shorten(value: string | null): string {
  if (value === null) return 'nothing';
  return value.length <= 40 ? value : `...${value.slice(-30)} (${value.length} bytes)`;
}
