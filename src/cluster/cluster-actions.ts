/**
 * The interface between CLUSTER's subcommands and the node. The subcommand has checked its arguments. The node saves
 * each change before it tells another node or the client.
 */
import type { Payload } from '../base/resp/payload.js';
import type { Epoch } from '../failover/epoch.js';
import type { FailoverHistory } from '../failover/history.js';
import type { GroupConfirmation } from './group-confirmation.js';
import type { MoveRecords } from './move-records.js';
import type { OpenSlots } from './open-slots/open-slots.js';
import type { KnownNode } from './view/node.js';
import type { SlotMigrations } from './slot-migration/slot-migrations.js';
import type { ClusterView } from './view/cluster-view.js';
import type { Slot } from './view/slots.js';
import type { SlotDisputes } from './shard-elections/slot-disputes.js';

export type ManualFailoverKind = 'coordinated' | 'force' | 'takeover';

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
  /** This node's replication offset, as the other nodes know it; 0: a replica without data of its shard. */
  readonly offset: number;

  /** How many changes have been made that a reply must wait for. */
  readonly changesToSave: number;
  /** Calls back when all these changes are on disk. */
  whenSaved(run: () => void): void;

  /** Begins a handshake, unless there is one with that address. */
  meet(host: string, port: number, busPort: number): void;
  /** Removes a node, and ignores gossip about it for a minute. */
  forget(node: KnownNode): void;
  isForgotten(id: string): boolean;
  /** Whether this node may give up the data of its shard now. If not, it is saving them to a file. */
  mayLeaveShard(): boolean;
  /** Makes this node a replica of another one. */
  replicate(master: KnownNode): void;
  /**
   * Makes this replica take over from its master.
   * @param acceptsLoss even if acknowledged writes are lost by it
   */
  failOver(kind: ManualFailoverKind, acceptsLoss?: boolean): void;
  /** Forgets the cluster; `hard`: takes a new id and epoch 0 as well. The caller has emptied a replica's dataset. */
  reset(hard: boolean): void;

  /** Sets the owner of slots, whether or not they have one. */
  assignSlots(slots: readonly Slot[], owner: KnownNode): void;
  unassignSlots(slots: readonly Slot[]): void;
  setMigrating(slot: Slot, target: KnownNode): void;
  setImporting(slot: Slot, source: KnownNode): void;
  /** Ends the migration or the import of a slot. Its owner stays. */
  setStable(slot: Slot): void;
  /** Tells the replicas that this master is about to take a slot that it imports. */
  announceTaking(slot: Slot): void;
  /** CLUSTER SETSLOT NODE. It can raise this node's epoch, or make the node a replica. */
  setSlotOwner(slot: Slot, owner: KnownNode): void;

  readonly records: MoveRecords;
  readonly openSlots: OpenSlots;
  readonly confirmation: GroupConfirmation;
  readonly disputes: SlotDisputes;
  /** Moves whole slots with their keys. */
  readonly slotMigrations: SlotMigrations;

  /** Takes a greater configuration epoch without an election; null if this node's is the greatest already. */
  bumpEpoch(): Epoch | null;
  setConfigEpoch(epoch: Epoch): void;
  /** Writes nodes.conf synchronously. Returns the error text, or null. */
  saveConfiguration(): string | null;
  /** How many masters have recently reported that this node is down. */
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
  /** Why this replica does not start, or has not won, an election; null: there is no reason. */
  readonly reasonNotFailingOver: string | null;
}
