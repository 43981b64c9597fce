/** The route to the master of a migration's source. Its servers have a context of their own, with the network and the login for the source. */
import { credentialsFromText, namedLogin } from '../../client/credentials.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import { FORWARDER_NAME, type ForwardingSource } from '../../base/resp/migration-route.js';
import type { ProxyContext } from '../context.js';
import { MasterRoute } from '../servers/master-route.js';
import type { ForwardingSettings } from '../settings.js';

export class SourceRoute extends MasterRoute {
  private readonly isReachable: boolean;

  constructor(
    group: ProxyContext,
    settings: ForwardingSettings,
    readonly description: ForwardingSource,
    pollIntervalMs: number,
    onChange: () => void,
  ) {
    const context = contextFor(group, settings, description);
    super(context, context.platform, pollIntervalMs, { onChange, onMasterReport: () => undefined });
    this.isReachable = !description.hasTls || settings.tlsNetwork !== null;
    if (!this.isReachable) this.discoveryProblem = 'The source has TLS, and this proxy has no --cacert.';
  }

  override get problem(): string {
    return `At the source of the migration: ${super.problem}`;
  }

  override start(): void {
    if (!this.isReachable) return;
    if (this.description.name === null) this.setMaster(this.description.seeds[0]);
    else super.start();
  }
}

function contextFor(
  group: ProxyContext,
  { plainNetwork, tlsNetwork, username, password }: ForwardingSettings,
  { seeds, name, hasTls, needsLogin }: ForwardingSource,
): ProxyContext {
  const login = needsLogin ? password : undefined;
  return {
    ...group,
    isSource: true,
    copiedMaster: null,
    platform: { ...group.platform, network: (hasTls ? tlsNetwork : null) ?? plainNetwork },
    credentials: namedLogin(credentialsFromText(username, login, true), FORWARDER_NAME),
    settings: {
      ...group.settings,
      sentinels: seeds,
      name: textFromBytes(name ?? ''),
      isMasterExternal: name === null,
      masterUsername: username,
      masterPassword: login,
      sentinelUsername: username,
      sentinelPassword: login,
      optionalLogin: true,
      // These settings are about the group's servers.
      forwarding: undefined,
      renewLogin: undefined,
      datasetId: undefined,
      durableServers: undefined,
    },
  };
}
