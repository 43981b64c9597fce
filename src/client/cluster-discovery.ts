/**
 * Finds the master of each slot of a cluster, verifies it, and watches for changes. The methods and events are those
 * of {@link MasterDiscovery}, for several masters.
 *
 * Guarantees:
 * - Each round asks three nodes, and looks beyond a minority (cluster-discovery-round.ts). If two nodes claim a slot, the claim with the greater configuration
 *   epoch wins, so a node with an outdated view cannot redirect clients.
 * - Subscriptions at two nodes start a round as soon as these nodes know of a failover.
 * - The `master` event follows only after the master has confirmed its role with ROLE. One connection to each master
 *   stays open, so that its end is noticed.
 * - A master that has lost all its slots is dropped, whether or not the new owner answers.
 * - Configured nodes stay in the list for ever. Discovered nodes are added.
 */
import type { Timers } from '../base/platform/platform.js';
import { bytesFromText } from '../base/resp/ascii.js';
import { keySlot, SLOT_COUNT } from '../base/resp/key-slot.js';
import { formatAddress, sameAddress, type HostAndPort } from './address.js';
import type { NodeView, SlotRange } from './cluster-nodes.js';
import { ClusterQuery } from './cluster-query.js';
import type { ClientConnection, ClientPlatform } from './connection.js';
import { credentialsFromText, passwordOption, type Password } from './credentials.js';
import { platformAndOptions, type DiscoveryArguments } from './discovery-arguments.js';
import {
  Discovery,
  DISCOVERY_OPTIONS,
  DiscoveryError,
  type Refusal,
  type ResolvedMaster,
  type DiscoveryOptions,
} from './discovery.js';
import { ClientError } from './errors.js';
import { ClusterDiscoveryRound } from './cluster-discovery-round.js';
import { FailoverSubscriptions } from './failover-subscriptions.js';
import type { MasterWatch } from './master-watch.js';
import { NodeList } from './node-list.js';
import {
  addresses,
  milliseconds,
  readOptions,
  text,
  type OptionReaders,
  type WithAddressList,
} from './option-validation.js';
import { QueryConnectionPool } from './query-connection-pool.js';
import { minorityWaitMs } from './discovery-round-timeouts.js';
import { SlotMap, slotsText, type SlotOwner } from './slot-map.js';
import { withTls } from './tls-options.js';

export type { SlotRange } from './cluster-nodes.js';

export interface ClusterDiscoveryOptions extends DiscoveryOptions {
  /** At least one node. The others are discovered. */
  readonly nodes: readonly HostAndPort[];
  readonly username?: string;
  readonly password?: Password;
  /** Time for a node to accept a connection and to answer; 500 when absent. It is extended while only a minority has answered. */
  readonly nodeTimeoutMs?: number;
}

/** A master of a cluster. Its `name` is the list of its slots, as in CLUSTER NODES: `0-5460 7000`. */
export interface ClusterMaster extends ResolvedMaster {
  readonly slots: readonly SlotRange[];
  /** The node id. */
  readonly id: string;
}

interface Watched {
  master: ClusterMaster;
  /** Null until the master is verified. */
  watch: MasterWatch | null;
  check: ClientConnection | null;
}

const OPTIONS: OptionReaders<ClusterDiscoveryOptions> = {
  nodes: addresses,
  username: text,
  password: passwordOption,
  nodeTimeoutMs: milliseconds,
  ...DISCOVERY_OPTIONS,
};

export class ClusterDiscovery extends Discovery<ClusterMaster, void> {
  private readonly map = new SlotMap();
  private readonly timers: Timers;
  private readonly timeoutMs: number;
  /** Whether a round has ended with a response. Until then the map may be that of a stale node. */
  private hasMap = false;
  private readonly list: NodeList;
  private readonly queries: QueryConnectionPool<ClusterQuery>;
  private readonly subscriptions: FailoverSubscriptions;
  /** The watched masters by node id. */
  private readonly watched = new Map<string, Watched>();
  /** For each slot, the id of the verified master that the last `master` event reported, or null. */
  private readonly reportedOwners = new Array<string | null>(SLOT_COUNT).fill(null);
  /** For each slot, the last verified master, even if it was lost since. */
  private readonly lastMasters = new Array<ClusterMaster | null>(SLOT_COUNT).fill(null);
  /** The masters that failed verification, by node id. */
  private readonly failedChecks = new Map<string, Refusal>();
  /** Nodes to ask first, because a MOVED reply named them or they reported a failover. */
  private preferredNodes: HostAndPort[] = [];

  constructor(options: WithAddressList<ClusterDiscoveryOptions, 'nodes'>);
  /** @param platform the network and the timers to use */
  constructor(platform: ClientPlatform, options: WithAddressList<ClusterDiscoveryOptions, 'nodes'>);
  constructor(...args: DiscoveryArguments<WithAddressList<ClusterDiscoveryOptions, 'nodes'>>) {
    const [machine, given] = platformAndOptions(args);
    const options = readOptions<ClusterDiscoveryOptions>('ClusterDiscovery', given, OPTIONS, ['nodes']);
    const platform = withTls(machine, options.tls);
    const credentials = credentialsFromText(options.username, options.password, options.optionalLogin);
    super(platform, credentials, options);
    if (options.nodes.length === 0)
      throw new TypeError('ClusterDiscovery needs at least one node in the option nodes');
    const timeoutMs = options.nodeTimeoutMs ?? 500;
    this.timeoutMs = timeoutMs;
    this.timers = platform.timers;
    this.list = new NodeList(options.nodes);
    this.queries = new QueryConnectionPool(
      (address) => new ClusterQuery(platform, address, credentials, minorityWaitMs(timeoutMs)),
    );
    this.subscriptions = new FailoverSubscriptions({
      platform,
      masterName: null,
      credentialsAt: () => credentials,
      timeoutMs,
      pingIntervalMs: this.pollIntervalMs,
      retryDelayMs: this.retryDelayMs,
      servers: () => this.nodes,
      onHint: (node) => this.queryFirst([node]),
      onListening: () => this.startRound(),
    });
  }

  /** The verified masters, ordered by their first slots. */
  get masters(): readonly ClusterMaster[] {
    return [...this.watched.values()]
      .filter(({ watch }) => watch !== null)
      .map(({ master }) => master)
      .sort((a, b) => a.slots[0]!.first - b.slots[0]!.first);
  }

  /** The nodes in the order in which they are asked, configured and discovered ones. */
  get nodes(): readonly HostAndPort[] {
    return this.list.inOrder();
  }

  /** The verified master of a slot (a number) or of a key (text); null when there is none at the moment. */
  masterOf(where: number | string): ClusterMaster | null {
    const id = this.map.ownerOf(this.slotOf(where));
    const watched = id === null ? undefined : this.watched.get(id);
    return watched === undefined || watched.watch === null ? null : watched.master;
  }

  /**
   * Asks the nodes now for the master of a slot (a number) or of a key (text). Rejects with a {@link DiscoveryError}
   * when no master can be verified.
   */
  async resolve(where: number | string): Promise<ClusterMaster> {
    const slot = this.slotOf(where);
    await this.roundResult();
    const master = this.ownerOf(slot);
    (await this.verified(master, `slot ${slot}`)).close();
    return master;
  }

  /** Like {@link resolve}, for the masters of all slots that have an owner, ordered by their first slots. */
  async resolveAll(): Promise<readonly ClusterMaster[]> {
    await this.roundResult();
    const masters = [...this.map.owners().values()].map((owner) => this.masterFrom(owner));
    if (masters.length === 0) throw new DiscoveryError('any slot', []);
    const verified = await Promise.all(
      masters.map((master) => this.verified(master, `slots ${master.name}`)),
    );
    for (const connection of verified) connection.close();
    return masters;
  }

  /**
   * The slot with this number, or the slot of this key.
   * @throws RangeError when the number is not a slot
   */
  slotOf(where: number | string): number {
    if (typeof where === 'string') return keySlot(bytesFromText(where));
    if (Number.isInteger(where) && where >= 0 && where < SLOT_COUNT) return where;
    throw new RangeError(`${where} is not a slot: slots are numbered from 0 to ${SLOT_COUNT - 1}`);
  }

  /**
   * Opens a new connection to the master of a slot or key. Each call asks the nodes for the master and verifies its
   * role. While this object watches, it closes the connection when the master hangs or is superseded. The caller then
   * calls `connect` again.
   */
  async connect(where: number | string): Promise<ClientConnection> {
    const slot = this.slotOf(where);
    await this.roundResult();
    const master = this.ownerOf(slot);
    return this.issueConnection(master, await this.verified(master, `slot ${slot}`));
  }

  /**
   * Reports a `MOVED <slot> <host>:<port>` reply that the application received. The next round starts immediately, with the node that the
   * reply names and the previous owner of the slot.
   */
  moved(slot: number, to: HostAndPort): void {
    const owner = this.map.ownerOf(slot);
    const held = owner === null ? undefined : this.watched.get(owner);
    this.queryFirst([this.toReachable(to), ...(held === undefined ? [] : [held.master.address])]);
  }

  // Rounds of queries

  private queryFirst(nodes: HostAndPort[]): void {
    this.preferredNodes = nodes;
    this.restartRound();
  }

  protected override newRound(): ClusterDiscoveryRound {
    const first = this.preferredNodes;
    this.preferredNodes = [];
    const others = this.list.inOrder().filter((node) => !first.some((hint) => sameAddress(hint, node)));
    return new ClusterDiscoveryRound({
      nodes: [...first, ...others],
      timers: this.timers,
      timeoutMs: this.timeoutMs,
      toReachable: this.toReachable,
      queryNode: (node, callback) => this.queries.of(node).query(callback),
      onResponse: (node, views) => this.acceptViews(node, views),
      onRefusal: ({ source }) => this.list.moveToEnd(source),
      onEnd: (responderCount, refusals, queried) => this.finishRound(responderCount, refusals, queried),
    });
  }

  private acceptViews(node: HostAndPort, views: readonly NodeView[]): void {
    // The next round asks other nodes, so that every node is asked in turn.
    this.list.moveToEnd(node);
    this.map.merge(views, node);
    const reachable = views.filter(({ flags }) => !flags.has('fail') && !flags.has('handshake'));
    this.list.learn(
      reachable.flatMap(({ address, flags }) => {
        const announced = address === null ? [] : [this.toReachable(address)];
        return flags.has('myself') ? [node, ...announced] : announced;
      }),
    );
    if (this.isWatching && this.hasMap) this.reconcile();
  }

  private finishRound(
    responderCount: number,
    refusals: readonly Refusal[],
    queried: readonly HostAndPort[],
  ): void {
    this.queries.keepOnly([...this.nodes, ...queried]);
    if (responderCount > 0 && !this.hasMap) {
      this.hasMap = true;
      if (this.isWatching) this.reconcile();
    }
    this.endRound(responderCount === 0 ? new DiscoveryError('any slot', refusals) : undefined);
    if (this.isWatching) this.subscriptions.update();
  }

  // The masters in use

  protected override isMasterMissing(): boolean {
    return this.watched.size === 0 || [...this.watched.values()].some(({ watch }) => watch === null);
  }

  protected override masterWatches(): MasterWatch[] {
    return [...this.watched.values()].flatMap(({ watch }) => watch ?? []);
  }

  protected override release(): void {
    this.subscriptions.stop();
    this.queries.close();
    for (const { check, watch } of this.watched.values()) {
      check?.close();
      watch?.close();
    }
    this.watched.clear();
  }

  private reconcile(): void {
    const owners = this.map.owners();
    for (const [id, watched] of this.watched) {
      const owner = owners.get(id);
      if (owner === undefined) {
        const { name } = watched.master;
        this.drop(id, new ClientError('SUPERSEDED', `Other masters own the slots ${name} now`));
      } else if (!sameAddress(owner.address, watched.master.announced)) {
        this.drop(
          id,
          new ClientError('SUPERSEDED', `The master announces ${formatAddress(owner.address)} now`),
        );
      }
    }
    for (const owner of owners.values()) this.watchOrVerify(this.masterFrom(owner));
  }

  private watchOrVerify(master: ClusterMaster): void {
    // A listener may have stopped the discovery.
    if (!this.isWatching) return;
    const known = this.watched.get(master.id);
    if (known !== undefined) {
      known.master = master;
      if (known.watch !== null) this.emitGained(master);
      else if (known.check === null) this.verify(known);
      return;
    }
    const watched: Watched = { master, watch: null, check: null };
    this.watched.set(master.id, watched);
    this.verify(watched);
  }

  private verify(watched: Watched): void {
    const { address, id } = watched.master;
    watched.check = this.check(address, (error, connection) => {
      watched.check = null;
      if (this.watched.get(id) !== watched) {
        connection.close();
      } else if (error === null) {
        this.failedChecks.delete(id);
        watched.watch = this.watch(watched.master, connection, (reason) => this.drop(id, reason));
        this.emitGained(watched.master);
      } else {
        this.failedChecks.set(id, { source: address, error });
        this.reportUnresolved(
          new DiscoveryError(`slots ${watched.master.name}`, [...this.failedChecks.values()]),
        );
        this.retryWhileMissing();
      }
    });
  }

  private emitGained(master: ClusterMaster): void {
    let isFirst = true;
    let previous: ClusterMaster | null = null;
    for (const { first, last } of master.slots) {
      for (let slot = first; slot <= last; slot++) {
        if (this.reportedOwners[slot] === master.id) continue;
        if (isFirst) previous = this.lastMasters[slot]!;
        isFirst = false;
        this.reportedOwners[slot] = master.id;
        this.lastMasters[slot] = master;
      }
    }
    if (!isFirst) this.emit('master', master, previous);
  }

  private drop(id: string, reason: Error): void {
    const watched = this.watched.get(id);
    if (watched === undefined) return;
    const wasVerified = watched.watch !== null;
    this.watched.delete(id);
    this.failedChecks.delete(id);
    watched.check?.close();
    watched.watch?.close();
    this.closeIssuedConnections(reason, (master) => master.id === id);
    this.reportedOwners.forEach((holder, slot) => {
      if (holder === id) this.reportedOwners[slot] = null;
    });
    if (wasVerified) this.emit('lost', watched.master, reason);
  }

  /** @throws DiscoveryError when no master owns the slot */
  private ownerOf(slot: number): ClusterMaster {
    const owner = this.map.owners().get(this.map.ownerOf(slot) ?? '');
    if (owner === undefined) throw new DiscoveryError(`slot ${slot}`, []);
    return this.masterFrom(owner);
  }

  private masterFrom({ id, address, configEpoch, slots, source }: SlotOwner): ClusterMaster {
    const reachable = sameAddress(address, source) ? source : this.toReachable(address);
    return { name: slotsText(slots), slots, id, address: reachable, announced: address, configEpoch, source };
  }
}
