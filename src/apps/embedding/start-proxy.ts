/** Starts a proxy inside a program that imports this package. It installs no signal handler and writes no output by itself. */
import type { HostAndPort } from '../../client/address.js';
import { passwordOption, type Password } from '../../client/credentials.js';
import { DISCOVERY_OPTIONS } from '../../client/discovery.js';
import {
  addresses,
  readOptions,
  text,
  integer,
  booleanValue,
  type OptionReaders,
  type WithAddressList,
} from '../../client/option-validation.js';
import {
  listenTls,
  serverSettingsOf,
  tls,
  withTls,
  type ListenTlsOptions,
  type TlsOptions,
} from '../../client/tls-options.js';
import { createLogger, type Logger } from '../../base/log/logger.js';
import { createNodePlatform } from '../../base/platform/node/index.js';
import type { Platform } from '../../base/platform/platform.js';
import { Proxy } from '../../proxy/proxy.js';
import { MIN_REPLICA_LAG_MS, type ProxyBasics, type ProxySettings } from '../../proxy/settings.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import { memberListOf, startMemberProxy } from './member-proxy.js';
import { StartedProxy } from './started-proxy.js';

interface AnyProxyOptions extends ProxyBasics {
  /** Use TLS for the connections to servers and sentinels. `true` means TLS with Node's default CAs. */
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

/** The options that do not apply to members of `vedette serve`, because the members report these values themselves. */
type DiscoveryOption =
  | 'sentinels'
  | 'name'
  | 'cluster'
  | 'masterUsername'
  | 'masterPassword'
  | 'sentinelUsername'
  | 'sentinelPassword'
  | 'optionalLogin'
  | 'addressMap'
  | 'sentinelTls';

/** For the members of `vedette serve`. */
export interface MemberProxyOptions extends Omit<AnyProxyOptions, DiscoveryOption> {
  /** The names in the members' `--members` flag, as `HOST` or `HOST:PORT`. */
  readonly members: readonly string[];
  /** An ACL user for the proxy's own connections. Without one, the proxy needs the group's password. */
  readonly username?: string;
  /** The members' `VEDETTE_PASSWORD`, or the password of `username`. */
  readonly password?: Password;
  /** Whether the members run with `--cluster`. Default: false. */
  readonly cluster?: boolean;
}

/** The maximum delay of a Node timer. */
const MAX_TIMER_MS = 2 ** 31 - 1;

const COMMON_OPTIONS: OptionReaders<Omit<AnyProxyOptions, DiscoveryOption>> = {
  splitCommands: booleanValue,
  host: text,
  port: integer(0, 65_535),
  replicaPort: integer(0, 65_535),
  maxReplicaLagMs: integer(MIN_REPLICA_LAG_MS),
  maxWaitMs: integer(1, MAX_TIMER_MS),
  maxClientBytes: integer(1),
  maxTotalBytes: integer(1),
  maxClients: integer(1),
  shutdownTimeoutMs: integer(0, MAX_TIMER_MS),
  protectedMode: booleanValue,
  closeSubscribers: booleanValue,
  tls,
  listenTls,
  log: {
    expected: 'a function',
    read: (given) => (typeof given === 'function' ? (given as ProxyOptions['log']) : undefined),
  },
};

const OPTIONS: OptionReaders<AnyProxyOptions> = {
  sentinels: addresses,
  name: text,
  cluster: addresses,
  masterUsername: text,
  masterPassword: passwordOption,
  sentinelUsername: text,
  sentinelPassword: passwordOption,
  optionalLogin: booleanValue,
  addressMap: DISCOVERY_OPTIONS.addressMap,
  sentinelTls: tls,
  ...COMMON_OPTIONS,
};

const MEMBER_OPTIONS: OptionReaders<MemberProxyOptions> = {
  members: {
    expected: "a list of names such as 'a.example' or 'a.example:6379'",
    read: (given) => {
      if (typeof given === 'string') return given.match(/[^\s,]+/g) ?? [];
      return Array.isArray(given) && given.every((name) => typeof name === 'string') ? given : undefined;
    },
  },
  username: text,
  password: passwordOption,
  cluster: booleanValue,
  ...COMMON_OPTIONS,
};

const GROUP_OPTIONS = ['sentinels', 'name', 'replicaPort', 'maxReplicaLagMs', 'sentinelTls'] as const;

/**
 * Starts a proxy, and resolves when its ports are open. Commands that arrive before the master is known wait for it. With `members` it
 * first tries each member until one responds, so that a wrong password is reported here.
 * @throws {TypeError} for an unknown option or an invalid value
 * @throws {TlsError} for a certificate or key in `listenTls` that cannot be used
 * @throws {ProxyError} CANNOT_LISTEN, REFUSED
 */
export async function startProxy(
  given:
    | WithAddressList<ProxyOptions, 'sentinels'>
    | WithAddressList<ClusterProxyOptions, 'cluster'>
    | (Omit<MemberProxyOptions, 'members'> & { readonly members: string | readonly string[] }),
): Promise<StartedProxy> {
  if (hasMembers(given))
    return startForMembers(readOptions<MemberProxyOptions>('startProxy', given, MEMBER_OPTIONS));
  const options = readOptions<AnyProxyOptions>('startProxy', given, OPTIONS);
  if (options.cluster !== undefined) {
    refuseGroupOptions(options);
    if (options.cluster.length === 0)
      throw new TypeError('startProxy needs at least one node in the option cluster');
  } else if (options.name === undefined || (options.sentinels?.length ?? 0) === 0) {
    throw new TypeError(
      'startProxy needs the options name and sentinels, with at least one sentinel, or the option cluster, or the option members',
    );
  }
  return startProxyOn(createNodePlatform(), options);
}

function hasMembers(given: unknown): given is MemberProxyOptions {
  return ((Object(given) as Partial<MemberProxyOptions>).members ?? null) !== null;
}

function refuseGroupOptions(options: AnyProxyOptions): void {
  const other = GROUP_OPTIONS.find((name) => options[name] !== undefined);
  if (other !== undefined)
    throw new TypeError(`startProxy takes the option ${other} only for a group, not with cluster`);
}

async function startForMembers({
  members,
  username,
  password,
  cluster = false,
  ...options
}: MemberProxyOptions): Promise<StartedProxy> {
  if (cluster) refuseGroupOptions(options);
  const list = memberListOf(members, cluster);
  const platform = createNodePlatform();
  const settings = settingsOf(platform, options);
  const log = loggerFor(platform, options.log);
  const machine = { platform, network: withTls(platform, options.tls).network, logOf: () => log };
  const user = username === 'default' ? undefined : username;
  const running = await startMemberProxy(machine, list, { username: user, password }, settings);
  // The password of the proxy's own ACL user is not for clients, so the URL omits it.
  return new StartedProxy(running, settings, user === undefined ? password : undefined);
}

function settingsOf(platform: Platform, options: AnyProxyOptions): ProxySettings {
  const listenSettings = options.listenTls === undefined ? null : serverSettingsOf(options.listenTls);
  if (listenSettings !== null) platform.tls.check(listenSettings);
  return {
    ...options,
    usesHostNames: (options.tls ?? false) !== false,
    listenTls: listenSettings === null ? undefined : () => listenSettings,
  };
}

export async function startProxyOn(platform: Platform, options: AnyProxyOptions): Promise<StartedProxy> {
  const { tls: serverTls, sentinelTls, log } = options;
  const settings = settingsOf(platform, options);
  const { clock, timers, random, hash, memory } = platform;
  const proxy = new Proxy(
    { clock, timers, random, hash, memory, network: withTls(platform, serverTls).network },
    settings,
    loggerFor(platform, log),
    withTls(platform, sentinelTls ?? serverTls).network,
  );
  await new Promise<void>((resolve, reject) =>
    proxy.start((error) => (error === null ? resolve() : reject(error))),
  );
  return new StartedProxy({ proxy, stop: () => new Promise((resolve) => proxy.stop(resolve)) }, settings);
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
