/** The ports and the Unix socket of a proxy. They can be closed, and opened again. */
import { formatAddress, type HostAndPort } from '../client/address.js';
import type { Address, Connection, Listener, ListenOptions } from '../base/platform/platform.js';
import { systemErrorText } from '../base/platform/system-errors.js';
import type { ProxyContext } from './context.js';
import { ProxyError } from './errors.js';

/** The Unix socket is open to all local users, as the TCP port is. The permissions of its directory can restrict that. */
const SOCKET_MODE = 0o666;

export interface Port {
  readonly address: Address;
  /** Where the port leads, for the log. */
  readonly destination: string;
  accept(connection: Connection): void;
  onBound?(address: HostAndPort): void;
}

export class Ports {
  /** Null while the ports are closed. Each opening has its own array, so a late listener of an earlier one is recognized. */
  private listeners: Listener[] | null = null;

  constructor(
    private readonly context: ProxyContext,
    private readonly ports: readonly Port[],
  ) {}

  /** Opens all ports. The error is STOPPED if {@link close} is called first. */
  open(callback: (error: ProxyError | null) => void): void {
    this.openNext((this.listeners = []), callback);
  }

  close(): void {
    for (const listener of this.listeners ?? []) listener.close();
    this.listeners = null;
  }

  private openNext(listeners: Listener[], callback: (error: ProxyError | null) => void): void {
    const port = this.ports.at(listeners.length);
    if (port === undefined) return callback(null);
    const { platform, log } = this.context;
    platform.network.listen(
      port.address,
      this.optionsFor(port.address),
      (connection) => port.accept(connection),
      (error, listener) => {
        if (listeners !== this.listeners) {
          listener?.close();
          return callback(new ProxyError('STOPPED', 'The proxy was stopped before it had started'));
        }
        if (listener === null) {
          const text = `Cannot listen on ${nameOf(port.address)}: ${systemErrorText(error)}`;
          return callback(new ProxyError('CANNOT_LISTEN', text, { cause: error }));
        }
        listeners.push(listener);
        if ('port' in listener.address) port.onBound?.(listener.address);
        log.notice(`Ready to accept connections for ${port.destination} at ${nameOf(listener.address)}`);
        this.openNext(listeners, callback);
      },
    );
  }

  private optionsFor(address: Address): ListenOptions {
    const { settings, log } = this.context;
    const onAcceptError = (error: Error): void =>
      log.warning(`Cannot accept a client: ${systemErrorText(error)}`);
    if ('path' in address) return { onAcceptError, mode: SOCKET_MODE };
    const isUnreserved = (descriptor: number): boolean =>
      descriptor < (settings.firstReservedDescriptor ?? Infinity);
    if (settings.listenTls === undefined) return { onAcceptError, mayQueue: isUnreserved };
    return {
      onAcceptError,
      tls: {
        settings: settings.listenTls,
        admits: isUnreserved,
        onFailure: (error, peer) =>
          log.verbose(`No TLS connection with ${formatAddress(peer)}: ${error.message}`),
      },
    };
  }
}

function nameOf(address: Address): string {
  return 'path' in address ? address.path : formatAddress(address);
}
