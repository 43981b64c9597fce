/**
 * The server's end of the channel to its member. It pushes one change notice for a topic, and the next one only after the member has read
 * that topic.
 */
import type { Client } from '../../engine/server/clients/client.js';
import { changeNotice, type ServerTopic } from './member-protocol.js';

export class MemberChannel {
  private client: Client | null = null;
  private readonly watched = new Set<ServerTopic>();

  /** Sends a status notice, because the member may have missed one on its previous connection. */
  attach(client: Client): void {
    if (client === this.client) return;
    this.client = client;
    this.watched.add('status');
    this.notify('status');
  }

  isWatched(topic: ServerTopic): boolean {
    return this.watched.has(topic);
  }

  markRead(topic: ServerTopic): void {
    this.watched.add(topic);
  }

  /** Writes the notice directly to the socket, so that it overtakes replies that wait for the disk. */
  notify(topic: ServerTopic): void {
    if (this.watched.delete(topic) && this.client?.closed === false)
      this.client.connection?.write(Buffer.from(`+${changeNotice(topic)}\r\n`));
  }
}
