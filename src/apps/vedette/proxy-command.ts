/** `vedette proxy`: one address that always reaches the master of a Sentinel group, or the masters of a cluster. */
import { Option, type Command } from 'commander';
import { loginOptions, LoginSource, type LoginFlags, type Logins } from '../vedette-cli/logins.js';
import { formatAddress, type HostAndPort } from '../../client/address.js';
import type { Password } from '../../client/credentials.js';
import { createLogger, type LogFormat, type LogLevel } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import type { ProxyError } from '../../proxy/errors.js';
import { Proxy } from '../../proxy/proxy.js';
import { DEFAULTS, LEAST_REPLICA_LAG_MS, type ProxySettings } from '../../proxy/settings.js';
import { hasListener } from '../topologies/ports/ports.js';
import { addAddressOptions } from './address-flags.js';
import { addListenTlsOptions, listenTlsFor } from './listen-tls.js';
import { addLoginOptions } from './login-flags.js';
import {
  addressesWithPort,
  countFrom,
  memorySize,
  millisecondsFrom,
  portNumber,
  SENTINEL_PORT,
  SERVER_PORT,
  splitCommandsOption,
} from './option-values.js';
import { onAskedToEnd } from './signals.js';
import { addSiteOptions, listenAs, type SiteFlags } from './site-flags.js';
import { addTlsOptions, platformFor, type TlsFlags } from './tls-flags.js';

const PROXY_PORT = 6380;

interface ProxyFlags extends LoginFlags, TlsFlags, SiteFlags {
  readonly metricsPort?: number;
  readonly sentinel?: readonly HostAndPort[];
  readonly cluster?: readonly HostAndPort[];
  readonly splitCommands?: 'yes' | 'no';
  readonly name: string;
  readonly bind: string;
  readonly port: number;
  readonly replicaPort?: number;
  readonly maxReplicaLag: number;
  readonly maxWait: number;
  readonly maxClientBytes?: number;
  readonly maxTotalBytes?: number;
  readonly maxClients: number;
  readonly shutdownTimeout: number;
  readonly protectedMode: 'yes' | 'no';
  readonly closeSubscribers: 'yes' | 'no';
  readonly loglevel: LogLevel;
  readonly logFormat: LogFormat;
}

export function addProxyCommand(program: Command, platform: Platform): void {
  const command = program
    .command('proxy')
    .description('run a proxy that follows the master of a Sentinel group, or routes to a whole cluster')
    .option('--sentinel <host:port>', 'a sentinel to ask; may be repeated', addressesWithPort(SENTINEL_PORT))
    .addOption(
      new Option('--cluster <host:port>', 'a node of a cluster to ask; may be repeated')
        .argParser(addressesWithPort(SERVER_PORT))
        .conflicts(['sentinel', 'name', 'replicaPort', 'maxReplicaLag']),
    )
    .addOption(splitCommandsOption().conflicts('sentinel'))
    .option('--name <name>', "the master's name", 'mymaster')
    .option('--bind <address>', 'the address to listen on', DEFAULTS.host)
    .option('--port <port>', 'the port that reaches the master', portNumber, PROXY_PORT)
    .option('--replica-port <port>', 'a second port, for reads from replicas', portNumber)
    .option(
      '--max-replica-lag <time>',
      'the maximum lag of a replica that serves reads',
      millisecondsFrom(LEAST_REPLICA_LAG_MS),
      DEFAULTS.maxReplicaLagMs,
    )
    .option(
      '--max-wait <time>',
      'how long commands wait for a master',
      millisecondsFrom(1),
      DEFAULTS.maxWaitMs,
    )
    .option('--max-client-bytes <size>', 'the command buffer limit per client (default: 32mb)', memorySize)
    .option(
      '--max-total-bytes <size>',
      'memory for the commands and replies of all clients (default: 512mb)',
      memorySize,
    )
    .option(
      '--max-clients <count>',
      'the maximum number of connected clients',
      countFrom(1),
      DEFAULTS.maxClients,
    )
    .option(
      '--shutdown-timeout <time>',
      'the grace period for in-flight commands after SIGTERM',
      millisecondsFrom(0),
      DEFAULTS.shutdownTimeoutMs,
    )
    .addOption(
      new Option('--protected-mode <yes|no>', 'refuse remote clients while the server has no password')
        .choices(['yes', 'no'])
        .default('yes'),
    )
    .addOption(
      new Option(
        '--close-subscribers <yes|no>',
        'disconnect a subscriber that may have missed messages; durable servers ignore no',
      )
        .choices(['yes', 'no'])
        .default('yes'),
    )
    .addOption(
      new Option('--loglevel <level>').choices(['verbose', 'notice', 'warning', 'nothing']).default('notice'),
    )
    .addOption(new Option('--log-format <format>').choices(['redis', 'json']).default('redis'));
  addLoginOptions(addAddressOptions(command, platform, 'sentinel'));
  addSiteOptions(
    command.option('--metrics-port <port>', 'serve /live, /ready and /metrics over HTTP', portNumber),
  );
  addListenTlsOptions(addTlsOptions(command)).action((flags: ProxyFlags) => run(platform, flags, command));
}

async function run(platform: Platform, flags: ProxyFlags, command: Command): Promise<void> {
  const log = createLogger({ platform, level: flags.loglevel, file: '', role: 'P', format: flags.logFormat });
  const logins = new LoginSource(platform, flags, { preferred: 'VEDETTE_PASSWORD', triesWholeFiles: true });
  const settings = {
    ...settingsOf(flags, logins.watch(log), command),
    listenTls: listenTlsFor(platform, flags, log),
  };
  for (const port of [flags.port, flags.replicaPort])
    if (port !== undefined && (await hasListener(platform, flags.bind, port)))
      command.error(
        `vedette: Cannot listen on ${formatAddress({ host: flags.bind, port })}: Address already in use`,
      );
  const proxy = new Proxy(flags.tls === true ? platformFor(platform, flags, log) : platform, settings, log);
  const site =
    flags.metricsPort === undefined
      ? null
      : await listenAs(platform, flags, flags.metricsPort, (await import('./proxy-site.js')).routesOf(proxy));
  const error = await new Promise<ProxyError | null>((resolve) => {
    let isStopping = false;
    const end = (signal: NodeJS.Signals): void => {
      log.notice(
        `Received ${signal}: ${isStopping ? 'closing all connections' : 'letting the commands in flight finish'}`,
      );
      if (isStopping) proxy.disconnectClients();
      isStopping = true;
      proxy.stop(() => resolve(null));
    };
    onAskedToEnd(platform, end, () => log.notice('Received SIGHUP: ignored'));
    proxy.start((startError) => {
      if (startError !== null) resolve(startError);
    });
  });
  site?.close();
  if (error !== null) command.error(`vedette: ${error.message}`);
}

function settingsOf(flags: ProxyFlags, logins: Logins<Password>, command: Command): ProxySettings {
  if (flags.sentinel === undefined && flags.cluster === undefined)
    command.error('error: --sentinel or --cluster must be given');
  return {
    sentinels: flags.sentinel,
    name: flags.name,
    cluster: flags.cluster,
    usesHostNames: flags.tls === true,
    splitCommands: flags.splitCommands && flags.splitCommands === 'yes',
    host: flags.bind,
    port: flags.port,
    replicaPort: flags.replicaPort,
    maxReplicaLagMs: flags.maxReplicaLag,
    maxWaitMs: flags.maxWait,
    maxClientBytes: flags.maxClientBytes,
    maxTotalBytes: flags.maxTotalBytes,
    maxClients: flags.maxClients,
    shutdownTimeoutMs: flags.shutdownTimeout,
    protectedMode: flags.protectedMode === 'yes',
    closeSubscribers: flags.closeSubscribers === 'yes',
    ...loginOptions(logins),
  };
}
