/**
 * Atomic slot migration, as in Valkey 9: the source sends the keys and then their changes, writes pause briefly, and the target becomes the
 * owner of all slots in one step. Clients see no ASK and no TRYAGAIN.
 *
 * This class manages a node's migrations. Exports run one at a time; imports may run concurrently.
 */
import type { Epoch } from '../../failover/epoch.js';
import type { KnownNode } from '../view/node.js';
import type { Slot, SlotSet } from '../view/slots.js';
import type { MigrationEntry, MigrationDependencies } from './migration-types.js';
import { PendingOwnershipTransfer, type Grant } from './pending-ownership-transfer.js';
import { SlotExport } from './slot-export.js';
import { SlotImports } from './slot-imports.js';
import { formatRanges } from '../view/slot-ranges.js';

/** Limit of the ended migrations that CLUSTER GETSLOTMIGRATIONS shows. */
const MAX_ENDED = 1000;

export interface MigrationRequest {
  readonly slots: SlotSet;
  readonly target: KnownNode;
}

export class SlotMigrations {
  readonly imports: SlotImports;
  private readonly grant: PendingOwnershipTransfer;
  private readonly exports: SlotExport[] = [];
  private entries: MigrationEntry[] = [];

  constructor(private readonly dependencies: MigrationDependencies) {
    const { server } = dependencies;
    this.grant = new PendingOwnershipTransfer(dependencies, (grant, slots) =>
      this.dropMovedKeys(grant, slots),
    );
    this.imports = new SlotImports(
      dependencies,
      (entry) => this.add(entry),
      () => this.grantedEpoch,
    );
    server.cronTasks.push(() => {
      this.exports[0]?.tick();
      this.grant.tick();
      this.imports.tick();
    });
    server.closeListeners.push(() => {
      for (const job of [...this.exports]) job.abandon('this node stops');
    });
  }

  get grantedSlots(): SlotSet {
    return this.grant.slots;
  }

  /** Whether slots are granted to another node. No replica may take over from this master until their owner is known. */
  get hasGranted(): boolean {
    return this.grantedEpoch !== null;
  }

  get grantedEpoch(): Epoch | null {
    return this.exports[0]?.grantedEpoch ?? null;
  }

  get blocker(): string | null {
    if (!this.dependencies.context.view.myself.isMaster)
      return 'ERR Please use MIGRATESLOTS only with masters.';
    return this.grant.isInherited ? 'TRYAGAIN The outcome of an earlier move is not known yet' : null;
  }

  /** Whether this replica's master is about to claim granted slots. */
  get isAcquiring(): boolean {
    return this.imports.foreignKeys.marks.all.some(({ epoch }) => epoch !== null);
  }

  /** Called once the dataset is loaded. A master resumes or ends the slot moves of its previous process. */
  start(): void {
    const { server, context, records, openSlots } = this.dependencies;
    const { foreignKeys } = this.imports;
    records.applyLoadedRecords();
    if (!context.view.myself.isMaster) return;
    if (context.view.usesShardElections) foreignKeys.claimGranted();
    foreignKeys.keepUntrackedKeys();
    openSlots.start();
    this.grant.inherit();
    server.platform.timers.after(0, () => {
      if (server.role !== 'master') return;
      server.beginTurn();
      foreignKeys.dropInherited();
      server.scheduleTurnEnd();
    });
  }

  /**
   * On promotion: resumes or ends the slot moves of the former master.
   * @param hasShardData false if the dataset is from another shard, so that its keys are not part of an import
   */
  takeOver(hasShardData: boolean): void {
    const { openSlots } = this.dependencies;
    const { foreignKeys } = this.imports;
    foreignKeys.claimGranted();
    openSlots.takeOver();
    if (hasShardData) foreignKeys.keepUntrackedKeys();
    openSlots.record();
    this.grant.inherit();
    foreignKeys.dropInherited(!hasShardData);
  }

  /** Whether a slot is being moved away as part of a migration. */
  isMoving(slot: Slot): boolean {
    return this.exports.some(({ slots }) => slots.has(slot));
  }

  migrate(requests: readonly MigrationRequest[]): void {
    const { server, context, ownership } = this.dependencies;
    for (const { slots, target } of requests) {
      ownership.completedImports.forget(slots);
      const { nowMs, view } = context;
      const entry: MigrationEntry = {
        name: server.platform.random.hex(40),
        operation: 'EXPORT',
        ranges: formatRanges(slots),
        targetId: target.id,
        sourceId: view.myself.id,
        createdMs: nowMs,
        changedMs: nowMs,
        lastContactMs: nowMs,
        state: 'waiting-to-snapshot',
        message: '',
      };
      this.add(entry);
      this.exports.push(
        new SlotExport(this.dependencies, this.grant, entry, slots, target, (job) => this.onExportEnded(job)),
      );
    }
    this.dependencies.openSlots.record();
    if (this.exports.length === requests.length) this.exports[0]?.begin();
  }

  /** Ends all migrations away from this node that can still be ended. */
  cancel(): void {
    for (const job of this.exports.toReversed()) job.cancel();
  }

  /** Running and ended migrations, the latest first. */
  get list(): readonly MigrationEntry[] {
    const { context } = this.dependencies;
    const { nowMs, view } = context;
    if (view.myself.isMaster) return this.entries;
    const arriving = this.imports.foreignKeys.marks.all.filter(({ kind }) => kind === 'begin');
    const received = arriving.map(({ name, slots }): MigrationEntry => ({
      name,
      operation: 'IMPORT',
      ranges: formatRanges(slots),
      sourceId: '',
      targetId: '',
      createdMs: nowMs,
      changedMs: nowMs,
      lastContactMs: nowMs,
      state: 'occurring-on-primary',
      message: '',
    }));
    return [...received, ...this.entries];
  }

  /** Called at the end of each turn. */
  check(): void {
    this.exports[0]?.check();
    this.imports.check();
  }

  roleChanged(): void {
    for (const job of [...this.exports]) {
      job.check();
      job.abandon('this node has another role now');
    }
    this.imports.abandon('the target has another role now');
    this.grant.stopSearch();
  }

  reset(): void {
    for (const job of [...this.exports]) job.abandon('this node left the cluster');
    this.imports.abandon('the target left the cluster');
  }

  private onExportEnded(job: SlotExport): void {
    const { entry, slots } = job;
    const isFirst = this.exports[0] === job;
    this.exports.splice(this.exports.indexOf(job), 1);
    if (job.state === 'success' && this.dependencies.context.view.myself.isMaster)
      this.dropMovedKeys(entry, slots);
    if (isFirst) this.exports[0]?.begin();
  }

  private dropMovedKeys({ name, targetId }: Grant, slots: SlotSet): void {
    const { foreignKeys } = this.imports;
    foreignKeys.drop(foreignKeys.mark('left', name, targetId, slots));
  }

  private add(entry: MigrationEntry): void {
    this.entries.unshift(entry);
    if (this.entries.length <= MAX_ENDED) return;
    const isOver = ({ state }: MigrationEntry): boolean =>
      state === 'success' || state === 'failed' || state === 'cancelled';
    const oldest = this.entries.findLastIndex(isOver);
    if (oldest !== -1) this.entries.splice(oldest, 1);
  }
}
