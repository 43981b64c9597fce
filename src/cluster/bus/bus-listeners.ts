/** The listening sockets of the bus port, on the addresses of `bind`. */
import type { ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type { Connection, Listener, Network, TlsListenOptions } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { TlsServerSettings } from '../../base/platform/tls.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';

/** Errors for an unavailable address or address family. They are ignored for a `bind` entry that begins with `-`. */
const UNAVAILABLE_ADDRESS_ERRORS: ReadonlySet<string> = new Set([
  'EAFNOSUPPORT',
  'EPROTONOSUPPORT',
  'EADDRNOTAVAIL',
]);

export class BusListeners {
  private open: Listener[] = [];

  constructor(
    private readonly network: Network,
    private readonly config: ServerConfig,
    private readonly log: Logger,
    /** The TLS settings for the next connection; null for plain TCP. */
    private readonly tlsSettings: () => TlsServerSettings | null,
  ) {}

  private readonly tls: TlsListenOptions = {
    settings: () => this.tlsSettings(),
    onFailure: (error, { host, port }) =>
      this.log.warning(
        bytesFromText(`Error accepting cluster node connection: ${error.message} (addr=${host}:${port})`),
      ),
  };

  /** @param done gets null, or the line for the log if a socket cannot listen */
  start(
    port: number,
    onConnection: (connection: Connection) => void,
    done: (error: string | null) => void,
  ): void {
    const entries = this.config.values.bind.map(textFromBytes);
    const next = (index: number): void => {
      const entry = entries[index];
      if (entry === undefined) {
        done(this.open.length > 0 ? null : `Failed listening on port ${port} (cluster), aborting.`);
        return;
      }
      const host = hostOf(entry.startsWith('-') ? entry.slice(1) : entry);
      this.network.listen({ host, port }, { tls: this.tls }, onConnection, (error, listener) => {
        if (listener !== null) {
          this.open.push(listener);
          next(index + 1);
        } else if (UNAVAILABLE_ADDRESS_ERRORS.has(error?.code ?? '') && entry.startsWith('-'))
          next(index + 1);
        else {
          const reason = systemErrorText(error);
          this.log.warning(
            `Warning: Could not create cluster bus listening socket ${host}:${port}: ${reason}`,
          );
          this.close();
          done(`Failed listening on port ${port} (cluster), aborting.`);
        }
      });
    };
    next(0);
  }

  close(): void {
    for (const listener of this.open) listener.close();
    this.open = [];
  }
}

/** `*` is any IPv4 address, `::*` any IPv6 one. */
function hostOf(entry: string): string {
  if (entry === '*') return '0.0.0.0';
  return entry === '::*' ? '::' : entry;
}
