/** A connection that is kept between queries and opened again after a failure. */
import type { HostAndPort } from './address.js';
import { ClientConnection, type ClientPlatform } from './connection.js';
import type { Credentials } from './credentials.js';

export class ReusableConnection {
  private current: ClientConnection | null = null;

  constructor(
    private readonly platform: ClientPlatform,
    readonly address: HostAndPort,
    private readonly credentials: Credentials,
    /** Timeout until the connection is ready. */
    private readonly timeoutMs: number,
  ) {}

  open(): ClientConnection {
    // Check for a closed connection, because the callbacks of a failed one may already send a new query.
    if (this.current !== null && !this.current.isClosed) return this.current;
    return (this.current = new ClientConnection(this.platform, {
      address: this.address,
      ...this.credentials,
      connectTimeoutMs: this.timeoutMs,
    }));
  }

  close(): void {
    this.current?.close();
  }
}
