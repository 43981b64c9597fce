/** The result of `startProxy`. */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import type { Password } from '../../client/credentials.js';
import type { ProxyCounters } from '../../proxy/counters.js';
import type { Proxy } from '../../proxy/proxy.js';
import type { ProxySettings } from '../../proxy/settings.js';
import { localHostOf } from '../../member/addresses/bind-addresses.js';

export interface RunningProxy {
  readonly proxy: Proxy;
  stop(): Promise<void>;
}

export class StartedProxy {
  readonly host: string;
  readonly port: number;
  /** Null without the option `replicaPort`. */
  readonly replicaPort: number | null;

  readonly #running: RunningProxy;
  readonly #scheme: string;
  readonly #password: Password | undefined;

  constructor(running: RunningProxy, { listenTls }: ProxySettings, password?: Password) {
    const { address, replicaAddress } = running.proxy;
    this.host = address!.host;
    this.port = address!.port;
    this.replicaPort = replicaAddress?.port ?? null;
    this.#running = running;
    this.#scheme = listenTls === undefined ? 'redis' : 'rediss';
    this.#password = password;
  }

  /** The proxy's URL, for any client library. It includes the option `password`. */
  get url(): string {
    const password = presentPassword(this.#password);
    const login = password === undefined ? '' : `:${encodeURIComponent(password)}@`;
    const host = localHostOf({ bindHost: this.host });
    return `${this.#scheme}://${login}${formatAddress({ host, port: this.port })}`;
  }

  /** The master that clients use; null while there is none. In a cluster it is that of slot 0, and null while any shard has none. */
  get master(): HostAndPort | null {
    return this.#running.proxy.master;
  }

  get counters(): Readonly<ProxyCounters> {
    return { ...this.#running.proxy.counters };
  }

  /** Closes the ports, lets the commands in flight finish within `shutdownTimeoutMs`, and closes all connections. */
  stop(): Promise<void> {
    return this.#running.stop();
  }

  /** For `JSON.stringify`, which cannot write connections and timers. */
  toJSON(): { readonly host: string; readonly port: number; readonly replicaPort: number | null } {
    return { host: this.host, port: this.port, replicaPort: this.replicaPort };
  }
}

export function presentPassword(password: Password | undefined): string | undefined {
  return (typeof password === 'function' ? password() : password) || undefined;
}
