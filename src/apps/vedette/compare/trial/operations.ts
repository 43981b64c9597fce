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
  /** Only with `--exec`: the name of the command in upper case, with the digest of a script. */
  readonly command?: string;
  /** Only with `--exec`: the start of the key, up to the first part that has a digit. */
  readonly keyPrefix?: string;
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
      /** The server's address; only with `--exec`. */
      readonly server?: string;
      /** The code of an error reply (MOVED, CLUSTERDOWN, READONLY), or of a client error (TIMEOUT, CLOSED, ...). */
      readonly error: string;
    };

export interface PendingCommand {
  readonly server: string;
  readonly command: string;
  readonly sentMs: number;
  /** Whether the command reads or writes keys. */
  readonly isOperation: boolean;
}

/** A request to a sentinel for the master, or to a node for the slots. */
export interface MasterLookup {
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
  pendingCommands: readonly PendingCommand[],
  movedCommands: ReadonlySet<string | undefined>,
): PendingCommand[] {
  const elsewhere = new Set(
    pendingCommands.filter(({ server }) => server !== formerMaster).map(({ command }) => command),
  );
  return pendingCommands.filter(
    ({ server, command, isOperation }) =>
      server === formerMaster && isOperation && !movedCommands.has(command) && !elsewhere.has(command),
  );
}

const REGULAR_PARTS = 3;
const REGULAR_PART_MS = 330;
/** With more distinct key prefixes than this, the prefixes are names of users or sessions, and do not identify parts of the program. */
const MAX_KEY_PREFIXES = 12;

/** The kinds of work that an operation belongs to: `HSET`, and `HSET app:payments`. */
export function activitiesOf({ command, keyPrefix }: Operation): string[] {
  if (command === undefined) return [];
  return keyPrefix ? [command, `${command} ${keyPrefix}`] : [command];
}

/** The activities among a program's acknowledged writes before the fault, each with the times of these writes. */
export function writesBefore(operations: readonly Operation[], faultMs: number): Map<string, number[]> {
  const writes = operations.filter((each) => writtenTo(each) !== null && each.endMs <= faultMs);
  const prefixes = new Map<string | undefined, Set<string | undefined>>();
  for (const { command, keyPrefix } of writes) prefixes.getOrInsert(command, new Set()).add(keyPrefix);
  const times = new Map<string, number[]>();
  for (const write of writes) {
    const count = prefixes.get(write.command)!.size > MAX_KEY_PREFIXES ? 1 : Infinity;
    for (const activity of activitiesOf(write).slice(0, count))
      times.getOrInsert(activity, []).push(write.endMs);
  }
  return times;
}

/**
 * The activities that a program has kept up all through the last second before the fault. Each is expected again, because a consumer
 * that keeps polling would otherwise hide a producer that has died.
 */
export function regularWrites(operations: readonly Operation[], faultMs: number): string[] {
  const isRegular = (times: readonly number[]): boolean => {
    const parts = times.map((ms) => Math.floor((faultMs - ms) / REGULAR_PART_MS));
    return new Set(parts.filter((part) => part < REGULAR_PARTS)).size === REGULAR_PARTS;
  };
  return [...writesBefore(operations, faultMs)]
    .filter(([, times]) => isRegular(times))
    .map(([activity]) => activity);
}
