/** The proxy of a member. It runs in the member's own process. */
import type { HostAndPort } from '../../client/address.js';
import { groupWideShare } from '../../instance/administration/command-guards.js';
import type { ProxyError } from '../../proxy/errors.js';
import { Proxy } from '../../proxy/proxy.js';
import { textFromBytes, toLowerAscii } from '../../base/resp/ascii.js';
import { listeningOnAll } from '../addresses/bind-addresses.js';
import { TunnelFallbackNetwork } from '../detours/tunnel-fallback-network.js';
import { ServeError } from '../model/errors.js';
import { hostsIn, shardedLayoutOf, shardName } from '../model/shard-layout.js';
import {
  addressOf,
  isSharded,
  proxyPortOf,
  serverAddress,
  shardNumberAt,
  type MemberList,
  type MemberName,
} from '../model/member-list.js';
import { UNLIMITED_PROCESS } from '../model/process-limits.js';
import type { Group } from '../model/status-report.js';
import type { Routing } from '../model/proxy-routing.js';
import type { AccessSettings, MemberSettings, ProxyMachine } from '../model/settings.js';
import type { ProxyLogins, InternalUsers } from '../model/internal-users.js';
import { COMMAND_TIMEOUT_MS } from '../timeouts.js';
import { MASTER_NAME } from '../../base/resp/well-known-names.js';

class GroupProxy extends Proxy {
  constructor(
    private readonly detours: TunnelFallbackNetwork,
    ...args: ConstructorParameters<typeof Proxy>
  ) {
    super(...args);
  }

  override stop(callback: () => void): void {
    this.detours.close();
    super.stop(callback);
  }
}

export function startGroupProxy(
  machine: ProxyMachine,
  settings: MemberSettings,
  group: Group,
  users: InternalUsers,
  onRouteChange: () => void,
  onFailure: (error: ServeError) => void,
): Proxy {
  const proxy = createGroupProxy(machine, settings, settings.self, users, 'member', onRouteChange);
  if (isSharded(settings.list)) proxy.useCluster(clusterSeeds(settings.list, group));
  proxy.start(listenErrorHandler(onFailure));
  return proxy;
}

/** There are two seed nodes on each machine, so that the proxy can start while any one shard is down. */
export function clusterSeeds(list: MemberList, group: Group): HostAndPort[] {
  const layout = shardedLayoutOf(group);
  const serversOf = (name: MemberName): HostAndPort[] =>
    layout?.shards.flatMap((shard) =>
      shard.members.includes(name) ? serverAddress(name, { list, shard }) : [],
    ) ?? [serverAddress(name, { list })];
  return (layout === null ? list.names : hostsIn(layout)).flatMap((name) => serversOf(name).slice(0, 2));
}

export function listenErrorHandler(
  onFailure: (error: ServeError) => void,
): (error: ProxyError | null) => void {
  return (error) => {
    if (error?.code === 'CANNOT_LISTEN') onFailure(new ServeError('PORT_IN_USE', error.message));
  };
}

/**
 * @param self determines the client port; if it is a member, the proxy queries it first
 * @param owner a sidecar (`front`) searches the servers itself while no member pushes the master's address
 */
export function createGroupProxy(
  machine: ProxyMachine,
  {
    list,
    bindHost,
    otherBindHosts,
    listenTls,
    limits = UNLIMITED_PROCESS,
    proxy,
    username: aclUser,
    passwords,
  }: AccessSettings,
  self: MemberName,
  users: ProxyLogins,
  owner: 'member' | 'front',
  onRouteChange: () => void,
  members = (): readonly MemberName[] => list.names,
): Proxy {
  const username = textFromBytes(users.loginOf('proxy').username);
  const password = (): string => textFromBytes(users.loginOf('proxy').password);
  const names = list.names.toSorted((a, b) => Number(b === self) - Number(a === self));
  const servers = (): HostAndPort[] =>
    members()
      .filter((name) => !list.witnesses.includes(name))
      .map((name) => addressOf(name, 'server'));
  const detours = new TunnelFallbackNetwork({
    platform: machine.platform,
    network: listeningOnAll(machine.network, { bindHost, otherBindHosts }),
    users,
    log: machine.logOf('proxy'),
    relays: () => members().filter((name) => owner === 'front' || name !== self),
  });
  return new GroupProxy(
    detours,
    { ...machine.platform, network: detours },
    {
      sentinels: names.map((name) => addressOf(name, 'sentinel')),
      isMasterExternal: true,
      onRouteChange,
      // The members' proxy password derives from the group's secret, so a successful login proves that a server belongs to the group.
      isLoginExclusive: aclUser === undefined,
      mayBeDormant: owner === 'member' && isSharded(list),
      durableServers: owner === 'front' ? servers : undefined,
      name: MASTER_NAME,
      cluster: list.isCluster ? names.map((name) => addressOf(name, 'clients')) : undefined,
      shardNameAt: (node) => {
        const number = shardNumberAt(members(), node);
        return number === undefined ? undefined : shardName({ number });
      },
      host: bindHost,
      port: addressOf(self, owner === 'member' ? proxyPortOf(list) : 'clients').port,
      masterUsername: username,
      masterPassword: password,
      sentinelUsername: username,
      sentinelPassword: password,
      listenTls: listenTls ?? undefined,
      maxClients: limits.proxyClients,
      maxTotalBytes: limits.proxyBytes,
      firstReservedDescriptor: limits.firstReservedDescriptor,
      // Limits the shutdown, because commands in flight never get a master when all members stop together.
      shutdownTimeoutMs: COMMAND_TIMEOUT_MS,
      // The members replicate changes of group-wide users and settings. A per-machine directive is still sent to each node.
      isPropagatedByNodes: (args) =>
        groupWideShare(toLowerAscii(args.slice(0, 2).join('|')), () => args.slice(2)) === 'all',
      forwarding: {
        plainNetwork: machine.platform.network,
        tlsNetwork: machine.network === machine.platform.network ? null : machine.network,
        username: aclUser,
        password: () => passwords().at(0),
      },
      renewLogin: (login) => users.renewedLogin(login),
      // Protected mode is not needed, because a group without a password listens only on loopback, and any other group is open to clients
      // only on request.
      protectedMode: false,
      ...proxy,
    },
    machine.logOf('proxy'),
  );
}

/** A stuck server cannot report its running command to the proxy itself. */
export function notifySlowServers(proxy: Proxy | null, servers: Routing['slowServers']): void {
  for (const { name, nodeId, stall, isBusy } of servers) {
    const address = nodeId === undefined ? addressOf(name, 'server') : proxy?.addressOfNode(nodeId);
    if (address === undefined) continue;
    if (stall !== undefined) proxy?.onStall(address, stall);
    if (isBusy) proxy?.onServerBusy(address);
  }
}
