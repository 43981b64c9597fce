/** The server's end of the channel to its member. It pushes one notice for a topic, and the next one when the member has read that topic. */
import type { Client } from '../../engine/server/clients/client.js';
import { changeNotice, type ServerTopic } from './protocol.js';

export class MemberChannel {
  private client: Client | null = null;
  private readonly watched = new Set<ServerTopic>();

  /** The member may have missed a notice since it has read the status on an earlier connection. */
  attach(client: Client): void {
    if (client === this.client) return;
    this.client = client;
    this.watched.add('status');
    this.notify('status');
  }

  isWatched(topic: ServerTopic): boolean {
    return this.watched.has(topic);
  }

  noteRead(topic: ServerTopic): void {
    this.watched.add(topic);
  }

  /** The notice passes the replies that wait for a disk. */
  notify(topic: ServerTopic): void {
    if (this.watched.delete(topic) && this.client?.closed === false)
      this.client.connection?.write(Buffer.from(`+${changeNotice(topic)}\r\n`));
  }
}
