/**
 * Records about slot moves, which travel with the dataset: in the replication stream, the AOF and snapshots. So a promoted replica or a
 * restarted node knows the state of each move that matches its data.
 *
 * A record is a line of space-separated fields, of which the first is its kind. Each `RecordedState` ignores the kinds that it does not
 * know.
 */
import type { Persistence } from '../../engine/persistence/persistence.js';
import { MOVE_FIELDS, OPEN_IMPORTS_FIELD } from '../../engine/persistence/snapshot/snapshot-frame.js';
import { SLOT_RECORD_PREFIX } from '../../replication/replconf-records.js';
import type { Replication } from '../../replication/replication.js';
import type { Server } from '../../engine/server/server.js';
import { snapshotRecords } from '../slot-migration/slot-migration-translation.js';

type ServerParts = Pick<
  Server,
  | 'beginTurn'
  | 'config'
  | 'dispatcher'
  | 'keyspace'
  | 'pause'
  | 'platform'
  | 'propagation'
  | 'scheduleTurnEnd'
>;

export interface RecordedState {
  /** Whether this state has records even while no slot is moving. */
  readonly isPermanent?: boolean;
  /** @param isLive the record comes from the master's stream, and not from a file or from this node */
  apply(record: string, isLive: boolean): void;
  /** The records that would recreate this state on another node. */
  readonly records: readonly string[];
  /** Called when the dataset was replaced. */
  clear(): void;
}

/** A no-op record. Its commit proves that the master that wrote it still leads its group. */
export const BARRIER = 'barrier';

/** Stored logs have these kinds, and replicas of the previous release expect them, as REPLCONF SLOT-IMPORT. */
const IMPORT_KINDS = /^(begin|left|taking|taken|dropped) /;

export class SlotMoveRecords {
  /** Counts the records that change a state. */
  changeCount = 0;
  private readonly states: RecordedState[] = [];
  /** A snapshot is being loaded, or its records have not been applied. */
  private awaitsSnapshot = true;

  constructor(
    private readonly server: ServerParts,
    replication: Replication,
    { snapshots }: Persistence,
  ) {
    replication.datasetListeners.push((event) => {
      if (event === 'given-up') this.discard();
      else this.applyLoadedRecords();
    });
    snapshots.auxFields.set(OPEN_IMPORTS_FIELD, () => this.all.join('\n'));
    snapshots.beginListeners.push(() => this.repeatAfterSnapshot());
  }

  add(state: RecordedState): void {
    this.states.push(state);
  }

  /** Whether the replication stream must not grow, because a replica is catching up for a manual failover. */
  get isStreamFrozen(): boolean {
    return this.server.pause.purposes.includes('failover');
  }

  /** Applies a record from the master's stream (`isLive`) or from the AOF. */
  receive(record: string, isLive: boolean): void {
    this.applyLoadedRecords();
    this.apply(record, isLive);
    // A replica also writes the record to its AOF.
    if (isLive) this.write(record);
  }

  /** Adds a record to the present execution unit. */
  write(record: string): void {
    if (record !== BARRIER) this.changeCount++;
    // Redis logs an error for an unknown option of REPLCONF, but it ignores an unknown capability.
    const args = IMPORT_KINDS.test(record) ? ['SLOT-IMPORT', record] : ['CAPA', SLOT_RECORD_PREFIX + record];
    this.server.propagation.add(0, ['REPLCONF', ...args]);
  }

  /** Ends the execution unit, unless it belongs to a running command. */
  send(): void {
    const { server } = this;
    if (server.dispatcher.isExecuting) return;
    server.dispatcher.endUnit(true);
    server.scheduleTurnEnd();
  }

  /** Applies the records of the snapshot that was loaded last. */
  applyLoadedRecords(): void {
    const { keyspace } = this.server;
    if (!this.awaitsSnapshot) return;
    this.awaitsSnapshot = false;
    const lines = (keyspace.loadedFields.get(OPEN_IMPORTS_FIELD) ?? '').split('\n');
    const records = [...lines, ...snapshotRecords(keyspace.loadedFields)];
    this.forgetLoaded();
    for (const record of records) this.apply(record, false);
  }

  /** Forgets all states, because they belong to another dataset or another shard. */
  clear(): void {
    for (const state of this.states) state.clear();
  }

  private discard(): void {
    this.clear();
    this.forgetLoaded();
    this.awaitsSnapshot = true;
  }

  private forgetLoaded(): void {
    for (const name of MOVE_FIELDS) this.server.keyspace.loadedFields.delete(name);
  }

  private apply(record: string, isLive: boolean): void {
    for (const state of this.states) state.apply(record, isLive);
  }

  private get all(): readonly string[] {
    return this.states.flatMap(({ records }) => records);
  }

  /** Writes all records again after a snapshot has started, because an AOF base file without an RDB preamble cannot hold them. */
  private repeatAfterSnapshot(): void {
    const { server } = this;
    const hasPreamble = server.config.values['aof-use-rdb-preamble'];
    if (
      this.states.every(
        ({ records, isPermanent }) => records.length === 0 || (isPermanent === true && hasPreamble),
      )
    )
      return;
    server.platform.timers.endOfTurn(() => {
      server.beginTurn();
      const { propagation } = server;
      const { audience } = propagation;
      propagation.audience = this.isStreamFrozen ? 'log' : 'all';
      for (const record of this.all) this.write(record);
      propagation.audience = audience;
      this.send();
    });
  }
}
