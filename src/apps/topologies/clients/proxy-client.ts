/** A client that knows only the address of the proxy. It has one connection, and no time limit for a command. */
import type { HostAndPort } from '../../../client/address.js';
import { ClientConnection, type ClientPlatform } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import { sendCommand, type CommandResult, type WorkloadClient } from './client-connection.js';

/** Stands for the address of a server behind a proxy. */
export const PROXY = 'proxy';

export class ProxyClient implements WorkloadClient {
  private connection: ClientConnection | null = null;

  constructor(
    private readonly platform: ClientPlatform,
    private readonly address: HostAndPort,
    private readonly credentials: Credentials,
  ) {}

  command(args: readonly string[], callback: (result: CommandResult) => void): void {
    this.connection ??= this.connect();
    const named = (result: CommandResult): CommandResult =>
      result.kind === 'reply' ? { ...result, server: PROXY } : result;
    sendCommand(this.connection, args, (result) => callback(named(result)), null);
  }

  close(): void {
    this.connection?.close();
  }

  private connect(): ClientConnection {
    const connection = new ClientConnection(this.platform, {
      address: this.address,
      ...this.credentials,
    });
    return connection.once('close', () => (this.connection = null));
  }
}
