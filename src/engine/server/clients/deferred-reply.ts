/** The reply to a command whose work calls back, either synchronously or in a later turn. */
import type { Client } from './client.js';

export class DeferredReply {
  private isDue = true;

  constructor(private readonly client: Client) {}

  /** Does nothing if the client has had its reply, or has stopped waiting. */
  send(write: () => void): void {
    if (!this.isDue) return;
    this.isDue = false;
    write();
    const { client } = this;
    if (client.blocked !== null) client.server.blocking.release(client);
  }

  /** Blocks the client, unless the reply was already sent. */
  wait(): void {
    if (!this.isDue) return;
    this.client.server.blocking.block(this.client, 0, null, () => {
      this.isDue = false;
    });
  }
}
