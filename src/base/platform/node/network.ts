/**
 * Listening, connecting and name resolution over node:net.
 */
import { chmodSync, lstatSync, unlinkSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { DnsCache } from '../dns-cache.js';
import { addressFamily, isNumericAddress } from '../ip-address.js';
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
} from '../platform.js';
import { AcceptBurst } from './accept-burst.js';
import { AcceptQueue } from './accept-queue.js';
import { NodeClock } from './clock.js';
import { acceptConnection, descriptorOf, openConnection } from './connection.js';
import { eventLoop, soon, uptimeMs } from './event-loop.js';
import { ReadBuffer } from './read-buffer.js';
import { SocketDnsLookup } from './socket-dns-lookup.js';
import { areSocketsFiles, socketName } from './socket-path.js';
import { SystemDnsResolver } from './system-dns-resolver.js';
import { NodeTimers } from './timers.js';
import { acceptTlsConnection } from './tls/accept.js';
import { HandshakeQueue } from './tls/handshake-queue.js';
import { openTlsConnection } from './tls/open.js';

/** Redis's `tcp-backlog` default. */
const DEFAULT_BACKLOG = 511;

/** All platforms of this process share the child processes for lookups. */
const systemLookUps = new SystemDnsResolver();

type ReadyCallback = (error: NodeJS.ErrnoException | null, listener: Listener | null) => void;

export class NodeNetwork implements Network {
  /**
   * The read buffer of all connections. One is enough, because libuv requests it, fills it and delivers it in one step,
   * and `onData` must not keep it. On Windows reads are pending, so each connection has its own buffer.
   */
  private readonly sharedReadBuffer = new ReadBuffer();
  private readonly timers = new NodeTimers();
  private readonly burst = new AcceptBurst(eventLoop.immediate, uptimeMs);
  private readonly accepted = new AcceptQueue(this.burst);
  private readonly handshakes = new HandshakeQueue(this.timers, this.burst);
  private readonly names = new DnsCache(systemLookUps.lookUp, this.timers, new NodeClock());
  /** Listeners and plain connections in the background do not keep the process alive. */
  private readonly isBackground: boolean;

  constructor({ isBackground = false } = {}) {
    this.isBackground = isBackground;
  }

  listen(
    address: Address,
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
    onReady: ReadyCallback,
  ): void {
    if ('host' in address && address.host !== '' && !isNumericAddress(address.host)) {
      this.resolve(address.host, (error, host) => {
        if (error === null) this.listen({ host, port: address.port }, options, onConnection, onReady);
        else onReady(error, null);
      });
      return;
    }
    const localPath = 'path' in address ? address.path : null;
    const server = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true }, (socket) => {
      if (this.isBackground) socket.unref();
      const settings = options.tls?.settings() ?? null;
      if (options.tls === undefined || settings === null) {
        const begin = (): void => onConnection(acceptConnection(socket, this.readBuffer(), localPath));
        if (options.mayQueue?.(descriptorOf(socket)) !== true) return begin();
        this.burst.recordAccept();
        this.accepted.enter(begin);
      } else if (options.tls.admits?.(descriptorOf(socket)) === false) {
        socket.destroy();
      } else {
        const { onFailure } = options.tls;
        this.burst.recordAccept();
        acceptTlsConnection(
          { socket, settings, onConnection, onFailure },
          this.readBuffer(),
          this.handshakes,
        );
      }
    });
    if (this.isBackground) server.unref();
    server.on('error', (error) => {
      if (server.listening) options.onAcceptError?.(error);
      else onReady(error, null);
    });
    server.once('listening', () => {
      try {
        if (localPath !== null && options.mode !== undefined && areSocketsFiles())
          chmodSync(localPath, options.mode);
      } catch (error) {
        server.close();
        onReady(error as NodeJS.ErrnoException, null);
        return;
      }
      onReady(null, new NodeListener(server, boundAddress(server, address)));
    });
    try {
      const backlog = options.backlog ?? DEFAULT_BACKLOG;
      if (localPath !== null) {
        const path = socketName(localPath);
        if (areSocketsFiles()) removeOldFile(path);
        server.listen({ path, backlog });
      } else if ('host' in address) {
        // Each address family gets a socket of its own, as in Redis, so that both can have the same port.
        const ipv6Only = addressFamily(address.host) === 6;
        server.listen({ host: address.host, port: address.port, backlog, ipv6Only });
      }
    } catch (error) {
      // Node throws for invalid arguments. The caller gets these errors through the callback, like all others.
      soon(onReady, error as NodeJS.ErrnoException, null);
    }
  }

  connect(wanted: Address, options: ConnectOptions, handler: ConnectionHandler): Connection {
    const localHost =
      'host' in wanted ? (this.names.book?.localHostFor(wanted.host, wanted.port) ?? null) : null;
    const address = localHost === null ? wanted : { ...wanted, host: localHost };
    const lookUp = new SocketDnsLookup(this.names, options.sourceAddress);
    if (options.tls !== undefined) {
      const named = 'host' in wanted ? { hostName: wanted.host, ...options } : options;
      return openTlsConnection(address, named, options.tls, handler, this.readBuffer(), lookUp);
    }
    const connection = openConnection(address, options, handler, this.readBuffer(), lookUp);
    if (this.isBackground) connection.unref();
    return connection;
  }

  resolve(host: string, callback: ResolveCallback): Resolution {
    if (!isNumericAddress(host)) return this.names.resolveOne(host, callback);
    return this.timers.after(0, () => callback(null, host, false, [host]));
  }

  useAddressBook(book: AddressBook): void {
    this.names.book = book;
  }

  private readBuffer(): ReadBuffer {
    return process.platform === 'win32' ? new ReadBuffer() : this.sharedReadBuffer;
  }
}

class NodeListener implements Listener {
  constructor(
    private readonly server: Server,
    readonly address: Address,
  ) {}

  close(): void {
    // Removes the file of a Unix socket as well. Accepted connections stay open.
    this.server.close();
  }
}

function boundAddress(server: Server, requested: Address): Address {
  const bound = server.address();
  if (bound === null || typeof bound === 'string') return requested;
  return { host: bound.address, port: bound.port };
}

/**
 * Removes the socket file that a killed process left, because it would block the next start. Other files are removed
 * too, as in Redis. If the file cannot be removed, listening fails with the reason.
 */
function removeOldFile(path: string): void {
  const status = lstatSync(path, { throwIfNoEntry: false });
  if (status?.isDirectory() === false) unlinkSync(path);
}
