/** The operations of the clients with their outcomes. Times are monotonic milliseconds. */
import type { Stuck } from '../results.js';

export { PROXY } from '../../../topologies/clients/proxy-client.js';
/** The error of a command whose connection was closed before the reply, or that was still waiting at the end. */
export const NO_REPLY = 'NO_REPLY';

export interface Operation {
  readonly kind: 'write' | 'read' | 'publish' | 'subscribe';
  /** Number of the write; for a read, number of the write that it looks for. */
  readonly number: number;
  /** The index of the shard that has its key; null if that is not known. */
  readonly shard: number | null;
  /** Only with `--exec`: the name of the command in upper case, with the digest of a script. */
  readonly command?: string;
  /** Only with `--exec`: the start of the key, up to the first part that has a digit. */
  readonly keyPrefix?: string;
  /** Only with `--exec`: the `id` of its {@link Link}. */
  readonly connection?: number;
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

export interface PendingCommand extends Pick<Operation, 'kind' | 'shard' | 'keyPrefix'> {
  readonly command: string;
  readonly sentMs: number;
  readonly isBlocking: boolean;
}

/** A connection of the user's program to a server or a proxy. */
export interface Link {
  readonly id: number;
  readonly server: string;
  /** The address of the member's server, if the connection goes to the proxy of a member of `vedette serve`. */
  readonly member?: string;
  readonly openedMs: number;
  readonly closedMs: number | null;
  /** Whether it has had any operation. */
  readonly hasWorked: boolean;
  /** Its subscriptions, also after its end, and the operations that wait for their reply. */
  readonly pending: readonly PendingCommand[];
}

/** A part of the program that has not been seen to follow. Without `stuck` or `idle` it is only worth waiting for. */
export interface Lag {
  /** The time of the first attempt, from which the client's time counts. */
  readonly sinceMs: number;
  /** What the clients are seen to do instead of following. */
  readonly stuck?: Stuck;
  /** The work of a connection that has not been used again, so that the trial cannot tell whether it follows. */
  readonly idle?: string;
  /** The work of such a connection if its pool has followed, or if the program had closed it before the fault. */
  readonly spare?: string;
}

/** What the relays see of the user's program. */
export interface Connections {
  readonly links: readonly Link[];
  /** Its requests to a sentinel for the master, or to a node for the slots. */
  readonly lookUps: { readonly server: string; readonly atMs: number }[];
}

export function stuckInPart(sinceMs: number, state: Stuck['state'], detail: string): Lag {
  return { sinceMs, stuck: { state, detail, isPartial: true } };
}

/** Null unless the operation is an acknowledged write. */
export function writtenTo({ kind, outcome }: Operation): string | null {
  return kind === 'write' && outcome.kind === 'acknowledged' ? outcome.server : null;
}

const REGULAR_PARTS = 3;
const REGULAR_PART_MS = 330;
/** With more distinct key prefixes than this, the prefixes are names of users or sessions, and do not identify parts of the program. */
const MAX_KEY_PREFIXES = 12;

type Work = Pick<Operation, 'command' | 'keyPrefix'>;

/** The kinds of work that an operation belongs to: `HSET`, and `HSET app:payments`. */
export function activitiesOf({ command, keyPrefix }: Work): string[] {
  if (command === undefined) return [];
  return keyPrefix ? [command, `${command} ${keyPrefix}`] : [command];
}

/** What a program did before the fault. */
export class Routine {
  /** The activities of its acknowledged operations. */
  readonly activities: readonly string[];
  /**
   * Those that it has kept up all through the last second. Each is expected again, because a consumer that keeps polling would otherwise
   * hide a producer that has died.
   */
  readonly regular: readonly string[];
  private readonly prefixes = new Map<string | undefined, Set<string | undefined>>();

  constructor(operations: readonly Operation[], faultMs: number) {
    const before = operations.filter(
      ({ outcome, endMs }) => outcome.kind === 'acknowledged' && endMs <= faultMs,
    );
    for (const { command, keyPrefix } of before) this.prefixes.getOrInsert(command, new Set()).add(keyPrefix);
    const sent = before.filter(({ command }) => command !== undefined);
    const byActivity = Map.groupBy(sent, (each) => this.activityOf(each));
    this.activities = [...byActivity.keys()];
    this.regular = this.activities.filter((activity) => {
      const parts = byActivity
        .get(activity)!
        .map(({ endMs }) => Math.floor((faultMs - endMs) / REGULAR_PART_MS));
      return new Set(parts.filter((part) => part < REGULAR_PARTS)).size === REGULAR_PARTS;
    });
  }

  /** The most specific activity that identifies a part of the program. */
  activityOf(work: Work): string {
    const isSpecific = (this.prefixes.get(work.command)?.size ?? Infinity) <= MAX_KEY_PREFIXES;
    return activitiesOf(work).at(isSpecific ? -1 : 0) ?? '';
  }
}
