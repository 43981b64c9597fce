/** Runs a proxy process from its flags to its end, in front of members, sentinels or the nodes of a cluster. */
import { loginOptions, LoginSource } from '../../vedette-cli/logins.js';
import { createLogger } from '../../../base/log/logger.js';
import type { Platform } from '../../../base/platform/platform.js';
import { ServeError } from '../../../member/model/errors.js';
import { Proxy } from '../../../proxy/proxy.js';
import { DEFAULTS } from '../../../proxy/settings.js';
import { listenTlsFor } from '../listener-tls-flags.js';
import { hasMembers, PROXY_PORT, proxySettings, type ProxyFlags } from '../proxy-flags.js';
import { onTerminationSignal } from '../signals.js';
import { listenForHttp } from '../http-flags.js';
import { platformFor } from '../tls-flags.js';
import { checkPort, checkSocket } from './port-checks.js';
import type { ProxyService, RunningProxy } from './sidecar-proxy-service.js';

/** @throws ServeError, TlsFileError, PasswordFileError */
export async function runProxy(platform: Platform, flags: ProxyFlags): Promise<void> {
  const { log, start } = hasMembers(flags)
    ? (await import('./sidecar-proxy-service.js')).sidecar(platform, flags)
    : discoveringProxy(platform, flags);
  let running: RunningProxy | null = null;
  let isStopping = false;
  const onSignal = (signal: NodeJS.Signals): void => {
    log.notice(
      `Received ${signal}: ${isStopping ? 'closing all connections' : 'letting the commands in flight finish'}`,
    );
    if (running === null) return platform.processes.exit(0);
    if (isStopping) running.disconnectClients();
    isStopping = true;
    running.stop();
  };
  onTerminationSignal(platform, onSignal, () => log.notice('Received SIGHUP: ignored'));
  if (flags.socket !== undefined) await checkSocket(platform, flags.socket);
  const { promise: ended, resolve: onStopped } = Promise.withResolvers<ServeError | null>();
  running = await start(onStopped);
  const error = await ended;
  running.close();
  if (error !== null) throw error;
  log.notice('Stopped.');
}

/** A proxy that finds its servers by asking sentinels or the nodes of a cluster. */
function discoveringProxy(platform: Platform, flags: ProxyFlags): ProxyService {
  const log = createLogger({ platform, level: flags.loglevel, file: '', role: 'P', format: flags.logFormat });
  const { bind: host = DEFAULTS.host, port = PROXY_PORT, replicaPort, metricsPort } = flags;
  const start: ProxyService['start'] = async (onStopped) => {
    const logins = new LoginSource(platform, flags, { preferred: 'VEDETTE_PASSWORD' });
    const settings = {
      sentinels: flags.sentinel,
      name: flags.name,
      cluster: flags.cluster === true ? undefined : flags.cluster,
      usesHostNames: flags.tls === true,
      host,
      port,
      listenTls: listenTlsFor(platform, flags, log),
      ...proxySettings(flags),
      ...loginOptions(logins.watch(log)),
    };
    await checkPort(platform, { host, port }, 'clients');
    if (replicaPort !== undefined) await checkPort(platform, { host, port: replicaPort }, 'replicas');
    const proxy = new Proxy(flags.tls === true ? platformFor(platform, flags, log) : platform, settings, log);
    const site =
      metricsPort === undefined
        ? null
        : await listenForHttp(
            platform,
            flags,
            metricsPort,
            (await import('../proxy-http-routes.js')).routesOf(proxy),
          );
    proxy.start((error) => error && onStopped(new ServeError('PORT_IN_USE', error.message)));
    return {
      stop: () => proxy.stop(() => onStopped(null)),
      disconnectClients: () => proxy.disconnectClients(),
      close: () => site?.close(),
    };
  };
  return { log, start };
}
