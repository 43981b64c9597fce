/** The token by which a proxy identifies a session: its id, and the end of the replication stream just before it was opened. */
import type { Identity } from '../../replication/ids-and-offsets.js';

export interface SessionToken {
  readonly id: string;
  readonly replid: string;
  readonly offset: number;
}

/** The hexadecimal digits of a new id. Proxies use only ids of this length, but stored sessions may have other lengths. */
export const ID_LENGTH = 34;

const TOKEN = /^([0-9a-f]+):([0-9a-zA-Z]{40}):(\d{1,16})$/;

/** A session's *handle* is the first 30 bits of its id. A master never gives two of its sessions the same handle. */
export function handleOf(id: string): number {
  return Number.parseInt(id.slice(0, 8), 16) >>> 2;
}

export function formatToken({ id, replid, offset }: SessionToken): string {
  return `${id}:${replid}:${offset}`;
}

export function parseToken(text: string): SessionToken | null {
  const match = TOKEN.exec(text);
  return match === null ? null : { id: match[1], replid: match[2], offset: Number(match[3]) };
}

/**
 * Whether a master's history diverged from the session's history before the session was opened, so that none of its commands is in that
 * master's dataset. In all other cases an unknown session may have been forgotten.
 */
export function hasDivergedBefore({ previous }: Identity, { replid, offset }: SessionToken): boolean {
  return previous !== null && previous.replid === replid && previous.end <= offset + 1;
}
