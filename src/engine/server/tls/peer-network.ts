/** The network for connections between servers: TLS if a directive says so, plain otherwise. */
import type {
  Address,
  Connection,
  ConnectionHandler,
  ConnectOptions,
  ListenOptions,
  Network,
  Resolution,
  ResolveCallback,
} from '../../../base/platform/platform.js';
import type { TlsClientSettings } from '../../../base/platform/tls.js';

export class PeerNetwork implements Network {
  constructor(
    private readonly below: Network,
    /** The settings for the next connection; null: it is plain. */
    private readonly settings: () => TlsClientSettings | null,
  ) {}

  listen(
    address: Address,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
    onReady: Parameters<Network['listen']>[3],
  ): void {
    this.below.listen(address, options, onConnection, onReady);
  }

  connect(address: Address, options: ConnectOptions, handler: ConnectionHandler): Connection {
    const tls = this.settings();
    return this.below.connect(address, tls === null ? options : { ...options, tls }, handler);
  }

  resolve(host: string, callback: ResolveCallback): Resolution {
    return this.below.resolve(host, callback);
  }
}
