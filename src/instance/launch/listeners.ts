/**
 * The listening sockets of a server: the plain port and the TLS port on each address of `bind`, and the Unix socket.
 * CONFIG SET of `port`, `tls-port` and `bind` changes them.
 *
 * Each change makes the open sockets match the configuration. Restoring the old configuration after a failure is
 * therefore the same operation.
 */

import type { Applier, ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type {
  Address,
  Connection,
  Listener,
  ListenOptions,
  Network,
  TlsListenOptions,
} from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { TlsServerSettings } from '../../base/platform/tls.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';

/** Errors of address families that this machine does not support. Their addresses are skipped. */
const UNSUPPORTED_FAMILY: ReadonlySet<string> = new Set([
  'EAFNOSUPPORT',
  'ENOPROTOOPT',
  'EPFNOSUPPORT',
  'EPROTONOSUPPORT',
  'ESOCKTNOSUPPORT',
]);

export type ListenerKind = 'tcp' | 'tls' | 'unix';

interface SocketSpec {
  readonly kind: ListenerKind;
  readonly address: Address;
  /** Identifies a socket: one that is open stays open as long as a socket with the same key is wanted. */
  readonly key: string;
  readonly optional: boolean;
}

interface OpenSocket {
  readonly wanted: SocketSpec;
  readonly listener: Listener;
}

/** In `bind`, `*` is any IPv4 address, and `::*` any IPv6 one. */
export function hostOf(bindAddress: string): string {
  if (bindAddress === '*') return '0.0.0.0';
  return bindAddress === '::*' ? '::' : textFromBytes(bindAddress);
}

export function mayBeSkipped(code: string, isOptional: boolean): boolean {
  return UNSUPPORTED_FAMILY.has(code) || (isOptional && code === 'EADDRNOTAVAIL');
}

export interface ListenersDependencies {
  readonly network: Pick<Network, 'listen'>;
  readonly config: ServerConfig;
  readonly log: Logger;
  readonly onConnection: (connection: Connection) => void;
  readonly tlsSettings: () => TlsServerSettings;
  readonly admitsHandshake: (descriptor: number) => boolean;
}

export class Listeners {
  private open: OpenSocket[] = [];

  constructor(private readonly dependencies: ListenersDependencies) {}

  /** Without duplicates. */
  get kinds(): ListenerKind[] {
    return [...new Set(this.open.map(({ wanted }) => wanted.kind))];
  }

  /**
   * Opens all configured sockets, and follows changes of the configuration from now on.
   * @param done called with null, or with the log line that describes the failure
   */
  start(done: (problem: string | null) => void): void {
    const follow: Applier = (changed, applied) => {
      const problem =
        changed.has('port') || changed.has('tls-port')
          ? 'Unable to listen on this port. Check server logs.'
          : 'Failed to bind to specified addresses.';
      this.applyConfiguration((failed) => applied(failed === null ? null : problem));
    };
    const { config } = this.dependencies;
    config.applyWith(['port', 'tls-port', 'bind'], follow, { isAsync: true });
    this.applyConfiguration((failed) => {
      if (failed !== null) {
        this.close();
        const { kind, address } = failed;
        const endpoint = 'port' in address ? `port ${address.port} (${kind})` : 'the Unix socket';
        done(`Failed listening on ${endpoint}, aborting.`);
      } else {
        done(this.open.length === 0 ? 'Configured to not listen anywhere, exiting.' : null);
      }
    });
  }

  /** Accepted connections stay open. */
  close(): void {
    for (const { listener } of this.open) listener.close();
    this.open = [];
  }

  private wanted(): SocketSpec[] {
    const { port, 'tls-port': tlsPort, bind, unixsocket } = this.dependencies.config.values;
    const all: SocketSpec[] = [];
    for (const [kind, wantedPort] of [['tcp', port] as const, ['tls', tlsPort] as const]) {
      if (wantedPort === 0) continue;
      for (const entry of bind) {
        const optional = entry.startsWith('-');
        const host = hostOf(optional ? entry.slice(1) : entry);
        const key = `${host} ${wantedPort} ${kind}`;
        all.push({ kind, address: { host, port: wantedPort }, key, optional });
      }
    }
    if (unixsocket !== '') {
      const path = textFromBytes(unixsocket);
      all.push({ kind: 'unix', address: { path }, key: path, optional: false });
    }
    return all;
  }

  /** Opens the missing sockets and closes the unwanted ones. Stops at the first socket that cannot be opened. */
  private applyConfiguration(done: (failed: SocketSpec | null) => void): void {
    const wanted = this.wanted();
    const keys = new Set(wanted.map(({ key }) => key));
    const stale = this.open.filter((each) => !keys.has(each.wanted.key));
    // On the same port new addresses may overlap old ones, so the old sockets are closed first.
    this.closeAll(
      stale.filter(({ wanted: { address } }) => 'port' in address && this.isPortKept(address.port)),
    );
    const missing = wanted.filter(({ key }) => !this.open.some((each) => each.wanted.key === key));
    const next = (index: number): void => {
      const one = missing[index];
      if (one === undefined) {
        this.closeAll(stale);
        done(null);
        return;
      }
      this.openOne(one, (opened) => {
        if (opened) next(index + 1);
        else done(one);
      });
    };
    next(0);
  }

  private isPortKept(port: number): boolean {
    const { values } = this.dependencies.config;
    return port === values.port || port === values['tls-port'];
  }

  private openOne(wanted: SocketSpec, done: (opened: boolean) => void): void {
    const { network, log, onConnection } = this.dependencies;
    network.listen(wanted.address, this.optionsFor(wanted), onConnection, (error, listener) => {
      if (listener !== null) {
        this.open.push({ wanted, listener });
        done(true);
        return;
      }
      const code = error?.code ?? '';
      const { address } = wanted;
      const endpoint = 'path' in address ? address.path : `${address.host}:${address.port}`;
      const reason = systemErrorText(error);
      log.warning(bytesFromText(`Warning: Could not create server listening socket ${endpoint}: ${reason}`));
      done(mayBeSkipped(code, wanted.optional));
    });
  }

  private optionsFor({ kind, address }: SocketSpec): ListenOptions {
    const { config, log, tlsSettings: settings, admitsHandshake: admits } = this.dependencies;
    const { 'tcp-backlog': backlog, unixsocketperm: mode } = config.values;
    if (kind === 'unix') return mode === 0 ? { backlog } : { backlog, mode };
    if (kind === 'tcp' || 'path' in address) return { backlog };
    const onFailure: TlsListenOptions['onFailure'] = (error, peer) => {
      const endpoints = `addr=${peer.host}:${peer.port} laddr=${address.host}:${address.port}`;
      log.warning(bytesFromText(`Error accepting a client connection: ${error.message} (${endpoints})`));
    };
    return { backlog, tls: { settings, admits, onFailure } };
  }

  private closeAll(unwanted: readonly OpenSocket[]): void {
    for (const { listener } of this.open.filter((each) => unwanted.includes(each))) listener.close();
    this.open = this.open.filter((each) => !unwanted.includes(each));
  }
}
