/** Adds the connection to each event of a link, because a late event of an old connection must not affect the new one. */
import type { Connection, ConnectionHandler } from '../../base/platform/platform.js';

interface LinkEvents {
  onConnected(connection: Connection): void;
  onData(connection: Connection, chunk: Buffer): void;
  onClosed(connection: Connection, error: Error | null): void;
}

export class LinkHandler implements ConnectionHandler {
  connection: Connection | null = null;

  constructor(private readonly link: LinkEvents) {}

  onConnect(): void {
    if (this.connection !== null) this.link.onConnected(this.connection);
  }

  onData(chunk: Buffer): void {
    if (this.connection !== null) this.link.onData(this.connection, chunk);
  }

  onDrain(): void {}

  onEnd(): void {
    this.connection?.destroy();
  }

  onClose(error: Error | null): void {
    if (this.connection !== null) this.link.onClosed(this.connection, error);
  }
}
