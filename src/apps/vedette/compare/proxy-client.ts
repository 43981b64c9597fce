/** A client that knows only the address of the proxy. It has one connection, and no time limit for a command. */
import { ClientConnection, type ClientPlatform } from '../../../client/connection.js';
import type { Credentials } from '../../../client/credentials.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { askOn } from './client-connection.js';
import type { Answer, WorkloadClient } from './workload.js';

export class ProxyClient implements WorkloadClient {
  private connection: ClientConnection | null = null;

  /** @param firstMaster `host:port`; the outcomes name it as their server until the proxy has another master */
  constructor(
    private readonly platform: ClientPlatform,
    private readonly proxy: TopologyProxy,
    private readonly firstMaster: string,
    private readonly credentials: Credentials,
  ) {}

  command(args: readonly string[], callback: (answer: Answer) => void): void {
    this.connection ??= this.connect();
    const named = (answer: Answer): Answer =>
      answer.kind === 'reply' && this.proxy.failovers === 0
        ? { ...answer, server: this.firstMaster }
        : answer;
    askOn(this.connection, args, (answer) => callback(named(answer)), null);
  }

  close(): void {
    this.connection?.close();
  }

  private connect(): ClientConnection {
    const connection = new ClientConnection(this.platform, {
      address: this.proxy.address,
      ...this.credentials,
    });
    return connection.once('close', () => (this.connection = null));
  }
}
