/**
 * The connection over which another master sends the keys of slots. Its commands run like those of other clients, so that they reach this
 * node's AOF and replicas, and wait while this node pauses writes. But expired keys stay visible to them, because the source decides when a
 * key expires.
 */
import type { ConnectionHandler } from '../../base/platform/platform.js';
import type { OutputBuffer } from '../../base/resp/output-buffer.js';
import type { Client } from '../../engine/server/clients/client.js';

export class InboundImportConnection implements ConnectionHandler {
  constructor(private readonly client: Client) {
    const { connection } = client;
    if (connection === null) throw new Error('a slot import needs a connection');
    connection.handler = this;
    client.isImportingSlots = true;
    client.isAsking = true;
    client.noEvict = true;
    client.onResume = this.resume;
    client.replyMode = 'off';
  }

  /** Writes a reply to the source. The other commands get none. */
  respond(write: (reply: OutputBuffer) => void): void {
    const { client } = this;
    const { reply } = client;
    reply.isMuted = client.closed;
    write(reply);
    reply.isMuted = true;
    client.scheduleFlush();
  }

  onConnect(): void {
    this.client.onConnect();
  }

  onData(chunk: Buffer): void {
    this.withExpiredKeysVisible(() => this.client.onData(chunk));
    this.client.readAgainNextTurn();
  }

  onDrain(): void {
    this.client.onDrain();
  }

  onEnd(): void {
    this.client.close();
  }

  onClose(): void {
    this.client.close();
  }

  private readonly resume = (): void => {
    const { client } = this;
    client.onResume = null;
    this.withExpiredKeysVisible(() => client.resume());
    client.onResume = this.resume;
  };

  private withExpiredKeysVisible(execute: () => void): void {
    const { keyspace } = this.client.server;
    const { expiryMode } = keyspace;
    keyspace.expiryMode = 'see';
    execute();
    // Restoring the saved mode is safe, because no command on this connection can change the role.
    keyspace.expiryMode = expiryMode;
  }
}
