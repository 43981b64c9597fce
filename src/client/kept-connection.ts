/** A connection that is kept between queries and opened again after a failure. */
import type { HostAndPort } from './address.js';
import { ClientConnection, type ClientPlatform } from './connection.js';
import type { Credentials } from './credentials.js';

export class KeptConnection {
  private current: ClientConnection | null = null;

  constructor(
    private readonly platform: ClientPlatform,
    readonly address: HostAndPort,
    private readonly credentials: Credentials,
    /** Timeout until the connection is ready. */
    private readonly timeoutMs: number,
  ) {}

  open(): ClientConnection {
    if (this.current !== null) return this.current;
    const connection = new ClientConnection(this.platform, {
      address: this.address,
      ...this.credentials,
      connectTimeoutMs: this.timeoutMs,
    });
    this.current = connection;
    connection.once('close', () => (this.current = null));
    return connection;
  }

  close(): void {
    this.current?.close();
  }
}
