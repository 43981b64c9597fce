/**
 * The proxy's map of a cluster: its shards, their masters, and the shard of each slot. The only source is CLUSTER NODES, and any one reply
 * can mislead. The node may be on the stale side of a partition, may have been reset, or may belong to another cluster that has taken over
 * its address.
 *
 * The map keeps three invariants. It stays with one cluster. A `Shard` object keeps its identity across failovers, because the clients'
 * sessions belong to it. And a slot keeps its last shard until another one claims it.
 *
 * The map polls the nodes in turn, and the replicas of a shard without a working master more often. It first decides whether a view is from
 * its own cluster. Under `vedette serve` a node proves that by accepting the proxy's login. Any other cluster has no id, so the map stays
 * with the first one that shows it a slot, and accepts views that contain at least half of the known nodes. A smaller view is accepted only
 * after some seconds without a better one, and a first view from a minority only after a wait.
 *
 * The claims of an accepted view are merged by config epoch (client/slot-map.ts). Each claimant is then matched to a shard: the one of
 * which it is the master, else one of which it was a replica and whose master claims nothing, else a new one. Finally `reconcile` updates
 * the availability of the shards, drops the retired ones, chooses the shards for pub/sub, and notifies the clients.
 */
import { addressTranslation, formatAddress, sameAddress, type HostAndPort } from '../../../client/address.js';
import { isSuspected, reachesMajority, type NodeView } from '../../../client/cluster-nodes.js';
import { reasonOf } from '../../../client/errors.js';
import { ReplyError } from '../../../client/reply.js';
import { SlotMap, slotsText, type SlotOwner } from '../../../client/slot-map.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Timer } from '../../../base/platform/platform.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import type { ProxyContext } from '../../context.js';
import { DORMANT_POLL_MS, IDLE_POLL_MS } from '../../servers/monitored-server.js';
import type { SlotReports } from './slot-reports.js';
import { NodePoll } from './node-poll.js';
import { Shard } from './shard.js';
import { SlotOwners } from './slot-owners.js';

const POLL_MS = 100;
/** The poll interval for a short time after a master has failed or become slow, because its successor will appear soon. */
const FAST_POLL_MS = 15;
const FAST_POLL_WINDOW_MS = 1000;
/** A view that lacks most of the known nodes is accepted only when no better one has arrived for this long. */
const SHRUNK_VIEW_DELAY_MS = 3000;
/** A new proxy waits this long for the view of a majority before it follows a node that may be cut off. */
const MINORITY_WAIT_MS = 1500;
/** A foreign view is logged only after this time, because the nodes of a new cluster may have slots before they know each other. */
const FORMATION_GRACE_MS = 5000;

/**
 * How long messages wait for a shard's next master; this covers the default `cluster-node-timeout`. The limit is needed because no event
 * ends the wait for a shard that only the proxy cannot reach.
 */
const MAX_FAILOVER_MS = 20_000;

/** A node in the latest view. */
export interface ClusterNode {
  readonly view: NodeView;
  readonly address: HostAndPort;
}

export class ShardMap {
  readonly owners = new SlotOwners<Shard>();
  /** Counts the changes of {@link owners}. */
  version = 0;
  /** Counts how often slots were opened for a key-by-key migration. */
  openings = 0;
  /** The shard at which clients without feeds subscribe. Null while no shard is available. */
  messageShard: Shard | null = null;
  /** The shard that gets PUBLISH. It is kept while it recovers, because a later message at another shard could overtake an earlier one. */
  publishShard: Shard | null = null;
  /** The available shards that have slots. */
  available: readonly Shard[] = [];
  nodes: ReadonlyMap<string, ClusterNode> = new Map();
  problem = 'No node of the cluster has answered yet.';
  /** The random token that Vedette nodes append to their redirections, so that scripts cannot forge them (cluster/redirection/pipeline-fence.ts). */
  readonly mark: string;

  private shards: Shard[] = [];
  private shardCount = 0;
  private claims = new SlotMap();
  private respondedAtMs = 0;
  private lastViewText = '';
  private minoritySinceMs: number | null = null;
  private readonly poll: NodePoll;
  private readonly toReachable: (announced: HostAndPort) => HostAndPort;
  private timer: Timer | null = null;
  private turn = 0;
  private polledAtMs = -Infinity;
  private isDormant = false;
  private lastWarning = '';
  /** The nodes that the last master with a quorum did not reach. */
  private suspectedIds: readonly string[] = [];
  /** The addresses at which another cluster responds, and when to log that; Infinity once it is logged. */
  private readonly foreignNodes = new Map<string, number>();

  /** @param onChange called when the routing of this map or of one of its shards may have changed */
  constructor(
    private readonly context: ProxyContext,
    public seeds: readonly HostAndPort[],
    private readonly onChange: () => void,
  ) {
    this.mark = context.platform.random.hex(16);
    this.toReachable = addressTranslation(context.settings.addressMap);
    this.poll = new NodePoll(context, (address, response) =>
      isError(response) ? this.onFailure(address, response) : this.onViews(address, response),
    );
  }

  get master(): HostAndPort | null {
    const isComplete = this.shards.every((shard) => shard.slotCount === 0 || shard.choose() !== null);
    return (isComplete ? this.owners.of(0)?.choose()?.address : null) ?? null;
  }

  /**
   * The shards that may have keys, in an order that all proxies agree on. Importing shards come last, so keys that migrate one by one move
   * towards the end.
   */
  get masters(): Shard[] {
    const mayGetKeys = ({ isAvailable, isNew, isResponsive, importing }: Shard): boolean =>
      isAvailable || isNew || (isResponsive && importing.length > 0);
    return this.shards
      .filter((shard) => shard.slotCount > 0 || (mayGetKeys(shard) && !shard.isRetired))
      .sort(
        (a, b) =>
          Math.sign(a.importing.length) - Math.sign(b.importing.length) || (a.masterId < b.masterId ? -1 : 1),
      );
  }

  /** Changes whenever keys may have moved against the order of {@link masters}. */
  get layout(): string {
    return this.masters
      .filter(({ slotCount, importing }) => slotCount + importing.length > 0)
      .map(({ masterId, claim, importing }) => `${masterId} ${claim} ${importing.join()}`)
      .join('\n');
  }

  /** With a message backlog, subscribers can get each message from the shard where it was published (messages/subscriber-feeds.ts). */
  get hasMessageBacklog(): boolean {
    const owners = this.shards.filter(({ slotCount }) => slotCount > 0);
    return (
      owners.some(({ hasMessageBacklog }) => hasMessageBacklog === true) &&
      owners.every(({ hasMessageBacklog }) => hasMessageBacklog !== false)
    );
  }

  /** Whether a shard with a message backlog has just lost its master, and has enough nodes to elect another. */
  isRecovering({ hasMessageBacklog, slotCount, lostAtMs, masterId, members }: Shard): boolean {
    const limitMs = Math.min(MAX_FAILOVER_MS, this.context.settings.maxWaitMs / 2);
    if (hasMessageBacklog !== true || slotCount === 0 || this.nowMs - lostAtMs >= limitMs) return false;
    const { lacksMajority } = this;
    const living = [masterId, ...members].filter(
      (id) =>
        this.nodes.get(id)?.view.flags.has('fail') === false &&
        !(lacksMajority && this.suspectedIds.includes(id)),
    );
    return living.length >= majorityOf(members.size + 1);
  }

  start(): void {
    this.schedule();
    for (const seed of this.seeds) this.poll.request(seed);
  }

  /** Called for the first client, which must not wait for the next poll of a dormant proxy. */
  wake(): void {
    if (this.timer === null || this.context.settings.mayBeDormant !== true) return;
    for (const { server } of this.shards) server.wake();
    if (this.isDormant) this.tick();
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.poll.close();
    for (const shard of this.shards) shard.close();
  }

  /** Calls back when the masters of these shards have all responded with their views, or failed. */
  refresh(shards: readonly Shard[], callback: (reports: SlotReports) => void): void {
    const reports = new Map<Shard, NodeView>();
    let missing = shards.length;
    if (missing === 0) return callback(reports);
    for (const shard of shards) {
      this.poll.request(shard.server.address, (response) => {
        const myself = isError(response) ? undefined : response.find(({ flags }) => flags.has('myself'));
        if (myself?.id === shard.masterId && myself.masterId === null) reports.set(shard, myself);
        if (--missing === 0) callback(reports);
      });
    }
  }

  /** Forgets the known cluster, so that the next one that responds replaces it. */
  forgetCluster(): void {
    this.claims = new SlotMap();
    this.nodes = new Map();
    for (const seed of this.seeds) this.poll.request(seed);
  }

  /** Checks whether a node is still at its address. Calls back with the reason if it is not. */
  confirm({ view, address }: ClusterNode, callback: (problem: string | null) => void): void {
    this.poll.request(address, (response) => {
      if (isError(response)) return callback(reasonOf(response));
      const isSame = response.some(({ id, flags }) => id === view.id && flags.has('myself'));
      if (!isSame) this.poll.reconnect(address);
      callback(isSame && this.isUsable(response) ? null : 'another node has this address now');
    });
  }

  /** Polls both nodes of a redirection, because they know best who owns the slot. */
  onRedirection(source: Shard, announced: HostAndPort): void {
    const address = this.toReachable(announced);
    this.poll.request(source.server.address);
    if (this.addresses.some((known) => sameAddress(known, address))) this.poll.request(address);
  }

  /**
   * The shard that imports a slot from `source`; null if it is not known yet.
   * @param announced the importer's address in the ASK redirection
   */
  importerOf(source: Shard, slot: number, announced: HostAndPort): Shard | null {
    const address = this.toReachable(announced);
    // ASK may have a host name where the views have an IP address.
    const node =
      [...this.nodes.values()].find((each) => sameAddress(each.address, address)) ??
      this.nodes.get(source.migrating.get(slot) ?? '');
    if (node === undefined) return null;
    const { id, masterId } = node.view;
    const shard = this.shardOfMaster(id) ?? this.shards.find(({ members }) => members.has(id));
    if (shard !== undefined && shard !== source) return shard;
    return masterId === null ? this.addShard(id, node.address) : null;
  }

  shardOfNumber(number: number): Shard | undefined {
    return this.shards.find((shard) => shard.number === number);
  }

  private get addresses(): HostAndPort[] {
    const known = [...this.nodes.values()].map(({ address }) => address);
    // Include the seeds, which the members keep current even when the known nodes are gone.
    const needsSeeds = this.isLoginExclusive && this.unhealthyShards.length > 0;
    if (this.available.length > 0 && known.length > 0 && !needsSeeds) return known;
    return [...known, ...this.seeds.filter((seed) => !known.some((each) => sameAddress(each, seed)))];
  }

  private get isLoginExclusive(): boolean {
    return this.context.settings.isLoginExclusive === true;
  }

  private get nowMs(): number {
    return this.context.platform.clock.monotonicMs();
  }

  /** Whether at most half of the shards work. No node is then marked as FAIL, although shards that elect by themselves keep serving. */
  private get lacksMajority(): boolean {
    return this.available.length <= this.unhealthyShards.length;
  }

  private get unhealthyShards(): Shard[] {
    return this.shards.filter(
      ({ slotCount, isAvailable, server }) => slotCount > 0 && (!isAvailable || server.lateForMs >= 0),
    );
  }

  private schedule(): void {
    const pollsFast =
      this.context.counters.clients > 0 &&
      this.unhealthyShards.some(
        ({ isAvailable, lostAtMs }) => isAvailable || this.nowMs - lostAtMs < FAST_POLL_WINDOW_MS,
      );
    this.timer?.cancel();
    this.isDormant =
      this.available.reduce((sum, { isDormant, slotCount }) => sum + (isDormant ? slotCount : 0), 0) ===
      SLOT_COUNT;
    const delayMs = pollsFast ? FAST_POLL_MS : this.isDormant ? DORMANT_POLL_MS : POLL_MS;
    this.timer = this.context.platform.timers.after(delayMs, () => this.tick());
  }

  private tick(): void {
    this.reconcile(false);
    // Poll less often without clients. Each member of a cluster has a proxy, and their polls would only slow the nodes' election.
    const isIdle = this.messageShard?.isIdle === true;
    const isDue = this.nowMs - this.polledAtMs >= (isIdle ? IDLE_POLL_MS : POLL_MS);
    if (isDue) {
      const { addresses } = this;
      this.polledAtMs = this.nowMs;
      this.poll.keepOnly(addresses);
      this.poll.request(addresses[this.turn++ % addresses.length]);
      this.pollForSuspicions();
    }
    if (isDue || !isIdle) this.pollSuccessors();
    this.schedule();
  }

  /**
   * Polls a working master out of turn. Subscribers wait until a master suspects the nodes of a lost shard, and its regular turn may come
   * only after all the silent nodes.
   */
  private pollForSuspicions(): void {
    const isOverdue = (shard: Shard): boolean =>
      !shard.isAvailable && this.nowMs - shard.lostAtMs >= FAST_POLL_WINDOW_MS && this.isRecovering(shard);
    if (!this.shards.some(isOverdue) || !this.lacksMajority) return;
    const master = this.nodes.get(this.available.at(0)?.masterId ?? '');
    if (master !== undefined) this.poll.request(master.address);
  }

  private pollSuccessors(): void {
    for (const { members, server } of this.unhealthyShards) {
      if (server.report !== null) server.recheck(() => undefined);
      for (const id of members) {
        const node = this.nodes.get(id);
        if (node !== undefined) this.poll.request(node.address);
      }
    }
  }

  private onShardChanged(): void {
    const count = this.available.length;
    this.reconcile(false);
    if (this.timer === null || this.available.length >= count) return;
    this.pollSuccessors();
    this.schedule();
  }

  private onFailure(address: HostAndPort, error: Error): void {
    const problem = `${formatAddress(address)} did not return the cluster topology: ${reasonOf(error)}.`;
    const isUnknown = this.nodes.size === 0;
    if (isUnknown) this.problem = problem;
    const kind = error instanceof ReplyError ? error.code : 'no answer';
    if (kind === this.lastWarning || !(isUnknown || kind === 'NOPERM')) return;
    this.lastWarning = kind;
    this.context.log.warning(problem);
  }

  private onViews(source: HostAndPort, views: readonly NodeView[]): void {
    const myself = views.find(({ flags }) => flags.has('myself'));
    const members = views.filter(({ flags }) => !flags.has('handshake'));
    // A node that was reset, or has not joined yet, knows nothing of the cluster.
    const isAlone = members.length === 1 && myself?.slots.length === 0;
    this.problem = 'The slot has no owner.';
    if (isAlone || myself === undefined) return;
    if (!this.isUsable(members)) {
      if (!this.isLoginExclusive) this.onOtherCluster(source, myself, members);
      return;
    }
    if (this.awaitsMajority(source, members)) return;
    // The epochs of replaced nodes must not outrank the claims of their successors.
    if (this.isLoginExclusive && !this.hasMajorityOfNodes(members)) this.claims = new SlotMap();
    this.foreignNodes.delete(formatAddress(source));
    this.respondedAtMs = this.nowMs;
    const response = members
      .map(({ id, address, masterId, configEpoch, flags, slots }) =>
        [id, address?.host, address?.port, masterId, configEpoch, flags.has('fail'), ...slots].join(),
      )
      .sort()
      .join('\n');
    let hasChanged = false;
    if (response !== this.lastViewText) {
      this.lastViewText = response;
      this.updateNodes(source, members);
      this.claims.merge(members, source);
      hasChanged = this.followClaims(this.claims.owners());
    }
    const sourceShard = this.shardOfMaster(myself.id);
    if (sourceShard !== undefined) {
      sourceShard.hasLeft = false;
      if (sourceShard.hasQuorum)
        this.suspectedIds = members.flatMap(({ id, flags }) => (flags.has('fail?') ? id : []));
      sourceShard.importing = [...myself.importing.keys()];
      if ([...myself.migrating.keys()].some((slot) => !sourceShard.migrating.has(slot))) {
        this.openings++;
        hasChanged = true;
      }
      sourceShard.migrating = myself.migrating;
    }
    this.reconcile(hasChanged);
  }

  /**
   * Whether to distrust the first view, which may come from the stale side of a partition. The nodes that it suspects are polled meanwhile.
   */
  private awaitsMajority(source: HostAndPort, views: readonly NodeView[]): boolean {
    // The shards of `vedette serve` need no majority of the masters, and a stale one does not serve.
    if (this.version > 0 || this.isLoginExclusive || reachesMajority(views)) return false;
    if (this.nowMs - (this.minoritySinceMs ??= this.nowMs) >= MINORITY_WAIT_MS) return false;
    this.problem = `${formatAddress(source)} does not reach most masters.`;
    this.updateNodes(source, views);
    for (const { view, address } of this.nodes.values()) if (isSuspected(view)) this.poll.request(address);
    return true;
  }

  /** Whether a view is from this map's cluster. One known id proves nothing, because a node keeps its id when it joins another cluster. */
  private isUsable(views: readonly NodeView[]): boolean {
    if (this.version === 0 || this.hasMajorityOfNodes(views)) return true;
    const isSameCluster = this.isLoginExclusive || 2 * this.knownCountIn(views) >= views.length;
    return isSameCluster && this.nowMs - this.respondedAtMs >= SHRUNK_VIEW_DELAY_MS;
  }

  private hasMajorityOfNodes(views: readonly NodeView[]): boolean {
    return 2 * this.knownCountIn(views) >= this.nodes.size;
  }

  private knownCountIn(views: readonly NodeView[]): number {
    return views.filter(({ id }) => this.nodes.has(id)).length;
  }

  private onOtherCluster(source: HostAndPort, myself: NodeView, views: readonly NodeView[]): void {
    const shard = this.shardOfMaster(myself.id);
    // A node that is joining knows only a few others.
    if (views.every(({ id, slots }) => this.nodes.has(id) || slots.length === 0)) return;
    if (shard !== undefined) shard.hasLeft = myself.slots.length > 0;
    this.reconcile(false);
    const name = formatAddress(source);
    const dueMs = this.foreignNodes.get(name) ?? this.nowMs + FORMATION_GRACE_MS;
    this.foreignNodes.set(name, this.nowMs < dueMs ? dueMs : Infinity);
    if (this.nowMs < dueMs) return;
    this.context.log.warning(
      `${name} belongs to another cluster, and gets no commands. If that cluster replaces the former one, restart the proxy.`,
    );
  }

  private updateNodes(source: HostAndPort, views: readonly NodeView[]): void {
    const nodes = new Map<string, ClusterNode>();
    for (const view of views) {
      const sourceShard = view.flags.has('myself') ? source : null;
      const host =
        (this.context.settings.usesHostNames === true ? view.hostname : null) ?? view.address?.host ?? '';
      const address = view.address === null ? sourceShard : this.toReachable({ ...view.address, host });
      if (address !== null) nodes.set(view.id, { view, address });
    }
    this.nodes = nodes;
  }

  /** Applies the merged slot claims. Returns true if a slot has another shard, or a shard another server. */
  private followClaims(claims: ReadonlyMap<string, SlotOwner>): boolean {
    const { owners } = this;
    const losers = new Set<Shard | null>();
    let hasNewServer = false;
    for (const { id, address, source, configEpoch, slots } of claims.values()) {
      const reachable =
        this.nodes.get(id)?.address ?? (address === source ? source : this.toReachable(address));
      const shard =
        this.shardOfMaster(id) ??
        this.shards.find(({ members, masterId }) => members.has(id) && !claims.has(masterId)) ??
        this.addShard(id, reachable);
      hasNewServer = shard.setMaster(id, reachable) || hasNewServer;
      shard.claim = `${configEpoch} ${slotsText(slots)}`;
      const host = this.nodes.get(id)?.view.hostname ?? address.host;
      shard.name =
        this.context.settings.shardNameAt?.({ host, port: address.port }) ??
        `the shard with slots ${slotsText(slots.slice(0, 1))}`;
      for (const { first, last } of slots) {
        owners.assign(first, last, shard, (former) => {
          losers.add(former);
          if (former !== null) former.slotCount--;
          shard.slotCount++;
        });
      }
    }
    for (const loser of losers) if (loser !== null) loser.lossCount++;
    if (losers.size > 0) this.version++;
    return this.followMembers() || hasNewServer || losers.size > 0;
  }

  /** Updates the replicas of each shard, and the masters without slots. Returns true if a shard has another server. */
  private followMembers(): boolean {
    const { nodes, shards } = this;
    const isMaster = (id: string): boolean => {
      const view = nodes.get(id)?.view;
      return view?.masterId === null && !view.flags.has('fail');
    };
    let hasNewServer = false;
    for (const [id, { view, address }] of nodes) {
      const home = shards.find(({ members }) => members.has(id));
      const sourceShard = this.shardOfMaster(id);
      const followed = this.shardOfMaster(view.masterId ?? '');
      if (followed !== undefined) {
        home?.members.delete(id);
        followed.members.add(id);
      } else if (isMaster(id)) {
        const succeeds = home?.slotCount === 0 && !isMaster(home.masterId);
        const shard = sourceShard ?? (succeeds ? home : undefined);
        if (shard?.slotCount === 0) hasNewServer = shard.setMaster(id, address) || hasNewServer;
        else if (shard === undefined && home === undefined) this.addShard(id, address);
      }
    }
    for (const shard of shards) {
      for (const id of shard.members) if (!nodes.has(id)) shard.members.delete(id);
      shard.isRetired = shard.slotCount === 0 && !isMaster(shard.masterId);
    }
    return hasNewServer;
  }

  /** The shard of which a node is the master, unless it had no slots and has since joined another shard. */
  private shardOfMaster(id: string): Shard | undefined {
    const shard = this.shards.find(({ masterId }) => masterId === id);
    const hasJoined = shard?.slotCount === 0 && this.shards.some(({ members }) => members.has(id));
    return hasJoined ? undefined : shard;
  }

  private addShard(id: string, address: HostAndPort): Shard {
    for (const { members } of this.shards) members.delete(id);
    const known = this.shardOfMaster(id);
    if (known !== undefined) return known;
    const shard = new Shard(this.context, ++this.shardCount, id, address, () => this.onShardChanged());
    this.shards.push(shard);
    return shard;
  }

  private reconcile(hasChanged: boolean): void {
    if (this.timer === null) return;
    let mustNotify = hasChanged;
    const isQuorumAnywhere = this.shards.some(({ slotCount, hasQuorum }) => slotCount > 0 && hasQuorum);
    for (const shard of this.shards)
      mustNotify = shard.reconcile(this.messageShard, isQuorumAnywhere) || mustNotify;
    const isUnused = ({ isRetired, laneCount }: Shard): boolean => isRetired && laneCount === 0;
    for (const shard of this.shards.filter(isUnused)) shard.close();
    this.shards = this.shards.filter((shard) => !isUnused(shard));
    const { messageShard, publishShard } = this;
    this.available = this.shards.filter(({ isAvailable, slotCount }) => isAvailable && slotCount > 0);
    this.messageShard = this.chooseMessageShard();
    const stays =
      publishShard !== null && (this.available.includes(publishShard) || this.isRecovering(publishShard));
    if (!stays) this.publishShard = this.messageShard;
    if (mustNotify || this.messageShard !== messageShard || this.publishShard !== publishShard)
      this.onChange();
    for (const { isResponsive, info } of this.shards) if (!isResponsive) info.giveUp();
  }

  /** The shard for subscriptions changes only when it must, because messages are lost while subscribers move. */
  private chooseMessageShard(): Shard | null {
    const { available, messageShard, owners } = this;
    if (messageShard !== null && available.includes(messageShard)) return messageShard;
    // All proxies start with the same shard, no matter which one responds first.
    const first = owners.find((owner) => owner.isAvailable || owner.isNew);
    return first?.isAvailable === true ? first : null;
  }
}
