/**
 * Watches the machine of this member's master, and notifies the local server or witness while that machine is silent. In a group with a
 * witness each write waits for the only replica, so the master's member watches the replica's machine in the same way.
 */
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import { formatAddress } from '../../client/address.js';
import { ReusableConnection } from '../../client/reusable-connection.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import type { Controller } from '../controllers/controller.js';
import { serverAddress, type MemberName } from '../model/member-list.js';
import type { MemberSettings } from '../model/settings.js';
import type { InternalUsers } from '../model/internal-users.js';
import { MachineHeartbeatMonitor, type MachineWatchContext } from './machine-heartbeat-monitor.js';
import { AdaptiveHeartbeatTimeout } from './adaptive-heartbeat-timeout.js';

interface MasterWatchContext extends Pick<MachineWatchContext, 'machine' | 'peers' | 'onChange'> {
  readonly settings: MemberSettings;
  readonly users: InternalUsers;
}

export class MasterMachineMonitor {
  private readonly heartbeatTimeout: AdaptiveHeartbeatTimeout;
  /**
   * The watches by member. A replaced master stays watched while it is silent, because its return would show that the limit was too short.
   */
  private readonly watches = new Map<MemberName, MachineHeartbeatMonitor>();
  private hasNotifiedServer = false;
  private watched: MemberName | null = null;
  private formerlyWatched: MemberName | null = null;

  constructor(private readonly context: MasterWatchContext) {
    this.heartbeatTimeout = new AdaptiveHeartbeatTimeout(context.settings.downAfterMs);
  }

  get limitMs(): number {
    return this.heartbeatTimeout.at(this.context.machine.platform.clock.monotonicMs());
  }

  reconcile(local: LocalGroupView, controller: Controller | null): void {
    const { watches } = this;
    const target = controller && (masterOf(local, controller) ?? onlyReplicaOf(local, controller));
    for (const [name, watch] of watches) {
      if (name !== target && !watch.isSilent) watch.close();
      if (watch.hasEnded) watches.delete(name);
    }
    if (target !== null && local.shard.serverOf(target)?.silenceLimitMs !== undefined) this.watch(target);
    if (target !== null) this.discountBadLink(local, target);
    if (controller !== null)
      this.notifyVoter(controller, target !== null && watches.get(target)?.isSilent ? target : null);
  }

  close(): void {
    for (const watch of this.watches.values()) watch.close();
  }

  /** Resets the learned limit after a master with a bad link was replaced, because its silences say nothing about its successor. */
  private discountBadLink({ links }: LocalGroupView, target: MemberName): void {
    if (target !== this.watched) [this.formerlyWatched, this.watched] = [this.watched, target];
    const former = this.formerlyWatched;
    if (former === null || this.watches.has(former) || links.isUnreachable(former)) return;
    if (links.inboundDelayMs(former) === 0 || !links.isClearlyBetter(target, former)) return;
    this.heartbeatTimeout.forgetSilences();
    this.formerlyWatched = null;
  }

  private watch(target: MemberName): void {
    const { context, heartbeatTimeout } = this;
    const roundTripMs = context.peers.roundTripMs(target);
    if (roundTripMs !== null) heartbeatTimeout.recordRoundTrip(roundTripMs);
    if (this.watches.has(target)) return;
    const { platform, network } = context.machine;
    const { downAfterMs } = context.settings;
    const server = new ReusableConnection(
      { timers: platform.timers, network },
      serverAddress(target, context.settings),
      context.users.loginOf('proxy'),
      downAfterMs,
    );
    this.watches.set(
      target,
      new MachineHeartbeatMonitor({ heartbeatTimeout, downAfterMs, ...context }, target, server),
    );
  }

  private notifyVoter({ server, witness }: Controller, silent: MemberName | null): void {
    if (witness !== null) witness.silentMember = silent;
    // A node may follow its master at another address than the member's name.
    const known = silent && (server?.view?.shared.master ?? silent);
    const address = known ? formatAddress(serverAddress(known, this.context.settings)) : '';
    this.hasNotifiedServer ||= address !== '';
    if (this.hasNotifiedServer) server?.ensure('silence', [MEMBER_COMMAND, 'SILENT', address]);
  }
}

/** The master whose machine to watch; null if this member has no master, or if too few voters would be left to replace it. */
function masterOf(
  { localServer, groupView: { list, servers } }: LocalGroupView,
  { server, witness }: Controller,
): MemberName | null {
  if (list.names.length <= 2) return null;
  if (server === null) return witness?.master ?? null;
  if (!list.isCluster) return localServer.view?.master ?? null;
  const masterId = server.view?.nodes.find(({ flags }) => flags.has('myself'))?.masterId ?? null;
  return servers.find(({ view }) => view?.node?.id === masterId)?.name ?? null;
}

/** The local master's only replica; null unless a witness can let the master continue without that replica. */
function onlyReplicaOf({ groupView }: LocalGroupView, { server }: Controller): MemberName | null {
  const { list } = groupView;
  if (!list.witnesses.some((name) => groupView.reportOf(name) !== undefined)) return null;
  const replicas = server?.view?.replicas.filter((name) => list.names.includes(name)) ?? [];
  return replicas.length === 1 ? replicas[0] : null;
}
