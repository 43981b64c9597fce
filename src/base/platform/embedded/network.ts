/** The Network of an embedded process: the machine's network, with the faults of the links and of the process. */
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
import { EmbeddedConnection } from './connection.js';
import type { EmbeddedLinks, ConnectionOwner } from './embedded-links.js';

export interface NetworkOwner extends ConnectionOwner {
  run(code: () => void): void;
  /** Whether a path is on a disk in memory, where a socket's file cannot exist. */
  isInMemory(path: string): boolean;
}

type ReadyCallback = (error: NodeJS.ErrnoException | null, listener: Listener | null) => void;

export class EmbeddedNetwork implements Network {
  private readonly listeners = new Set<Listener>();
  private readonly resolutions = new Set<Resolution>();

  constructor(
    private readonly owner: NetworkOwner,
    private readonly machine: Network,
    private readonly links: EmbeddedLinks,
  ) {}

  listen(
    address: Address,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
    onReady: ReadyCallback,
  ): void {
    if ('path' in address && this.owner.isInMemory(address.path)) {
      // A Unix socket on a disk in memory only serves as a lock, which its owner gets. No program can connect to it.
      this.owner.post(() => onReady(null, { address, close: () => undefined }));
      return;
    }
    this.machine.listen(
      address,
      options,
      (accepted) => this.accept(accepted, onConnection),
      (error, listener) => this.bound(error, listener, onReady),
    );
  }

  connect(address: Address, options: ConnectOptions, handler: ConnectionHandler): Connection {
    return EmbeddedConnection.open(this.owner, this.links, address, handler, (below) =>
      this.machine.connect(address, options, below),
    );
  }

  resolve(host: string, callback: ResolveCallback): Resolution {
    const below = this.machine.resolve(host, (...result) => {
      this.resolutions.delete(below);
      this.owner.run(() => callback(...result));
    });
    this.resolutions.add(below);
    return {
      cancel: () => {
        this.resolutions.delete(below);
        below.cancel();
      },
    };
  }

  /** Called when the process stops or continues. */
  ownerChanged(): void {
    for (const connection of this.links.connectionsOf(this.owner)) connection.continueIfPossible();
  }

  /**
   * Called when the process has ended: closes its listeners, and closes its connections or resets them as a crash does.
   */
  abandon(how: 'reset' | 'end'): void {
    for (const listener of this.listeners) listener.close();
    this.listeners.clear();
    for (const resolution of this.resolutions) resolution.cancel();
    for (const connection of this.links.connectionsOf(this.owner)) connection[how]();
  }

  private bound(
    error: NodeJS.ErrnoException | null,
    listener: Listener | null,
    onReady: ReadyCallback,
  ): void {
    if (!this.owner.isAlive) {
      listener?.close();
      return;
    }
    if (listener !== null) {
      this.listeners.add(listener);
      if ('port' in listener.address) this.links.listens(this.owner.name, listener.address.port);
    }
    this.owner.run(() => onReady(error, listener === null ? null : this.wrapListener(listener)));
  }

  private wrapListener(listener: Listener): Listener {
    const close = (): void => {
      this.listeners.delete(listener);
      listener.close();
    };
    return { address: listener.address, close };
  }

  /** The kernel accepts connections for a stopped process, too. The process gets them when it continues. */
  private accept(accepted: Connection, onConnection: (connection: Connection) => void): void {
    const connection = EmbeddedConnection.accept(this.owner, this.links, accepted);
    if (!this.owner.isAlive) connection.reset();
    else this.owner.run(() => onConnection(connection));
  }
}
