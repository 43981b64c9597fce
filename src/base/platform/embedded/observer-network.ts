/**
 * The network of code that observes embedded processes from the same process. Faults do not apply to its connections.
 */
import type {
  Address,
  Connection,
  ConnectionHandler,
  ConnectOptions,
  Listener,
  ListenOptions,
  Network,
  Resolution,
  ResolveCallback,
} from '../platform.js';
import type { EmbeddedLinks } from './embedded-links.js';

export class ObserverNetwork implements Network {
  constructor(
    private readonly machine: Network,
    private readonly links: EmbeddedLinks,
  ) {}

  listen(
    address: Address,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
    onReady: (error: NodeJS.ErrnoException | null, listener: Listener | null) => void,
  ): void {
    this.machine.listen(address, options, onConnection, onReady);
  }

  connect(address: Address, options: ConnectOptions, handler: ConnectionHandler): Connection {
    const { links } = this;
    const connection: Connection = this.machine.connect(address, options, {
      onConnect: () => {
        // The accepting side learns from this that the connection does not come from an outside program.
        links.opened(connection);
        handler.onConnect();
      },
      onData: (chunk) => handler.onData(chunk),
      onDrain: () => handler.onDrain(),
      onEnd: () => handler.onEnd(),
      onClose: (error) => {
        links.closed(connection);
        handler.onClose(error);
      },
    });
    return connection;
  }

  resolve(host: string, callback: ResolveCallback): Resolution {
    return this.machine.resolve(host, callback);
  }
}
