/** Reads the reply to ROLE. */
import type { HostAndPort } from './address.js';
import type { Reply } from './reply.js';

export type RoleReport =
  | { readonly role: 'master'; readonly offset: number; readonly replicas: readonly HostAndPort[] }
  | { readonly role: 'replica'; readonly offset: number; readonly master: HostAndPort };

/** Returns null for an error, and for the reply of a sentinel. */
export function readRole(reply: Reply): RoleReport | null {
  if (!Array.isArray(reply)) return null;
  if (reply[0] === 'master' && Array.isArray(reply[2])) {
    const replicas = reply[2].flatMap((each) => (Array.isArray(each) ? addressOf(each[0], each[1]) : []));
    return { role: 'master', offset: Number(reply[1]), replicas };
  }
  const [master] = reply[0] === 'slave' ? addressOf(reply[1], reply[2]) : [];
  if (master === undefined) return null;
  return { role: 'replica', offset: reply[3] === 'connected' ? Number(reply[4]) : -1, master };
}

function addressOf(host: Reply | undefined, port: Reply | undefined): HostAndPort[] {
  return typeof host === 'string' && Number(port) > 0 ? [{ host, port: Number(port) }] : [];
}
