/** The name by which a proxy knows a session: its id, and the end of the replication stream just before it was opened. */
import type { Identity } from '../../replication/identity.js';

export interface Token {
  readonly id: string;
  readonly replid: string;
  readonly offset: number;
}

/** Hexadecimal digits of a new id. Proxies use no session with another length, but stored sessions may have one. */
export const ID_LENGTH = 34;

const TOKEN = /^([0-9a-f]+):([0-9a-zA-Z]{40}):(\d{1,16})$/;

/** The first 30 bits of an id. A master gives no two of its sessions the same handle. */
export function handleOf(id: string): number {
  return Number.parseInt(id.slice(0, 8), 16) >>> 2;
}

export function formatToken({ id, replid, offset }: Token): string {
  return `${id}:${replid}:${offset}`;
}

export function parseToken(text: string): Token | null {
  const match = TOKEN.exec(text);
  return match === null ? null : { id: match[1], replid: match[2], offset: Number(match[3]) };
}

/**
 * Whether a master's history left the session's history before the session was opened. None of its commands is in that master's
 * dataset then. In all other cases an unknown session may have been forgotten.
 */
export function hasPartedBefore({ previous }: Identity, { replid, offset }: Token): boolean {
  return previous !== null && previous.replid === replid && previous.end <= offset + 1;
}
