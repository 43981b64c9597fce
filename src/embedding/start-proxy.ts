/** Starts a proxy inside a program that imports this package. It installs no signal handler and writes no output by itself. */
import type { HostAndPort } from '../client/address.js';
import { passwordOption } from '../client/credentials.js';
import { DISCOVERY_OPTIONS } from '../client/discovery.js';
import { addresses, readOptions, text, wholeNumber, yesOrNo, type OptionReaders } from '../client/options.js';
import {
  listenTls,
  serverSettingsOf,
  tls,
  withTls,
  type ListenTlsOptions,
  type TlsOptions,
} from '../client/tls-options.js';
import { createLogger, type Logger } from '../log/logger.js';
import { createNodePlatform } from '../platform/node/index.js';
import type { Platform } from '../platform/platform.js';
import type { ProxyCounters } from '../proxy/counters.js';
import { Proxy } from '../proxy/proxy.js';
import { LEAST_REPLICA_LAG_MS, type ProxyBasics } from '../proxy/settings.js';
import { textFromBytes } from '../resp/ascii.js';

interface AnyProxyOptions extends ProxyBasics {
  /** Use TLS for the connections to servers and sentinels. `true` is TLS with the authorities that Node knows. */
  readonly tls?: TlsOptions | boolean;
  /** Other TLS options for the sentinels, or `false` for sentinels without TLS. Default: those in `tls`. */
  readonly sentinelTls?: TlsOptions | boolean;
  /** Clients must connect with TLS. */
  readonly listenTls?: ListenTlsOptions;
  /** Gets each line of the log. Default: no log. */
  readonly log?: (line: string) => void;
}

/** For a group with sentinels. */
export interface ProxyOptions extends AnyProxyOptions {
  readonly sentinels: readonly HostAndPort[];
  readonly name: string;
}

export interface ClusterProxyOptions extends AnyProxyOptions {
  readonly cluster: readonly HostAndPort[];
}

/** Node's timers do not wait longer. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

const OPTIONS: OptionReaders<AnyProxyOptions> = {
  sentinels: addresses,
  name: text,
  cluster: addresses,
  splitCommands: yesOrNo,
  masterUsername: text,
  masterPassword: passwordOption,
  sentinelUsername: text,
  sentinelPassword: passwordOption,
  optionalLogin: yesOrNo,
  addressMap: DISCOVERY_OPTIONS.addressMap,
  host: text,
  port: wholeNumber(0, 65_535),
  replicaPort: wholeNumber(0, 65_535),
  maxReplicaLagMs: wholeNumber(LEAST_REPLICA_LAG_MS),
  maxWaitMs: wholeNumber(1, LONGEST_TIMER_MS),
  maxClientBytes: wholeNumber(1),
  maxTotalBytes: wholeNumber(1),
  maxClients: wholeNumber(1),
  shutdownTimeoutMs: wholeNumber(0, LONGEST_TIMER_MS),
  protectedMode: yesOrNo,
  closeSubscribers: yesOrNo,
  tls,
  sentinelTls: tls,
  listenTls,
  log: {
    expected: 'a function',
    read: (given) => (typeof given === 'function' ? (given as ProxyOptions['log']) : undefined),
  },
};

const GROUP_OPTIONS = ['sentinels', 'name', 'replicaPort', 'maxReplicaLagMs', 'sentinelTls'] as const;

export class StartedProxy {
  readonly host: string;
  readonly port: number;
  /** Null without the option `replicaPort`. */
  readonly replicaPort: number | null;

  constructor(
    private readonly proxy: Proxy,
    address: HostAndPort,
  ) {
    this.host = address.host;
    this.port = address.port;
    this.replicaPort = proxy.replicaAddress?.port ?? null;
  }

  /** The master that clients use; null while there is none. In a cluster it is that of slot 0, and null while any shard has none. */
  get master(): HostAndPort | null {
    return this.proxy.master;
  }

  get counters(): Readonly<ProxyCounters> {
    return { ...this.proxy.counters };
  }

  /** Closes the ports, lets the commands in flight finish within `shutdownTimeoutMs`, and closes all connections. */
  stop(): Promise<void> {
    return new Promise((resolve) => this.proxy.stop(resolve));
  }

  /** For `JSON.stringify`, which cannot write connections and timers. */
  toJSON(): { readonly host: string; readonly port: number; readonly replicaPort: number | null } {
    return { host: this.host, port: this.port, replicaPort: this.replicaPort };
  }
}

/**
 * Resolves when the ports are open. Commands that arrive before the master is known wait for it.
 * @throws {TypeError} for an unknown option or an invalid value
 * @throws {TlsError} for a certificate or key in `listenTls` that cannot be used
 * @throws {ProxyError} CANNOT_LISTEN
 */
export async function startProxy(given: ProxyOptions | ClusterProxyOptions): Promise<StartedProxy> {
  const options = readOptions<AnyProxyOptions>('startProxy', given, OPTIONS);
  if (options.cluster !== undefined) {
    const other = GROUP_OPTIONS.find((name) => options[name] !== undefined);
    if (other !== undefined)
      throw new TypeError(`startProxy takes the option ${other} only for a group, not with cluster`);
    if (options.cluster.length === 0)
      throw new TypeError('startProxy needs at least one node in the option cluster');
  } else if (options.name === undefined || (options.sentinels?.length ?? 0) === 0) {
    throw new TypeError(
      'startProxy needs the options name and sentinels, with at least one sentinel, or the option cluster',
    );
  }
  return startProxyOn(createNodePlatform(), options);
}

/** {@link startProxy} on a given platform. */
export async function startProxyOn(platform: Platform, options: AnyProxyOptions): Promise<StartedProxy> {
  const { tls: serverTls, sentinelTls, listenTls: listenOptions, log, ...basics } = options;
  const listenSettings = listenOptions === undefined ? null : serverSettingsOf(listenOptions);
  if (listenSettings !== null) platform.tls.check(listenSettings);
  const { clock, timers, random, hash } = platform;
  const proxy = new Proxy(
    { clock, timers, random, hash, network: withTls(platform, serverTls).network },
    {
      ...basics,
      usesHostNames: (serverTls ?? false) !== false,
      listenTls: listenSettings === null ? undefined : () => listenSettings,
    },
    loggerFor(platform, log),
    withTls(platform, sentinelTls ?? serverTls).network,
  );
  await new Promise<void>((resolve, reject) =>
    proxy.start((error) => (error === null ? resolve() : reject(error))),
  );
  return new StartedProxy(proxy, proxy.address!);
}

function loggerFor({ clock, processes }: Platform, log: ProxyOptions['log']): Logger {
  const sink = { write: (line: string) => log?.(textFromBytes(line).trimEnd()) };
  return createLogger({
    platform: {
      clock,
      processes,
      logs: { standardOutput: () => sink, standardError: () => sink, file: () => sink },
    },
    level: log === undefined ? 'nothing' : 'notice',
    file: '',
    role: 'P',
    format: 'redis',
  });
}
