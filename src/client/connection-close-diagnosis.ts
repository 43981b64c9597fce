/**
 * Forwards the events of an outgoing connection, and diagnoses why it closed. If a server closes a connection before it has sent anything,
 * the error usually does not give the reason.
 */
import type {
  Address,
  Connection,
  ConnectionHandler,
  ConnectOptions,
  Network,
} from '../base/platform/platform.js';

export abstract class ExplainingHandler implements ConnectionHandler {
  protected isConnected = false;
  private hasHeard = false;
  private hasPeerEnded = false;
  private connection: Connection | null = null;

  constructor(private readonly owner: ConnectionHandler) {}

  connect(network: Network, address: Address, options: ConnectOptions): Connection {
    this.connection = network.connect(address, options, this);
    return this.connection;
  }

  onConnect(): void {
    this.isConnected = true;
    this.owner.onConnect();
  }

  onData(chunk: Buffer): void {
    this.hasHeard = true;
    this.owner.onData(chunk);
  }

  onDrain(): void {
    this.owner.onDrain();
  }

  onEnd(): void {
    if (this.hasHeard) {
      this.owner.onEnd();
      return;
    }
    // The end is reported by `onClose`, with the reason.
    this.hasPeerEnded = true;
    this.connection?.destroy();
  }

  onClose(error: Error | null): void {
    const isSilent = this.isConnected && !this.hasHeard && (this.hasPeerEnded || error !== null);
    this.explain(error, isSilent, (explained) => this.owner.onClose(explained));
  }

  /** Ends the connection. Its owner gets no further events but `onClose`. */
  protected abandon(): void {
    this.connection?.destroy();
  }

  /**
   * @param isSilent the server closed the established connection without sending anything
   * @param callback receives the error for the owner
   */
  protected abstract explain(
    error: Error | null,
    isSilent: boolean,
    callback: (explained: Error | null) => void,
  ): void;
}

export function withConnect(network: Network, connect: Network['connect']): Network {
  return {
    connect,
    listen: (...args) => network.listen(...args),
    resolve: (...args) => network.resolve(...args),
  };
}
