/**
 * The cluster as this node sees it: nodes, owners of slots, slots in migration, epochs, state.
 *
 * The view keeps two invariants: a slot has at most one owner, whose set of slots contains it, and a master lists
 * each of its replicas. It makes no decisions. The caller of a change saves nodes.conf and tells the other nodes.
 * Reference: the bus of Redis Cluster 7.2.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { NodeId } from '../../failover/node-ids.js';
import { VoteLedger } from '../../failover/voting/vote-ledger.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import type { KnownNode } from './node.js';
import { OpenSlotPeers } from './open-slot-peers.js';
import { SlotSet, type Slot } from './slots.js';

/** The subject of all votes in the ledger: a master has one vote per epoch for the whole cluster. */
export const VOTE_SUBJECT = 'cluster';

export class ClusterView {
  private readonly nodesById = new Map<NodeId, KnownNode>();
  private readonly owners = new Array<KnownNode | null>(SLOT_COUNT).fill(null);
  private readonly unassigned = SlotSet.all();
  /** This node's slots that are migrating, with their targets. */
  readonly migratingTo = new OpenSlotPeers((slot) => this.changedMoves.add(slot));
  /** Slots that this node is importing, with their sources. */
  readonly importingFrom = new OpenSlotPeers((slot) => {
    if (this.importingFrom.has(slot)) this.givenAway.delete(slot);
    this.changedMoves.add(slot);
  });
  /** Slots whose migration state has changed since it was last recorded for the replicas. */
  readonly changedMoves = new SlotSet();
  /**
   * Slots that have moved from this node's shard to another, and are not being imported again. Their keys are outdated: a master may find
   * them in an old snapshot or AOF, and a replica may have missed their deletion.
   */
  readonly givenAway = new SlotSet();
  /**
   * Slots that this master has granted without learning whether the target took them. It does not serve them, so that two nodes never do.
   * Null if there are none.
   */
  slotsInDoubt: SlotSet | null = null;
  /** Slots that their owners no longer claim. Any master may claim them, and UPDATE messages leave them out. */
  readonly unclaimed = new SlotSet();

  /** The current epoch and the last vote. A hard reset replaces it. */
  ledger = new VoteLedger();
  /**
   * The shard that this node's dataset came from, if that is another shard than its own: the node has a new master
   * and has not synchronized with it yet. Null: the dataset is from the node's own shard.
   */
  datasetShardId: string | null = null;
  /**
   * Whether this node's shard elects its master without the other masters, and keeps its slots in its replicated data (shard-elections/).
   */
  usesShardElections = false;
  /** This master has paused writes for a manual failover, so that its offset does not change. */
  isPausedForFailover = false;
  /** `cluster_size`: masters with at least one slot, as counted by the last evaluation of the state. */
  size = 0;
  /** How often this node has been given slots. */
  slotGainCount = 0;
  /** For each slot that this process has acquired in a move, its config epoch at that time. */
  readonly acquiredAtEpoch = new Map<Slot, Epoch>();

  /** `tls-cluster`: the bus speaks TLS, and the `port` of a node is its TLS port. */
  isBusTls = false;
  /** `tls-replication`: replicas connect to the TLS port. */
  isReplicationTls = false;

  private serving = false;
  /** Null while the view is read from nodes.conf, which comes before the server exists. */
  private observer: (() => void) | null = null;

  constructor(readonly myself: KnownNode) {
    this.nodesById.set(myself.id, myself);
  }

  /** A node does not start without an observer. */
  get isObserved(): boolean {
    return this.observer !== null;
  }

  /**
   * Installs the only observer.
   * @param onChange called for every change of an owner, a master or the state. It must wait for the end of the turn, because the change is
   * not complete yet.
   */
  observe(onChange: () => void): void {
    if (this.isObserved) throw new Error('cluster view: the observer is installed twice');
    this.observer = onChange;
  }

  notifyChange(): void {
    this.observer?.();
  }

  /** `cluster_state` is `ok`: this node serves keys. */
  get isServing(): boolean {
    return this.serving;
  }

  set isServing(serving: boolean) {
    if (serving === this.serving) return;
    this.serving = serving;
    this.notifyChange();
  }

  /** All known nodes, with this one and those in handshake. */
  get nodes(): IterableIterator<KnownNode> {
    return this.nodesById.values();
  }

  /** Changes with the state of the cluster, and with the role, health, link or number of slots of a node. */
  get fingerprint(): string {
    let text = `${this.serving} ${this.usesShardElections}`;
    for (const { id, membership, master, health, hasNoAddress, isLinked, slots } of this.nodes)
      text += ` ${id} ${membership} ${master?.id} ${health} ${hasNoAddress} ${isLinked} ${slots.size}`;
    return text;
  }

  /** Each slot has an owner that still claims it. */
  get areAllSlotsClaimed(): boolean {
    return this.unassigned.size + this.unclaimed.size === 0;
  }

  get nodeCount(): number {
    return this.nodesById.size;
  }

  get currentEpoch(): Epoch {
    return this.ledger.currentEpoch;
  }

  get lastVoteEpoch(): Epoch {
    return this.ledger.voteOn(VOTE_SUBJECT).epoch;
  }

  find(id: NodeId): KnownNode | undefined {
    return this.nodesById.get(id);
  }

  add(node: KnownNode): void {
    const known = this.nodesById.get(node.id);
    if (known !== undefined && known !== node)
      throw new Error(`cluster view: two nodes have the id ${node.id}`);
    this.nodesById.set(node.id, node);
  }

  /** The node's slots lose their owner, and its replicas lose their master. */
  remove(node: KnownNode): void {
    this.setOwnerOfAll(node.slots, null);
    for (const [slot, target] of this.migratingTo) if (target === node) this.migratingTo.delete(slot);
    for (const [slot, source] of this.importingFrom) if (source === node) this.importingFrom.delete(slot);
    for (const replica of [...node.replicas]) this.setMaster(replica, null);
    this.setMaster(node, null);
    this.nodesById.delete(node.id);
  }

  /** Changes a node's id: at the end of a handshake, or in a hard reset. */
  rename(node: KnownNode, id: NodeId): void {
    this.nodesById.delete(node.id);
    node.id = id;
    this.add(node);
  }

  ownerOf(slot: Slot): KnownNode | null {
    return this.owners[slot];
  }

  /** Divides slots by their owners, in the order of the slots. Null: no owner. */
  byOwner(slots: SlotSet): Map<KnownNode | null, SlotSet> {
    const shares = new Map<KnownNode | null, SlotSet>();
    const rest = slots.copy();
    for (let slot = rest.first; slot !== null; slot = rest.first) {
      const owner = this.owners[slot];
      const share = rest.intersection(this.slotsOf(owner));
      shares.set(owner, share);
      rest.deleteAll(share);
    }
    return shares;
  }

  setOwner(slot: Slot, owner: KnownNode | null): void {
    if (this.isOfMyShard(owner)) this.givenAway.delete(slot);
    else if (owner !== null && this.isOfMyShard(this.owners[slot])) this.givenAway.add(slot);
    this.slotsOf(this.owners[slot]).delete(slot);
    this.beforeAssigning(owner);
    this.slotsOf(owner).add(slot);
    this.owners[slot] = owner;
    this.unclaimed.delete(slot);
  }

  /** @param slots may be the set of a node */
  setOwnerOfAll(slots: SlotSet, owner: KnownNode | null): void {
    for (const [former, share] of this.byOwner(slots)) {
      if (this.isOfMyShard(owner)) this.givenAway.deleteAll(share);
      else if (owner !== null && this.isOfMyShard(former)) this.givenAway.addAll(share);
      this.slotsOf(former).deleteAll(share);
      this.beforeAssigning(owner);
      this.slotsOf(owner).addAll(share);
      for (const { first, last } of share.ranges()) this.owners.fill(owner, first, last + 1);
      this.unclaimed.deleteAll(share);
    }
  }

  private isOfMyShard(node: KnownNode | null): boolean {
    return node !== null && (node === this.myMaster || node.shardId === this.myself.shardId);
  }

  private slotsOf(owner: KnownNode | null): SlotSet {
    return owner?.slots ?? this.unassigned;
  }

  private beforeAssigning(owner: KnownNode | null): void {
    this.notifyChange();
    if (owner === this.myself) this.slotGainCount++;
    if (owner?.slots.size === 0 && this.hasReplicas) owner.acceptsMigration = true;
  }

  /** Replicas can migrate only in a cluster that has some. */
  private get hasReplicas(): boolean {
    return this.nodesById.values().some(({ replicas }) => replicas.size > 0);
  }

  /** Sets the master of a node; null: a master, or a replica whose master is unknown. The role does not change. */
  setMaster(node: KnownNode, master: KnownNode | null): void {
    if (node === master) throw new Error(`cluster view: node ${node.id} cannot be its own master`);
    this.notifyChange();
    if (node.master !== null) {
      node.master.replicas.delete(node);
      if (node.master.replicas.size === 0) node.master.acceptsMigration = false;
    }
    node.master = master;
    if (master === null) return;
    master.replicas.add(node);
    master.acceptsMigration = true;
  }

  /** The master of this node's shard: this node itself, or its master. */
  get myMaster(): KnownNode | null {
    return this.myself.isMaster ? this.myself : this.myself.master;
  }
}
