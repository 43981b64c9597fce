/** The Network of a virtual process. */
import { DnsCache, movedError } from '../../dns-cache.js';
import { isNumericAddress } from '../../ip-address.js';
import type {
  Address,
  AddressBook,
  Connection,
  ConnectionHandler,
  ConnectOptions,
  Listener,
  ListenOptions,
  Network,
  Resolution,
  ResolveCallback,
} from '../../platform.js';
import type { VirtualProcess } from '../virtual-process.js';
import { systemError } from '../system-error.js';
import { ConnectionEnd, type EndAddress } from './connection-end.js';
import { Handshake } from './handshake.js';
import { VirtualListener } from './listener.js';
import type { VirtualNetwork } from './network.js';

type ReadyCallback = (error: NodeJS.ErrnoException | null, listener: Listener | null) => void;

const DEFAULT_BACKLOG = 511;
const MAX_PORT = 65_535;
const NO_END: EndAddress = { address: '', port: 0 };

export class ProcessNetwork implements Network {
  private readonly names: DnsCache;

  constructor(private readonly owner: VirtualProcess) {
    this.names = new DnsCache(
      (name, callback) => this.world.names.lookUp(owner, name, callback),
      owner.timers,
      owner.clock,
    );
  }

  listen(
    address: Address,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
    onReady: ReadyCallback,
  ): void {
    const { owner } = this;
    if (!owner.isAlive) return;
    const outcome = this.bind(address, options, onConnection);
    owner.post(() => {
      if (outcome instanceof VirtualListener) onReady(null, outcome);
      else onReady(outcome, null);
    });
  }

  connect(address: Address, options: ConnectOptions, handler: ConnectionHandler): Connection {
    const connection = new ConnectionEnd(this.owner, handler, NO_END, NO_END, 'path' in address, true);
    if (!this.owner.isAlive) connection.abandon('vanish');
    else if ('path' in address || isNumericAddress(address.host)) this.dial(connection, address, options);
    else this.dialByName(connection, address, options);
    return connection;
  }

  resolve(host: string, callback: ResolveCallback): Resolution {
    if (!isNumericAddress(host)) return this.names.resolveOne(host, callback);
    return this.owner.timers.after(0, () => callback(null, host, false, [host]));
  }

  useAddressBook(book: AddressBook): void {
    this.names.book = book;
  }

  private dialByName(
    connection: ConnectionEnd,
    { host: name, port }: { readonly host: string; readonly port: number },
    options: ConnectOptions,
  ): void {
    this.names.resolve(
      name,
      (error, [host]) => {
        if (error !== null) connection.fail(error);
        else if (connection.isConnecting) this.dial(connection, { host, port }, options);
      },
      () => {
        if (connection.isConnecting) connection.fail(movedError(name));
      },
    );
  }

  private dial(connection: ConnectionEnd, target: Address, options: ConnectOptions): void {
    const remote: EndAddress =
      'path' in target ? { address: target.path, port: 0 } : { address: target.host, port: target.port };
    const local = this.localEnd(target, options);
    connection.setAddresses(local, remote);
    const error = this.immediateError(target, options);
    if (error !== null) connection.fail(error);
    else this.startHandshake(connection, local, remote, target);
  }

  private get world(): VirtualNetwork {
    return this.owner.world.network;
  }

  private bind(
    address: Address,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
  ): VirtualListener | NodeJS.ErrnoException {
    const { host } = this.owner;
    if ((options.tls?.settings() ?? null) !== null) return systemError('ENOTSUP', 'listen', 'TLS');
    let bound = this.numeric(address);
    if ('port' in bound) {
      if (!isPort(bound.port)) return systemError('ERR_SOCKET_BAD_PORT', 'listen', String(bound.port));
      if (!this.isLocalAddress(bound.host)) return systemError('EADDRNOTAVAIL', 'listen', bound.host);
      if (bound.port === 0) bound = { host: bound.host, port: host.ephemeralPort() };
    }
    if (this.world.isTaken(host, bound)) return systemError('EADDRINUSE', 'listen', JSON.stringify(bound));
    const listener = new VirtualListener(this.owner, bound, options.backlog ?? DEFAULT_BACKLOG, onConnection);
    this.world.addListener(listener);
    return listener;
  }

  /** The reason why a connection attempt fails before anything is sent, or null. */
  private immediateError(target: Address, options: ConnectOptions): NodeJS.ErrnoException | null {
    const { host } = this.owner;
    if (options.tls !== undefined) return systemError('ENOTSUP', 'connect', 'TLS');
    if ('path' in target) {
      const listening = this.world.listenerAt(host, target) !== null;
      return listening ? null : systemError('ENOENT', 'connect', target.path);
    }
    if (!isPort(target.port)) return systemError('ERR_SOCKET_BAD_PORT', 'connect', String(target.port));
    const source = options.sourceAddress;
    if (source !== undefined && !this.isLocalAddress(source))
      return systemError('EADDRNOTAVAIL', 'bind', source);
    return null;
  }

  private startHandshake(
    connection: ConnectionEnd,
    local: EndAddress,
    remote: EndAddress,
    target: Address,
  ): void {
    const { host } = this.owner;
    const targetHost = 'path' in target ? host : this.world.hostAt(target.host, host);
    new Handshake(connection, local, remote, target, targetHost).start();
  }

  private localEnd(target: Address, options: ConnectOptions): EndAddress {
    if ('path' in target) return { address: target.path, port: 0 };
    const { host } = this.owner;
    const isLoopback = this.world.hostAt(target.host, host) === host && target.host !== host.address;
    const address = options.sourceAddress ?? (isLoopback ? target.host : host.address);
    return { address, port: host.ephemeralPort() };
  }

  /** Replaces a known name by its address. */
  private numeric(address: Address): Address {
    if ('path' in address || isNumericAddress(address.host)) return address;
    return { host: this.world.names.addressOf(address.host) ?? address.host, port: address.port };
  }

  private isLocalAddress(address: string): boolean {
    const { host } = this.owner;
    return address === '0.0.0.0' || address === '::' || this.world.hostAt(address, host) === host;
  }
}

function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 0 && port <= MAX_PORT;
}
