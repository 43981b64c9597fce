/**
 * The dependencies that both sides of an atomic slot migration share, and the entry that CLUSTER GETSLOTMIGRATIONS shows for a migration.
 */
import type { SlotIndex } from '../../data/keyspace/slot-index.js';
import type { Replication } from '../../replication/replication.js';
import type { Server } from '../../engine/server/server.js';
import type { SlotMoveCommitWaiter } from '../slots/slot-move-commit-waiter.js';
import type { ManualFailover } from '../elections/manual-failover.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { SlotMoveRecords } from '../slots/slot-move-records.js';
import type { NodeContext } from '../node-context.js';
import type { OpenSlots } from '../open-slots/open-slots.js';
import type { SlotOwnership } from '../slots/slot-ownership.js';
import type { WorkScheduler } from '../work-scheduler.js';
import type { ExportState } from './export-state.js';
import type { ImportState } from './import-state.js';
import type { CommittedSlots } from '../shard-elections/committed-slots.js';
import type { SlotClaimConflicts } from '../shard-elections/slot-claim-conflicts.js';

export interface MigrationDependencies {
  readonly server: Server;
  readonly slotIndex: SlotIndex;
  readonly replication: Replication;
  readonly records: SlotMoveRecords;
  readonly commitWaiter: SlotMoveCommitWaiter;
  readonly openSlots: OpenSlots;
  readonly committedSlots: CommittedSlots;
  readonly claimConflicts: SlotClaimConflicts;
  readonly context: NodeContext;
  readonly messenger: BusMessageSender;
  readonly ownership: SlotOwnership;
  readonly manualFailover: ManualFailover;
  readonly scheduler: WorkScheduler;
}

/** One migration in CLUSTER GETSLOTMIGRATIONS. Times are Unix milliseconds by this node's clock. */
export interface MigrationEntry {
  readonly name: string;
  readonly operation: 'EXPORT' | 'IMPORT';
  readonly ranges: string;
  /** The id of the target node; empty on a replica. */
  readonly targetId: string;
  readonly sourceId: string;
  readonly createdMs: number;
  changedMs: number;
  /** When the other side was last heard of. */
  lastContactMs: number;
  state: ExportState | ImportState | 'waiting-to-snapshot' | 'occurring-on-primary';
  message: string;
}
