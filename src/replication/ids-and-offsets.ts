/**
 * Replication ids and offsets: the history that a dataset belongs to, and the position in it. Pure.
 *
 * The rules are those of PSYNC2. An id names one history. A promotion begins a new history with a new id, and the old id
 * stays valid up to the offset of the promotion.
 */
import { toLowerAscii } from '../base/resp/ascii.js';

declare const offsetBrand: unique symbol;
declare const replicationIdBrand: unique symbol;

/**
 * A position in a replication stream: the number of bytes up to and including it. The first byte has offset 1. A replica at offset X has
 * all bytes up to X and requests X + 1.
 */
export type Offset = number & { readonly [offsetBrand]: true };

/** The name of one history of writes: 40 lower-case hexadecimal characters. */
export type ReplicationId = string & { readonly [replicationIdBrand]: true };

/** The id that INFO and logs show if there is no previous history. */
export const NO_REPLICATION_ID = '0'.repeat(40);

/** The offset before the first byte. */
export const START = 0 as Offset;

/** Rejects anything but a safe integer, because additions to a larger number can have no effect. */
export function toOffset(value: number): Offset {
  if (!Number.isSafeInteger(value)) throw new RangeError(`replication offset out of range: ${value}`);
  return value as Offset;
}

export function advance(offset: Offset, bytes: number): Offset {
  return toOffset(offset + bytes);
}

const REPLICATION_ID = /^[0-9a-zA-Z]{40}$/;

export function parseReplicationId(text: string): ReplicationId | null {
  return REPLICATION_ID.test(text) ? (text as ReplicationId) : null;
}

/** @param hex returns that many random hexadecimal characters */
export function randomReplicationId(hex: (length: number) => string): ReplicationId {
  return hex(40) as ReplicationId;
}

/** The history that the present one continues. Its replicas can resume here if they have nothing from `end` on. */
export interface PreviousHistory {
  readonly replid: ReplicationId;
  /** The first offset that the current history does not share with this one (INFO's `second_repl_offset`). */
  readonly end: Offset;
}

/** The ids for which a server accepts PSYNC. */
export interface Identity {
  readonly replid: ReplicationId;
  readonly previous: PreviousHistory | null;
  /** The histories before `previous`, the newest first. Redis forgets them. */
  readonly earlier: readonly PreviousHistory[];
}

/** Each promotion and each start of a master adds one earlier history. */
const MAX_EARLIER_HISTORIES = 64;

/** A history without a previous one: at start, when the first backlog is created, after a full resynchronization. */
export function newHistory(replid: ReplicationId, earlier: readonly PreviousHistory[] = []): Identity {
  return { replid, previous: null, earlier };
}

/**
 * Continues a history under another id: at a promotion, or when a master replies `+CONTINUE` with a new id.
 * @param at the last offset that both histories share
 */
export function branchOff(identity: Identity, replid: ReplicationId, at: Offset): Identity {
  const earlier = forksOf(identity).slice(0, MAX_EARLIER_HISTORIES);
  return { replid, previous: { replid: identity.replid, end: advance(at, 1) }, earlier };
}

/** All histories from which the current one has branched off, the newest first. */
export function forksOf({ previous, earlier }: Identity): readonly PreviousHistory[] {
  return previous === null ? earlier : [previous, ...earlier];
}

/** The first offset that is not shared with the history `replid`: Infinity for the current id, null for an unknown one. */
export function sharedEnd(identity: Identity, replid: string): number | null {
  if (isSameId(replid, identity.replid)) return Infinity;
  return forksOf(identity).find((fork) => isSameId(fork.replid, replid))?.end ?? null;
}

function isSameId(first: string, second: string): boolean {
  return first === second || toLowerAscii(first) === toLowerAscii(second);
}
