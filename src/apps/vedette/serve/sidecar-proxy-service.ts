/** A proxy process in front of the members of `vedette serve`, which push the master to it. */
import { join } from 'node:path';
import { secretFile } from '../../vedette-cli/logins.js';
import type { Logger } from '../../../base/log/logger.js';
import { keepFilesPrivate } from '../../../base/platform/node/machine.js';
import type { Platform } from '../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { SidecarProxy } from '../../../member/sidecar-proxy.js';
import type { ServeError } from '../../../member/model/errors.js';
import { addressOf, CLIENT_PORT } from '../../../member/model/member-list.js';
import type { ProxyFlags } from '../proxy-flags.js';
import { accessSettings, listOf, metricsTokens } from './settings-from-flags.js';
import { LocalMachine } from './local-machine.js';
import { openMemberHttpServer } from './member-http-server.js';
import { findLocalIdentity } from './local-identity.js';
import { checkPort } from './port-checks.js';
import { withoutUrls, type ServeFlags } from './serve-flags.js';
import { SystemdUnit } from './systemd-unit.js';

/** The proxy's subdirectory, which keeps its files apart from those of a member with the same `--dir`. */
const PROXY_DIRECTORY = 'proxy';

export interface ProxyService {
  readonly log: Logger;
  readonly start: (onStopped: (error: ServeError | null) => void) => Promise<RunningProxy>;
}

export interface RunningProxy {
  stop(): void;
  disconnectClients(): void;
  /** Releases everything else after the proxy has ended. */
  close(): void;
}

/** @throws ServeError, TlsFileError */
export function sidecar(platform: Platform, given: ProxyFlags): ProxyService {
  keepFilesPrivate();
  const flags: ServeFlags = withoutUrls({
    ...given,
    proxyOnly: true,
    port: given.port ?? CLIENT_PORT,
    user: given.user ?? (platform.processes.environment.VEDETTE_USER || undefined),
    passwordFile: secretFile(platform, given.passwordFile, given.password, 'VEDETTE_PASSWORD_FILE'),
  });
  const list = listOf(platform, flags);
  const machine = new LocalMachine(platform, flags);
  const log = machine.logOf('member');
  const start: ProxyService['start'] = async (onStopped) => {
    const { self, bindHosts } = await findLocalIdentity(platform, flags, list, log);
    const access = accessSettings(platform, flags, list, bindHosts, log);
    const tokens = metricsTokens(platform, flags, log);
    const { port, metricsPort } = flags;
    const httpPort = metricsPort ?? addressOf(self, 'http').port;
    for (const host of bindHosts) {
      await checkPort(platform, { host, port }, 'clients');
      await checkPort(platform, { host, port: httpPort }, 'http', metricsPort ?? port);
    }
    const directory = stateDirectory(platform, flags.dir, log);
    const front = new SidecarProxy(machine, { directory, ...access }, self, onStopped);
    const site = await openMemberHttpServer(machine, access, self, front, tokens, flags.cacert, httpPort);
    const unit = SystemdUnit.follow(platform, front, log);
    front.start();
    const httpUse = access.username === undefined ? 'the dashboard' : 'probes and metrics';
    log.notice(`Listening on ${bindHosts.join(' and ')}: ${port} for clients, ${httpPort} for ${httpUse}.`);
    if (port !== CLIENT_PORT && flags.members?.split(',').some((name) => !/:\d+$/.test(name)) === true)
      log.notice(
        `The members are expected at ${list.names.join(', ')}. If their port is another than --port, write HOST:PORT in --members.`,
      );
    if (flags.clientsWithoutPassword === true)
      log.notice('Clients need no password if the members have --clients-without-password.');
    return {
      stop() {
        unit?.beginStop(flags.shutdownTimeout ?? 0);
        front.stop();
      },
      disconnectClients: () => front.proxy.disconnectClients(),
      close() {
        unit?.close();
        site.close();
        machine.close();
      },
    };
  };
  return { log, start };
}

/** The directory in which the proxy remembers its group; undefined if it cannot be created. */
function stateDirectory({ disk }: Platform, parent: string, log: Logger): string | undefined {
  const directory = disk.absolutePath(join(parent, PROXY_DIRECTORY));
  try {
    disk.makeDirectorySync(directory);
    return directory;
  } catch (error) {
    if (!isSystemError(error)) throw error;
    log.notice(
      `Cannot remember the group in ${directory}: ${systemErrorText(error)}. Choose a writable --dir, so that the next start accepts no other group, and does not depend on DNS.`,
    );
    return undefined;
  }
}
