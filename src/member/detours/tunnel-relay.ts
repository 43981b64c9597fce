/** Accepts tunnels from the group's proxies to the group's servers, and reports the tunnels that stay in use. */
import { formatAddress, sameAddress, type HostAndPort } from '../../client/address.js';
import type { Connection, ConnectionHandler, Network } from '../../base/platform/platform.js';
import type { GroupView } from '../decisions/group-view.js';
import { hostsOf } from '../model/shard-layout.js';
import { dataMembers, serverAddress } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { hasReached, type Deadlines } from '../model/reconcile-scheduler.js';
import type { UserLogin, InternalUsers } from '../model/internal-users.js';
import { DETOUR_REPORT_DELAY_MS } from '../timeouts.js';
import { Tunnel, type TunnelOwner } from './tunnel.js';

interface RelayContext {
  readonly network: Network;
  readonly users: InternalUsers;
  readonly schedule: Deadlines;
  acceptsUser(login: UserLogin): boolean;
  /** Null while the member does not participate in a group. */
  groupView(): GroupView | null;
  addressOfNode(id: string): HostAndPort | undefined;
  /** A request for a tunnel means that a proxy cannot reach a server directly. */
  onRequested(): void;
}

export class TunnelRelay {
  private readonly open = new Map<Connection, { readonly server: string; readonly sinceMs: number }>();

  constructor(private readonly context: RelayContext) {}

  /** One condition for each server, and not for each proxy, because a thousand proxies may share the fault. */
  get conditions(): MemberCondition[] {
    const proxyHosts = new Map<string, string>();
    for (const [{ remoteAddress }, { server, sinceMs }] of this.open)
      if (!proxyHosts.has(server) && hasReached(this.context.schedule, sinceMs + DETOUR_REPORT_DELAY_MS))
        proxyHosts.set(server, remoteAddress);
    return [...proxyHosts].map(([server, host]) => ({
      kind: 'fault',
      text: `The proxy at ${host} cannot reach ${server}.`,
      detail:
        'Its commands go through a member meanwhile. Check the routes, the firewalls and the MTU on that path.',
    }));
  }

  accept(connection: Connection, listener: Omit<TunnelOwner, 'admits'>): ConnectionHandler {
    const { network, users, schedule } = this.context;
    const reconcileLater = (): void => schedule.wakeAt?.(schedule.monotonicMs() + DETOUR_REPORT_DELAY_MS);
    return new Tunnel(network, connection, {
      admits: (login, server) => {
        const isAdmitted =
          this.servers.some((each) => sameAddress(each, server)) &&
          (typeof login === 'string' ? users.accepts('proxy', login) : this.context.acceptsUser(login));
        if (isAdmitted) this.context.onRequested();
        return isAdmitted;
      },
      onConnected: (server) => {
        this.open.set(connection, { server: formatAddress(server), sinceMs: schedule.monotonicMs() });
        reconcileLater();
        listener.onConnected(server);
      },
      onClosed: () => {
        if (this.open.delete(connection)) reconcileLater();
        listener.onClosed();
      },
    });
  }

  private get servers(): HostAndPort[] {
    const groupView = this.context.groupView();
    if (groupView === null) return [];
    const { list, shards, servers } = groupView;
    const placed = shards.flatMap(({ layoutEntry }) =>
      layoutEntry === undefined
        ? []
        : hostsOf(layoutEntry).map((name) => serverAddress(name, { list, shard: layoutEntry })),
    );
    return [
      ...(placed.length > 0 ? placed : dataMembers(list).map((name) => serverAddress(name, { list }))),
      ...servers.flatMap(({ view }) => (view?.node && this.context.addressOfNode(view.node.id)) ?? []),
    ];
  }
}
