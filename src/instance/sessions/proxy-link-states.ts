/** Describes the state of a connection at the server, for a proxy that receives nothing on it or has lost it. */
import type { Clients } from '../../engine/server/clients/clients.js';

export function linkStateOf(clients: Clients, id: number): string {
  const reason = clients.dismissalOf(id);
  if (reason !== undefined) return `dismissed ${reason}`;
  const client = clients.find(id);
  if (client === undefined) return 'gone';
  if (client.waitList !== null) return 'waiting queued';
  const holdsReplies = client.heldBytes > 0 || (client.reply.pendingBytes > 0 && !client.isStalled);
  const isWaiting = client.blocked !== null || client.postponed !== null || holdsReplies;
  return isWaiting ? 'waiting' : `open ${client.totalBytesIn}`;
}
