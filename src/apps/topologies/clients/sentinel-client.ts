/**
 * A Sentinel client. It writes to the master that its process's discovery has found and verified, and looks the master up again when the
 * connection closes.
 */
import type { ClientConnection } from '../../../client/connection.js';
import type { MasterDiscovery } from '../../../client/master-discovery.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import { sendCommand, type CommandResult, type WorkloadClient } from './client-connection.js';

const RETRY_DELAY_MS = 10;

export class SentinelClient implements WorkloadClient {
  private connection: ClientConnection | null = null;
  private retry: Timer | null = null;
  private isClosed = false;

  constructor(
    private readonly platform: Pick<Platform, 'timers'>,
    private readonly discovery: MasterDiscovery,
  ) {}

  /** Resolves when the client is connected for the first time. */
  async open(): Promise<void> {
    this.use(await this.discovery.connect());
  }

  command(args: readonly string[], callback: (result: CommandResult) => void): void {
    if (this.connection === null) callback({ kind: 'error', error: 'NO_CONNECTION' });
    else sendCommand(this.connection, args, callback);
  }

  close(): void {
    this.isClosed = true;
    this.retry?.cancel();
    this.connection?.close();
  }

  private use(connection: ClientConnection): void {
    if (this.isClosed) {
      connection.close();
      return;
    }
    this.connection = connection;
    connection.once('close', () => {
      this.connection = null;
      this.reconnect();
    });
  }

  private reconnect(): void {
    if (this.isClosed) return;
    this.discovery.connect().then(
      (connection) => this.use(connection),
      () => {
        if (!this.isClosed) this.retry = this.platform.timers.after(RETRY_DELAY_MS, () => this.reconnect());
      },
    );
  }
}
