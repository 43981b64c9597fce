/** The options of a proxy process. `vedette proxy` and `vedette serve --proxy-only` are two names for it. */
import { Option, type Command } from 'commander';
import type { LoginFlags } from '../vedette-cli/logins.js';
import type { HostAndPort } from '../../client/address.js';
import type { LogFormat, LogLevel } from '../../base/log/logger.js';
import { DEFAULTS, MIN_REPLICA_LAG_MS, type ProxySettings } from '../../proxy/settings.js';
import { addListenTlsOptions } from './listener-tls-flags.js';
import { addLoginOptions } from './login-flags.js';
import {
  addressesWithPort,
  countFrom,
  memorySize,
  millisecondsFrom,
  portNumber,
  SENTINEL_PORT,
  SERVER_PORT,
} from './option-values.js';
import { addHttpOptions, type HttpFlags } from './http-flags.js';
import { addTlsOptions, type TlsFlags } from './tls-flags.js';

export const PROXY_PORT = 6380;
export const DEFAULT_DIRECTORY = 'vedette-data';

type YesOrNo = 'yes' | 'no';

export interface ProxyFlags extends LoginFlags, TlsFlags, HttpFlags {
  readonly members?: string;
  readonly membersFile?: string;
  readonly witness?: string;
  readonly sentinel?: readonly HostAndPort[];
  /** `true` if the members run with `--cluster`. */
  readonly cluster?: true | readonly HostAndPort[];
  readonly name: string;
  readonly dir: string;
  readonly ephemeral?: true;
  readonly bind?: string;
  readonly port?: number;
  readonly socket?: string;
  readonly replicaPort?: number;
  readonly maxReplicaLag?: number;
  readonly maxWait?: number;
  readonly maxClientBytes?: number;
  readonly maxTotalBytes?: number;
  readonly maxClients?: number;
  readonly splitCommands?: YesOrNo;
  readonly shutdownTimeout?: number;
  readonly protectedMode?: YesOrNo;
  readonly closeSubscribers?: YesOrNo;
  readonly metricsPort?: number;
  readonly metricsTokenFile?: string;
  readonly loglevel: LogLevel;
  readonly logFormat: LogFormat;
}

const ONLY_WITH_MEMBERS = /^(witness|dir|ephemeral|metrics-token-file)$/;
const NOT_WITH_MEMBERS = /^(sentinel.*|name|http-.*|h|p|u)$/;

export function addProxyOptions(command: Command): Command {
  const booleanValue = (flag: string, description: string): Option =>
    new Option(`${flag} <yes|no>`, description).choices(['yes', 'no']);
  command
    .option('--members <names>', 'comma-separated members of `vedette serve`, as HOST or HOST:PORT')
    .option('--members-file <file>', 'replaces --members with --cluster')
    .option('--witness <names>', 'members that vote but store no data')
    .option('--sentinel <host:port>', 'a sentinel to ask; may be repeated', addressesWithPort(SENTINEL_PORT))
    .addOption(
      clusterOption(
        'a node of a cluster to ask; may be repeated. Without a node: the members run with --cluster',
      ),
    )
    .option('--name <name>', "the master's name at the sentinels", 'mymaster')
    .option('--dir <directory>', 'where the proxy remembers the group of --members', DEFAULT_DIRECTORY)
    .option('--ephemeral', 'accept a new, empty group in place of the remembered one')
    .option(
      '--bind <address>',
      `the address to listen on, or several with --members (default: ${DEFAULTS.host})`,
    )
    .option(
      '--port <port>',
      `the port that reaches the master, and that of members listed without one (default: ${PROXY_PORT}, or ${SERVER_PORT} with --members)`,
      portNumber,
    )
    .option('--socket <path>', 'a Unix socket on which a proxy process listens too')
    .option('--replica-port <port>', 'a second port of a proxy process, for reads from replicas', portNumber)
    .option(
      '--max-replica-lag <time>',
      `the maximum lag of a replica that serves reads (default: ${DEFAULTS.maxReplicaLagMs / 1000}s)`,
      millisecondsFrom(MIN_REPLICA_LAG_MS),
    )
    .option(
      '--max-wait <time>',
      `how long commands wait for a master (default: ${DEFAULTS.maxWaitMs / 1000}s)`,
      millisecondsFrom(1),
    )
    .option(
      '--max-client-bytes <size>',
      "the proxy's buffer for one client (default: 32mb); if set with --cluster, also the largest command or transaction",
      memorySize,
    )
    .option(
      '--max-total-bytes <size>',
      'memory for the commands and replies of all clients (default: 512mb; with --members it depends on the memory limit)',
      memorySize,
    )
    .option(
      '--max-clients <count>',
      `the maximum number of connected clients (default: ${DEFAULTS.maxClients}; with --members it depends on the limit of open files)`,
      countFrom(1),
    )
    .addOption(
      booleanValue(
        '--split-commands',
        'in front of shards, split MGET, MSET, DEL and similar commands by slot, which is not atomic (default: all but MSET)',
      ).conflicts('sentinel'),
    )
    .option(
      '--shutdown-timeout <time>',
      `the grace period for in-flight commands after SIGTERM (default: ${DEFAULTS.shutdownTimeoutMs / 1000}s, or 3s with --members)`,
      millisecondsFrom(0),
    )
    .addOption(
      booleanValue(
        '--protected-mode',
        'refuse remote clients while the server has no password (default: yes, or no with --members)',
      ),
    )
    .addOption(
      booleanValue(
        '--close-subscribers',
        'disconnect a subscriber that may have missed messages; durable servers ignore no (default: yes)',
      ),
    )
    .addOption(
      new Option('--loglevel <level>').choices(['verbose', 'notice', 'warning', 'nothing']).default('notice'),
    )
    .addOption(new Option('--log-format <format>').choices(['redis', 'json']).default('redis'))
    .option(
      '--metrics-port <port>',
      'serve /live, /ready and /metrics over HTTP (default: none, or --port plus 2000 with --members)',
      portNumber,
    )
    .option(
      '--metrics-token-file <file>',
      'a file of tokens, one per line, that open only /metrics; or set VEDETTE_METRICS_TOKEN',
    );
  return addListenTlsOptions(addTlsOptions(addHttpOptions(addLoginOptions(command))));
}

export function clusterOption(description: string): Option {
  return new Option('--cluster [host:port]', description)
    .argParser<ProxyFlags['cluster']>((text, earlier) =>
      addressesWithPort(SERVER_PORT)(text, earlier === true ? [] : earlier),
    )
    .conflicts(['sentinel', 'name', 'replicaPort', 'maxReplicaLag']);
}

export function hasMembers({ members, membersFile }: ProxyFlags): boolean {
  return (members ?? membersFile) !== undefined;
}

/** Ends the command unless its flags name one kind of servers, and all of them apply to that kind. */
export function checkProxyFlags(command: Command): void {
  const flags = command.opts<ProxyFlags>();
  const isSidecar = hasMembers(flags);
  const hasNodes = typeof flags.cluster === 'object';
  if (!isSidecar && !hasNodes && flags.sentinel === undefined)
    command.error('error: --members, --sentinel or --cluster HOST:PORT must be given');
  if (isSidecar && hasNodes) command.error('error: with --members, --cluster takes no address');
  if (flags.socket === '') command.error('error: --socket needs a path');
  const unusable = isSidecar ? NOT_WITH_MEMBERS : ONLY_WITH_MEMBERS;
  for (const option of command.options)
    if (unusable.test(option.name()) && command.getOptionValueSource(option.attributeName()) === 'cli')
      command.error(
        `error: ${option.long ?? option.short} ${isSidecar ? 'cannot be used with' : 'needs'} --members`,
      );
}

/** Returns only the settings that a flag gives, because the defaults depend on the kind of servers. */
export function proxySettings(flags: ProxyFlags): ProxySettings {
  const isYes = (value?: YesOrNo): boolean | undefined => value && value === 'yes';
  const settings: ProxySettings = {
    socketPath: flags.socket,
    replicaPort: flags.replicaPort,
    maxReplicaLagMs: flags.maxReplicaLag,
    maxWaitMs: flags.maxWait,
    maxClientBytes: flags.maxClientBytes,
    maxTotalBytes: flags.maxTotalBytes,
    maxClients: flags.maxClients,
    splitCommands: isYes(flags.splitCommands),
    shutdownTimeoutMs: flags.shutdownTimeout,
    protectedMode: isYes(flags.protectedMode),
    closeSubscribers: isYes(flags.closeSubscribers),
  };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}
