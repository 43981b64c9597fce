/**
 * The interface through which CLUSTER's subcommands act on the node. The subcommands validate their arguments first. The node saves each
 * change before it notifies another node or replies to the client.
 */
import type { Payload } from '../base/resp/pubsub-payload.js';
import type { Epoch } from '../failover/epoch.js';
import type { FailoverHistory } from '../failover/failover-history.js';
import type { SlotMoveCommitWaiter } from './slots/slot-move-commit-waiter.js';
import type { SlotMoveRecords } from './slots/slot-move-records.js';
import type { OpenSlots } from './open-slots/open-slots.js';
import type { KnownNode } from './view/node.js';
import type { SlotMigrations } from './slot-migration/slot-migrations.js';
import type { ClusterView } from './view/cluster-view.js';
import type { Slot } from './view/slots.js';
import type { SlotClaimConflicts } from './shard-elections/slot-claim-conflicts.js';
import type { ManualFailoverKind } from './elections/manual-failover.js';

/** One connection of the bus that belongs to a known node (CLUSTER LINKS). */
export interface LinkReport {
  readonly direction: 'to' | 'from';
  readonly node: KnownNode;
  readonly createdAtMs: number;
  readonly canWrite: boolean;
  readonly sendBufferAllocatedBytes: number;
  readonly sendBufferUsedBytes: number;
}

/** Messages of the bus by type name (`ping`, `auth-req`, ...), in the order of their type numbers. */
export interface MessageCounts {
  readonly sent: ReadonlyMap<string, number>;
  readonly received: ReadonlyMap<string, number>;
}

export interface ClusterActions {
  readonly view: ClusterView;
  readonly history: FailoverHistory;
  /** This node's replication offset as announced to other nodes; 0 for a replica without data of its shard. */
  readonly offset: number;
  /** Whether this node is a replica of a durable shard that has not synchronized with its present master. */
  readonly mayLackKeys: boolean;

  /** Counts the configuration changes that must be on disk before a reply is sent. */
  readonly changesToSave: number;
  /** Calls back when all changes counted by `changesToSave` are on disk. */
  whenSaved(run: () => void): void;

  /** Starts a handshake, unless one with that address is in progress. */
  meet(host: string, port: number, busPort: number): void;
  /** Removes a node, and ignores gossip about it for a minute. */
  forget(node: KnownNode): void;
  isForgotten(id: string): boolean;
  /** Whether this node may discard its shard's data now. False while it is still saving them to a file. */
  mayLeaveShard(): boolean;
  replicate(master: KnownNode): void;
  /**
   * Makes this replica take over from its master.
   * @param acceptsLoss proceed even if acknowledged writes are lost
   */
  failOver(kind: ManualFailoverKind, acceptsLoss?: boolean): void;
  /**
   * CLUSTER RESET: forgets the cluster. With `hard` the node also gets a new id and epoch 0. The caller has emptied a replica's dataset.
   */
  reset(hard: boolean): void;

  /** Sets the owner of slots, whether or not they have one. */
  assignSlots(slots: readonly Slot[], owner: KnownNode): void;
  unassignSlots(slots: readonly Slot[]): void;
  setMigrating(slot: Slot, target: KnownNode): void;
  setImporting(slot: Slot, source: KnownNode): void;
  /** Ends the migration or the import of a slot. Its owner stays. */
  setStable(slot: Slot): void;
  /** Notifies the replicas that this master is about to become the owner of a slot that it imports. */
  announceSlotAcquisition(slot: Slot): void;
  /** CLUSTER SETSLOT NODE. It can raise this node's epoch, or make the node a replica. */
  setSlotOwner(slot: Slot, owner: KnownNode): void;

  readonly records: SlotMoveRecords;
  readonly openSlots: OpenSlots;
  readonly commitWaiter: SlotMoveCommitWaiter;
  readonly claimConflicts: SlotClaimConflicts;
  /** Atomic slot migration: moves entire slots with their keys. */
  readonly slotMigrations: SlotMigrations;

  /** Raises this node's config epoch without an election. Returns null if it is already the highest. */
  bumpEpoch(): Epoch | null;
  setConfigEpoch(epoch: Epoch): void;
  /** Writes nodes.conf synchronously. Returns the error text, or null. */
  saveConfiguration(): string | null;
  /** How many masters have recently reported the given node as down. */
  failureReportsAbout(node: KnownNode): number;

  /** Sends a message to the other nodes for their subscribers; `sharded`: only to the nodes of this shard. */
  publish(channel: string, message: Payload, sharded: boolean): void;

  readonly links: Iterable<LinkReport>;
  readonly messageCounts: MessageCounts;
  /** How often a link was closed because its send buffer was above `cluster-link-sendbuf-limit`. */
  readonly linksOverLimit: number;
  /** DEBUG CLUSTERLINK KILL. */
  killLinks(direction: 'to' | 'from' | 'all', node: KnownNode): void;
  /** DEBUG DROP-CLUSTER-PACKET-FILTER: the type number to drop; null: drops nothing. */
  dropMessagesOfType(type: number | null): void;
  /** Why this replica has not started or not won an election; null if nothing blocks it. */
  readonly reasonNotFailingOver: string | null;
}
