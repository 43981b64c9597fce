/** The operations of the clients with their outcomes. Times are monotonic milliseconds. */

/** Stands for the address of a server behind a proxy. */
export const PROXY = 'proxy';
/** The error of a command whose connection was closed before the reply, or that was still waiting at the end. */
export const NO_REPLY = 'NO_REPLY';

export interface Operation {
  readonly kind: 'write' | 'read';
  /** Number of the write; for a read, number of the write that it looks for. */
  readonly number: number;
  /** The index of the shard that has its key; null if that is not known. */
  readonly shard: number | null;
  /** Only of the user's program: the name of the command in upper case, with the digest of a script. */
  readonly command?: string;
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
      /** `host:port` of the server, or {@link PROXY}. */
      readonly server: string;
      /** Whether a read missed a write that had been acknowledged, or returned by a read, before this read was sent. */
      readonly isStale: boolean;
    }
  | {
      /** A redirection is part of the protocol: the client repeats the command. */
      readonly kind: 'failed' | 'redirected';
      /** Only of the user's program. */
      readonly server?: string;
      /** The code of an error reply (MOVED, CLUSTERDOWN, READONLY), or of a client error (TIMEOUT, CLOSED, ...). */
      readonly error: string;
    };

/** A command that has no reply yet. */
export interface Unanswered {
  readonly server: string;
  readonly command: string;
  readonly sentMs: number;
  /** Whether it reads or writes keys. */
  readonly isOperation: boolean;
}

/** A request to a sentinel for the master, or to a node for the slots. */
export interface LookUp {
  readonly server: string;
  readonly atMs: number;
}

/** Null unless the operation is an acknowledged write. */
export function writtenTo({ kind, outcome }: Operation): string | null {
  return kind === 'write' && outcome.kind === 'acknowledged' ? outcome.server : null;
}

/**
 * The operations that wait at the former master, and whose command has not reached another server. A client may have abandoned the
 * others without closing their connection.
 */
export function strandedAt(
  formerMaster: string,
  unanswered: readonly Unanswered[],
  movedCommands: ReadonlySet<string | undefined>,
): Unanswered[] {
  const elsewhere = new Set(
    unanswered.filter(({ server }) => server !== formerMaster).map(({ command }) => command),
  );
  return unanswered.filter(
    ({ server, command, isOperation }) =>
      server === formerMaster && isOperation && !movedCommands.has(command) && !elsewhere.has(command),
  );
}

const REGULAR_PARTS = 3;
const REGULAR_PART_MS = 330;

/**
 * The writes that a program has sent all through the last second before the fault. Each is expected again, because a consumer that
 * keeps polling would otherwise hide a producer that has died.
 */
export function regularWrites(operations: readonly Operation[], faultMs: number): string[] {
  const parts = new Map<string, Set<number>>();
  for (const operation of operations) {
    const { command, endMs } = operation;
    const part = Math.floor((faultMs - endMs) / REGULAR_PART_MS);
    if (command === undefined || writtenTo(operation) === null || part < 0 || part >= REGULAR_PARTS) continue;
    parts.set(command, (parts.get(command) ?? new Set<number>()).add(part));
  }
  return [...parts].filter(([, seen]) => seen.size === REGULAR_PARTS).map(([command]) => command);
}
