/** Keeps the node of a member of a cluster: in touch with the others, and in its shard of the layout (decisions/layout.ts). */
import type { NodeView } from '../../client/cluster-nodes.js';
import type { Proxy } from '../../proxy/proxy.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { firstSlots, labelsIn, leavingShards, nextLayout, shardOf, zonesIn } from '../decisions/layout.js';
import { outageNotes } from '../decisions/outage.js';
import type { GroupView } from '../decisions/group-view.js';
import { hasJoinedShard, headOf, isOwner, shouldTakeBack } from '../decisions/shard.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import { waiting, type Note } from '../model/note-kinds.js';
import type { Layout, Report, Shard } from '../model/report.js';
import { serverLines } from '../components/configuration.js';
import { ServerProcess } from '../components/server-process.js';
import { startGroupProxy } from '../components/proxy.js';
import type { OwnServer } from '../components/views.js';
import { FAILBACK_DELAY_MS, PEER_TIMEOUT_MS, RETRY_MS } from '../times.js';
import type { Condition, Controller, ControllerContext } from './controller.js';
import { keepLogins } from './logins.js';

export class ClusterController implements Controller {
  readonly proxy: Proxy;
  readonly witness = null;
  readonly server: ServerProcess;
  private readonly conditions: ConditionTimer<'out' | 'uneven' | 'ghosts'>;
  private readonly orderedAtMs = new Map<string, number>();
  private hasData = false;

  constructor(private readonly context: ControllerContext) {
    this.readFolder();
    this.server = new ServerProcess(context);
    const { machine, settings, users, log } = context;
    // Clients of Redis Cluster do not need the proxy, so a port that is taken does not stop the member.
    const onFailure = ({ message }: Error): void => log.warning(`This member has no proxy. ${message}`);
    this.proxy = startGroupProxy(machine, settings, users, onFailure);
    this.conditions = new ConditionTimer(context.schedule);
  }

  get hasAllParts(): boolean {
    return this.server.view !== null;
  }

  describe(): Pick<Report, 'hasData' | 'server' | 'sentinel'> {
    const server = this.server.view?.shared ?? null;
    this.hasData ||= server?.counts === true;
    return { hasData: this.hasData, server, sentinel: null };
  }

  heartbeat(): void {
    this.server.heartbeat();
  }

  reconcile(groupView: GroupView): Condition {
    const { server, context, conditions } = this;
    const { own, list } = groupView;
    const layout = this.keepLayout(groupView);
    const shard = shardOf(layout, own.name);
    const mates = shard?.members.flatMap((name) => groupView.reportOf(name) ?? []) ?? [];
    const { view } = server;
    const hasHolder = mates.some(({ hasData }) => hasData);
    const isHeadless = hasHolder && mates.every((mate) => mate.server?.isLeading !== true || !mate.hasData);
    const isOut = hasHolder && mates.every((mate) => mate.server?.counts !== true);
    const isStuck = conditions.hasHeld('out', isOut, context.settings.downAfterMs + PEER_TIMEOUT_MS);
    const isOnlyLoss = mates.filter(({ hasData }) => hasData).length + 1 >= (shard?.members.length ?? 0);
    // An empty node must not stand in for its predecessor while the shard may still fail over, or if too many are empty.
    const mayStart =
      context.folder.hasNodesFile || (groupView.hasAskedAll && (!isHeadless || (isStuck && isOnlyLoss)));
    if (server.rest !== null && mayStart) {
      this.readFolder();
      server.start(serverLines(context.configurationFacts(), { kind: 'node' }, false));
    }
    const isUneven = layout !== null && shard !== undefined && shouldTakeBack(groupView, layout, shard);
    if (view !== null) {
      this.meet(groupView, view.nodes);
      this.forgetGhosts(groupView, view);
      if (layout !== null && shard !== undefined) this.takePlace(groupView, layout, shard, view);
      if (conditions.isDue('uneven', isUneven, FAILBACK_DELAY_MS)) this.takeShardBack();
    }

    const isSpare = shard === undefined;
    const works = view?.info.get('cluster_state') === 'ok' && (isSpare || view.shared.counts);
    const isAcknowledged = groupView.others.every(
      ({ server: other }) => other === null || knows(view?.nodes ?? [], other.node?.id),
    );
    const notes = [
      ...(shard !== undefined && hasHolder ? outageNotes(groupView, shard.members) : []),
      ...(isStuck && !mayStart
        ? [{ ...waiting(`${own.name} has no data, and waits for a master.`), holdsServerBack: true }]
        : []),
      ...this.rebalancingNotes(groupView, layout, shard),
      ...(isUneven ? [unevenSpreadNote(own.name)] : []),
      ...(isSpare && groupView.agreementOn(list) !== null
        ? [
            {
              kind: 'information',
              text: `${own.name} is a spare, because a new shard needs three${own.shardLabel === '' ? '' : ' with the same --shard'}.`,
            } as const,
          ]
        : []),
    ];
    const hasLogins = keepLogins(server, 'node', context);
    return { works, isAcknowledged, hasLogins, notes };
  }

  acceptLoss({ own }: GroupView, callback: (refusal: string | null) => void): void {
    if (!own.hasData) callback('no member of the shard has its data. Use vedette-cli --cluster fix.');
    else this.server.order(['CLUSTER', 'FAILOVER', 'TAKEOVER', 'ACCEPT-LOSS'], callback);
  }

  stop(callback: () => void): void {
    this.server.stop(() => this.proxy.stop(callback));
  }

  private readFolder(): void {
    const { folder } = this.context;
    this.hasData = folder.state.wasPlaced && folder.hasNodesFile && folder.hasLog;
  }

  /** Adopts the newest layout. The first listed member makes the next one, when all listed members are there. */
  private keepLayout(groupView: GroupView): Layout | null {
    const { own, group, list } = groupView;
    const { folder, log } = this.context;
    const layouts = groupView.all.flatMap((report) => report.group?.layout ?? []);
    let next = layouts.reduce((a, b) => (b.version > a.version ? b : a));
    const agreed = groupView.agreementOn(list);
    const nodes = this.server.view?.nodes;
    if (agreed !== null && nodes !== undefined && own.name === list.names.toSorted()[0]) {
      next = nextLayout(next, list.names, zonesIn(groupView.all), labelsIn(groupView.all), (shard) =>
        isDrained(groupView, shard, nodes),
      );
    }
    if (next.version > (group.layout?.version ?? 0)) {
      const shards = next.shards.map(({ members }) => members.join(' '));
      folder.save({ group: { ...group, layout: next } }, () =>
        log.notice(`The shards are: ${shards.join('; ')}.`),
      );
    }
    return group.layout;
  }

  private meet(groupView: GroupView, nodes: readonly NodeView[]): void {
    for (const { name, server } of groupView.others) {
      if (server === null || knows(nodes, server.node?.id) || !this.isDue(`meet ${name}`)) continue;
      const { host, port } = addressOf(name, 'clients');
      const { network, platform } = this.context.machine;
      network.resolve(host, (error, first, _isLastKnown, all) => {
        // The node may listen on only one of its addresses, so the attempts differ.
        const address = all.length > 1 ? all[platform.random.integer(all.length)] : first;
        if (error === null) this.server.order(['CLUSTER', 'MEET', address, String(port)]);
      });
    }
  }

  /** When all listed members are there, a silent node without slots is that of a lost disk or of a member that has left. */
  private forgetGhosts(groupView: GroupView, view: OwnServer): void {
    const { nodes } = view;
    const isWhole = groupView.agreementOn(groupView.list)?.every(({ server }) => server !== null) === true;
    const ids = groupView.all.map(({ server }) => server?.node?.id);
    const ownMaster = nodes.find(({ flags }) => flags.has('myself'))?.masterId;
    const ghosts = nodes.filter(
      ({ id, slots, flags, isConnected }) =>
        !ids.includes(id) &&
        id !== ownMaster &&
        slots.length === 0 &&
        !isConnected &&
        !flags.has('handshake'),
    );
    // A FORGET of a dead master with slots would spread, and that shard would get no votes.
    if (
      !this.conditions.isDue('ghosts', isWhole && knowsAllOwners(view) && ghosts.length > 0, PEER_TIMEOUT_MS)
    )
      return;
    for (const { id } of ghosts) this.server.order(['CLUSTER', 'FORGET', id]);
  }

  private takePlace(groupView: GroupView, layout: Layout, shard: Shard, view: OwnServer): void {
    const { nodes } = view;
    const { server, context } = this;
    const { folder } = context;
    const { own } = groupView;
    // A replica sends the desired membership in the handshake, so this comes before it follows a master.
    const desired = ['durable-wish', shard.members.join(), 'durable-wish-version', String(layout.version)];
    server.ensure('membership', ['CONFIG', 'SET', ...desired]);
    const index = layout.firstOwners.indexOf(own.id);
    if (!folder.state.wasPlaced && (isOwner(own) || own.server?.counts === true)) {
      folder.save({ wasPlaced: true, isFounding: false }, () => undefined);
    } else if (!folder.state.wasPlaced && index >= 0) {
      const range = firstSlots(index, layout.firstOwners.length).map(String);
      if (this.isDue('slots')) server.ensure('slots', ['CLUSTER', 'ADDSLOTSRANGE', ...range]);
      return;
    }
    if (view.info.get('cluster_shard_elections') === '1' && hasJoinedShard(groupView, shard, nodes)) return;
    const head = headOf(groupView, shard, nodes, knowsAllOwners(view));
    const headId = head?.server?.node?.id;
    const ownMaster = nodes.find(({ flags }) => flags.has('myself'))?.masterId;
    if (head === own && ownMaster !== null && this.isDue('detach')) {
      // No failover replaces a master without slots, and a replica of another shard has to leave it.
      server.order(['CLUSTER', 'RESET', 'SOFT']);
    } else if (head !== own && headId !== undefined && headId !== ownMaster) {
      const isKnown = nodes.some(({ id, masterId }) => id === headId && masterId === null);
      if (isKnown && this.isDue('replicate')) server.order(['CLUSTER', 'REPLICATE', headId]);
    }
  }

  private takeShardBack(): void {
    this.context.log.notice('Taking the shard back, so that the masters are spread evenly over the zones.');
    this.server.order(['CLUSTER', 'FAILOVER']);
  }

  private rebalancingNotes(groupView: GroupView, layout: Layout | null, shard: Shard | undefined): Note[] {
    const { own } = groupView;
    if (layout === null || shard === undefined || own.server?.isLeading !== true || !own.server.counts)
      return [];
    const { list, name } = groupView.successors?.[0] ?? own;
    const command = `vedette group rebalance ${name}`;
    if (leavingShards(layout, list.names).includes(shard))
      return isOwner(own)
        ? [{ ...waiting(`The shard of ${own.name} leaves the cluster.`, 'To move its slots away:'), command }]
        : [];
    return isOwner(own)
      ? []
      : [{ ...waiting(`The shard of ${own.name} has no slots.`, 'To move some to it:'), command }];
  }

  private isDue(subject: string): boolean {
    const nowMs = this.context.machine.platform.clock.monotonicMs();
    for (const [key, atMs] of this.orderedAtMs) if (nowMs - atMs >= RETRY_MS) this.orderedAtMs.delete(key);
    if (this.orderedAtMs.has(subject)) return false;
    this.orderedAtMs.set(subject, nowMs);
    return true;
  }
}

/** A new node never learns the slots of a dead master. */
function knowsAllOwners({ info }: OwnServer): boolean {
  return Number(info.get('cluster_slots_assigned')) === SLOT_COUNT;
}

function knows(nodes: readonly NodeView[], id: string | undefined): boolean {
  return nodes.some((node) => node.id === id && node.isConnected);
}

/** The members of the shard may be gone. So all slots must be seen at the members of other shards. */
function isDrained(groupView: GroupView, shard: Shard, nodes: readonly NodeView[]): boolean {
  const isInShard = (name: MemberName): boolean => shard.members.includes(name);
  const otherIds = groupView.all.flatMap(({ name, server }) => (isInShard(name) ? [] : [server?.node?.id]));
  return nodes.every(({ id, slots }) => slots.length === 0 || otherIds.includes(id));
}

function unevenSpreadNote(name: MemberName): Note {
  return {
    kind: 'information',
    text: 'The masters are spread unevenly.',
    detail: `The loss of one zone may stop the cluster until ${name} has taken its shard back.`,
  };
}
