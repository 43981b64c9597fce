/** A client that knows only the address of the proxy. It has one connection, and no time limit for a command. */
import type { HostAndPort } from '../../../../client/address.js';
import { ClientConnection, type ClientPlatform } from '../../../../client/connection.js';
import type { Credentials } from '../../../../client/credentials.js';
import { PROXY } from '../trial/operations.js';
import { askOn } from './client-connection.js';
import type { Answer, WorkloadClient } from './workload.js';

export class ProxyClient implements WorkloadClient {
  private connection: ClientConnection | null = null;

  constructor(
    private readonly platform: ClientPlatform,
    private readonly address: HostAndPort,
    private readonly credentials: Credentials,
  ) {}

  command(args: readonly string[], callback: (answer: Answer) => void): void {
    this.connection ??= this.connect();
    const named = (answer: Answer): Answer =>
      answer.kind === 'reply' ? { ...answer, server: PROXY } : answer;
    askOn(this.connection, args, (answer) => callback(named(answer)), null);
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
