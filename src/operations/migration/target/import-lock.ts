/** The right of one process to write into the target. A later claim ends the earlier one, so two processes never interleave. */
import { sum } from '../../../base/platform/arrays.js';
import { encodeCommands } from '../../../base/resp/command-writer.js';
import {
  cleared,
  ID_LENGTH,
  refusesClients,
  type MigrationRecord,
} from '../../../instance/migration/migration-record.js';
import { counted } from '../../../base/text/format.js';
import type { TargetContext } from '../context.js';
import { refuse } from '../errors.js';
import type { Shards } from '../migration-side.js';
import { COPY_FIELDS, PreviousImportRetention, RETENTION_FIELDS } from './previous-import-retention.js';
import { TargetMigrationState } from './target-migration-state.js';

export const EMPTYING = encodeCommands([['FLUSHALL'], ['FUNCTION', 'FLUSH']]);

const FUNCTION_FLUSH = encodeCommands([['FUNCTION', 'FLUSH']]);

/**
 * Why the migration's phase allows no copy; null if it does.
 * @param hasConsent the operator has given `--replace-copy`
 */
export function phaseBlocker({ first, keyCount }: TargetMigrationState, hasConsent: boolean): string | null {
  if (first.phase === 'importing') return null;
  if (refusesClients(first))
    return first.phase === 'rolled-back'
      ? 'The target has the data of a rollback. `vedette migrate abort` deletes them.'
      : 'A rollback is incomplete. Run `vedette migrate rollback` again.';
  if (keyCount > 0) return `The target has ${counted(keyCount, 'key')}, and a migration needs an empty one.`;
  return first.phase === 'complete' && !hasConsent
    ? `The target has completed a cutover from ${first.source}, and may have clients. To start another migration into it, add --replace-copy.`
    : null;
}

export class ImportLock {
  private readonly processId: string;
  private attempts = 0;
  private hasClaimed = false;

  constructor(private readonly context: TargetContext) {
    this.processId = context.platform.random.hex(ID_LENGTH);
  }

  /** The writer id. It differs for each attempt, because a batch of an earlier connection may still arrive. */
  get writer(): string {
    return `${this.processId}-${this.attempts}`;
  }

  isLost({ first }: TargetMigrationState): boolean {
    return (
      this.hasClaimed && (first.phase !== 'importing' || first.writer?.startsWith(this.processId) !== true)
    );
  }

  /**
   * Closes the target to clients and to earlier writers. Returns its state, which only this process advances from now on.
   * @param origin the fields that identify the source, for shards that begin a migration
   */
  async acquire(state: TargetMigrationState, origin: MigrationRecord = {}): Promise<TargetMigrationState> {
    const { platform, target } = this.context;
    this.attempts++;
    const id =
      (state.first.phase === 'importing' ? state.first.id : undefined) ?? platform.random.hex(ID_LENGTH);
    const changes: MigrationRecord = { phase: 'importing', writer: this.writer, batch: '0', id };
    const existingKeys = sum(
      state.records.map(({ phase, keys }) => (phase === 'importing' ? 0 : Number(keys))),
    );
    if (existingKeys > 0)
      refuse(`The target has ${counted(existingKeys, 'key')}, and a migration needs an empty one.`);
    await state.forEachShardInOrder((shard, record) =>
      record.phase === 'importing'
        ? state.update(shard, changes, { writer: record.writer ?? '' })
        : state.update(shard, { ...cleared(record), ...origin, ...changes }, { keys: '0' }),
    );
    this.hasClaimed = true;
    return await TargetMigrationState.read(target, state.shards);
  }

  retentionOf(state: TargetMigrationState): PreviousImportRetention {
    return new PreviousImportRetention(this.context, state, this.conditions);
  }

  /**
   * Makes room for a full resynchronization.
   * @param keepsFormer false deletes the former copy
   * @param fields further fields of the new copy
   */
  async beginCopy(
    state: TargetMigrationState,
    source: Shards,
    keepsFormer: boolean,
    fields: MigrationRecord,
  ): Promise<void> {
    const changes = {
      copy: this.context.platform.random.hex(ID_LENGTH),
      layout: state.layoutWith(source),
      streams: String(source.masters.length),
      ...fields,
    };
    if (keepsFormer) await this.retentionOf(state).save();
    await state.forEachShardInOrder((shard, record) =>
      state.update(
        shard,
        {
          ...cleared(record, COPY_FIELDS),
          ...(keepsFormer ? {} : cleared(record, RETENTION_FIELDS)),
          ...changes,
        },
        this.conditions,
        keepsFormer ? FUNCTION_FLUSH : EMPTYING,
      ),
    );
  }

  get conditions(): MigrationRecord {
    return { phase: 'importing', writer: this.writer };
  }
}
