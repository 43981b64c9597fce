/** Keeps one cluster node connected to the other nodes, and in the shard that the layout assigns to it. */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { firstSlots } from '../decisions/cluster-shard-layout.js';
import { outageConditions } from '../decisions/outage-explanations.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { hasJoinedShard, masterToFollow } from '../decisions/shard-roles.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import { serverAddress, serverName, SHARD_BUS_OFFSET } from '../model/member-list.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import { hasGroupData, hasSlots, type Layout, type ServerReport } from '../model/status-report.js';
import { serverLines } from '../components/configuration.js';
import { ServerProcess } from '../components/server-process.js';
import type { LocalServerState } from '../components/server-state-query.js';
import type { ShardView } from '../decisions/shard-view.js';
import { hostsIn, serverId, shardedLayoutOf } from '../model/shard-layout.js';
import { PEER_TIMEOUT_MS, RETRY_MS } from '../timeouts.js';
import type { ReconcileResult, Controller, ControllerReport } from './controller.js';
import type { ControllerContext } from './controller-context.js';
import { ensureCredentials } from './server-credentials.js';
import { SlotRecovery } from './slot-recovery.js';

/** The behavior that differs between a node under `--cluster` and a shard's server under `--shards`. */
export interface NodePlacement {
  /** Whether the node has ever owned slots or replicated from a master. */
  readonly wasPlaced: boolean;
  markPlaced(): void;
  mayStartFullSync(shard: ShardView): boolean;
  /** Makes the node the master if the layout calls for that. */
  reconcile(local: LocalGroupView, server: ServerProcess): MemberCondition[];
}

export class ClusterController implements Controller {
  readonly witness = null;
  readonly server: ServerProcess;
  readonly recovery: SlotRecovery;
  private readonly conditionTimer: StatusConditionTimer<'out' | 'stale nodes'>;
  private readonly sentAtMs = new Map<string, number>();
  private hasData = false;

  constructor(
    private readonly context: ControllerContext,
    private readonly placement: NodePlacement,
  ) {
    this.readDirectory();
    this.server = new ServerProcess(context);
    this.recovery = new SlotRecovery(this.server, context.schedule);
    this.conditionTimer = new StatusConditionTimer(context.schedule);
  }

  get hasAllComponents(): boolean {
    return this.server.view !== null;
  }

  describe(): ControllerReport {
    const view = this.server.view?.shared ?? null;
    this.hasData ||= view !== null && hasGroupData(view);
    return { hasData: this.hasData, view, sentinel: null };
  }

  heartbeat(): void {
    this.server.heartbeat();
  }

  reconcile(local: LocalGroupView): ReconcileResult {
    const { server, context, conditionTimer } = this;
    const { groupView, localServer, shard } = local;
    const { layout } = groupView.group;
    const placementConditions = this.placement.reconcile(local, server);
    // A server that is leaving its shard is treated as a spare.
    const isMember = shard.members.includes(localServer.name);
    const { view } = server;
    const connected = new Set(view?.nodes.filter(({ isConnected }) => isConnected).map(({ id }) => id));
    const unmet = groupView.servers.filter(
      (other) => other !== localServer && other.view !== null && !connected.has(other.view.node?.id ?? ''),
    );
    const serversWithData = isMember ? shard.servers.filter(({ hasData }) => hasData) : [];
    const hasServerWithData = serversWithData.length > 0;
    const lacksMaster = hasServerWithData && shard.master?.hasData !== true;
    const isStuck = conditionTimer.hasHeld(
      'out',
      hasServerWithData && shard.isDown,
      context.settings.downAfterMs + PEER_TIMEOUT_MS,
    );
    const isOnlyLoss = serversWithData.length + 1 >= shard.members.length;
    // An empty node must not replace its predecessor while the shard may still fail over, or if too many of the shard's nodes are empty.
    const mayStart =
      context.serverFiles.hasNodesFile ||
      (groupView.hasProbedAll && (!lacksMaster || (isStuck && isOnlyLoss)));
    if (server.downtime !== null && mayStart) {
      this.readDirectory();
      server.start(serverLines(context.configurationInputs(), { kind: 'node' }));
    }
    if (view !== null) {
      this.meet(unmet);
      this.forgetStaleNodes(local, view);
      if (layout !== null && isMember) this.joinShard(local, layout, view);
    }

    const works = view?.info.get('cluster_state') === 'ok' && (!isMember || view.shared.isInSync);
    const isAcknowledged = unmet.length === 0;
    const conditions = [
      ...(hasServerWithData ? outageConditions(local) : []),
      ...(isStuck && !mayStart
        ? [{ ...waiting(`${localServer.name} has no data, and waits for a master.`), holdsServerBack: true }]
        : []),
      ...this.recovery.reconcile(local),
      ...placementConditions,
    ];
    const hasCredentials = ensureCredentials(server, 'node', context);
    return { isServing: works, isAcknowledged, hasCredentials, conditions };
  }

  acceptLoss(local: LocalGroupView, lostSlots: string, callback: (refusal: string | null) => void): void {
    this.recovery.promote(local, lostSlots, callback);
  }

  stop(callback: () => void): void {
    this.server.stop(callback);
  }

  private readDirectory(): void {
    const { serverFiles } = this.context;
    this.hasData = this.placement.wasPlaced && serverFiles.hasNodesFile && serverFiles.hasAof;
  }

  private meet(unmet: readonly ServerReport[]): void {
    for (const { name, shard } of unmet) {
      if (!this.isDue(`meet ${serverName(name, shard?.number)}`)) continue;
      const { host, port } = serverAddress(name, { list: this.context.settings.list, shard });
      const { network, platform } = this.context.machine;
      const ports = shard === undefined ? [port] : [port, port + SHARD_BUS_OFFSET];
      network.resolve(host, (error, first, _isLastKnown, all) => {
        // Each attempt picks a random address, because the node may listen on only one of its addresses.
        const address = all.length > 1 ? all[platform.random.integer(all.length)] : first;
        if (error === null) this.server.sendCommand(['CLUSTER', 'MEET', address, ...ports.map(String)]);
      });
    }
  }

  /**
   * Sends CLUSTER FORGET for unreachable nodes without slots, once all members are up. Such a node belonged to a lost disk, to a
   * member that has left, or to no member.
   */
  private forgetStaleNodes({ groupView }: LocalGroupView, view: LocalServerState): void {
    const { nodes } = view;
    const areAllServersUp = (): boolean =>
      groupView.expectedServers?.every((server) => server.view !== null) === true &&
      // With `--cluster` the members of a leaving shard are not listed, and it needs their votes while it owns slots.
      (shardedLayoutOf(groupView.group) !== null ||
        hostsIn(groupView.group.layout).every((name) => groupView.reportOf(name) !== undefined));
    const localMasterId = nodes.find(({ flags }) => flags.has('myself'))?.masterId;
    const staleNodes = nodes.filter(
      ({ id, slots, flags, isConnected }) =>
        id !== localMasterId &&
        slots.length === 0 &&
        // The failure flags matter too, because CLUSTER NODES shows a link as connected while it waits for authentication.
        (!isConnected || flags.has('fail?') || flags.has('fail')) &&
        !flags.has('handshake') &&
        !groupView.servers.some((server) => server.view?.node?.id === id),
    );
    // Waits until the owners of all slots are known, because a FORGET of a dead master with slots would spread, and its shard would get no
    // votes.
    if (
      !this.conditionTimer.isDue(
        'stale nodes',
        staleNodes.length > 0 && knowsAllOwners(view) && areAllServersUp(),
        PEER_TIMEOUT_MS,
      )
    )
      return;
    for (const { id } of staleNodes) this.server.sendCommand(['CLUSTER', 'FORGET', id]);
  }

  private joinShard(local: LocalGroupView, layout: Layout, view: LocalServerState): void {
    const { nodes } = view;
    const { server, placement } = this;
    const { groupView, localServer, shard } = local;
    const voters = shard.members.map((name) => serverName(name, localServer.shard?.number));
    // A replica sends the desired membership in the handshake, so this comes before it follows a master.
    const desired = ['durable-wish', voters.join(), 'durable-wish-version', String(layout.version)];
    server.ensure('membership', ['CONFIG', 'SET', ...desired]);
    const index = layout.firstOwners.indexOf(serverId(groupView.localMember.id, localServer.shard));
    if (!placement.wasPlaced && (hasSlots(localServer) || hasGroupData(view.shared))) {
      placement.markPlaced();
    } else if (!placement.wasPlaced && index >= 0) {
      const range = firstSlots(index, layout.firstOwners.length).map(String);
      if (this.isDue('slots')) server.ensure('slots', ['CLUSTER', 'ADDSLOTSRANGE', ...range]);
      return;
    }
    if (view.info.get('cluster_shard_elections') === '1' && hasJoinedShard(shard, nodes)) return;
    const target = masterToFollow(local, nodes);
    const masterNodeId = target?.view?.node?.id;
    const localMasterId = nodes.find(({ flags }) => flags.has('myself'))?.masterId;
    if (target === localServer && localMasterId !== null && this.isDue('detach')) {
      // No failover replaces a master without slots, and a replica of another shard has to leave it.
      server.sendCommand(['CLUSTER', 'RESET', 'SOFT']);
    } else if (
      target !== null &&
      target !== localServer &&
      masterNodeId !== undefined &&
      masterNodeId !== localMasterId
    ) {
      const isKnown = nodes.some(({ id, masterId }) => id === masterNodeId && masterId === null);
      if (isKnown && placement.mayStartFullSync(shard) && this.isDue('replicate'))
        server.sendCommand(['CLUSTER', 'REPLICATE', masterNodeId]);
    }
  }

  private isDue(subject: string): boolean {
    const nowMs = this.context.machine.platform.clock.monotonicMs();
    if (nowMs - (this.sentAtMs.get(subject) ?? -Infinity) < RETRY_MS) return false;
    this.sentAtMs.set(subject, nowMs);
    return true;
  }
}

/** Whether the node knows the owner of every slot. A new node never learns the slots of a dead master. */
function knowsAllOwners({ info }: LocalServerState): boolean {
  return Number(info.get('cluster_slots_assigned')) === SLOT_COUNT;
}
