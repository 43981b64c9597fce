/**
 * Keeps the former copy recoverable until a new one is complete. Each shard records its own stage, so any process that holds the
 * claim can continue after an interruption, in either direction.
 */
import * as v from 'valibot';
import { parseJson } from '../../../base/platform/json-schemas.js';
import { encodeCommands } from '../../../base/resp/command-writer.js';
import {
  cleared,
  ID_LENGTH,
  parseRecord,
  type MigrationRecord,
} from '../../../instance/migration/migration-record.js';
import type { TargetContext } from '../context.js';
import { KeyReader } from '../source/key-reading.js';
import { isCompleteCopy, type TargetMigrationState } from './target-migration-state.js';

/** The record's fields that describe the active copy, whose keys are not renamed. */
export const COPY_FIELDS =
  /^((position|snapshot):\d+|failure|copy|dataset|layout|streams|scanned|scanEnded)$/;
export const RETENTION_FIELDS = /^(retained\w*|retention)$/;
const SOURCE_FIELDS = /^(source|topology|identity)$/;

const functionsShape = v.array(v.string());

/** The records of the copy that the target falls back to: the current one if it is complete, and otherwise the retained one. */
export function fallbackRecords({ records }: TargetMigrationState): readonly MigrationRecord[] {
  return isCompleteCopy(records)
    ? records
    : records.map((record) => (holdsFormerCopy(record) ? retainedFieldsOf(record) : record));
}

export class PreviousImportRetention {
  /** @param conditions the compare-and-set conditions of the claim */
  constructor(
    private readonly context: TargetContext,
    private readonly state: TargetMigrationState,
    private readonly conditions: MigrationRecord,
  ) {}

  /** Puts the complete copy aside, and deletes any incomplete one. The functions stay in place. */
  async save(): Promise<void> {
    const { context, state, conditions } = this;
    if (isCompleteCopy(state.records)) await this.discard();
    await state.forEachShardInOrder(async (shard, { retention }) => {
      if (retention === 'restoring') await this.restoreShard(shard);
    });
    const libraries = await KeyReader.with(context.target, (reader) => reader.libraries());
    await state.forEachShardInOrder(async (shard, record) => {
      if (record.retention === 'saved') return await this.deleteNewCopy(shard, {});
      if (record.retention === undefined) {
        const fields = Object.entries(record).filter(
          ([name]) => COPY_FIELDS.test(name) || SOURCE_FIELDS.test(name),
        );
        const changes: MigrationRecord = {
          retained: context.platform.random.hex(ID_LENGTH),
          retention: 'saving',
          retainedFields: JSON.stringify(Object.fromEntries(fields)),
          retainedFunctions: JSON.stringify([...(libraries?.[shard].values() ?? [])]),
          ...cleared(record, COPY_FIELDS),
        };
        await state.update(shard, changes, conditions);
      }
      await state.sweep(shard, 'retain', { retention: 'saved' }, conditions);
    });
  }

  /** Deletes the retained keys, if the new copy is complete. */
  async discard(): Promise<void> {
    const { state, conditions } = this;
    if (!state.hasRetainedKeys || !isCompleteCopy(state.records)) return;
    await state.awaitReplicas();
    await state.forEachShardInOrder(async (shard, record) => {
      if (record.retained === undefined) return;
      await state.update(shard, { retention: 'discarding' }, conditions);
      await state.sweep(shard, 'delete-retained', cleared(record, RETENTION_FIELDS), conditions);
    });
  }

  /** Leaves only the copy of {@link fallbackRecords}, which must be complete. */
  async settle(): Promise<void> {
    if (isCompleteCopy(this.state.records)) return await this.discard();
    await this.state.forEachShardInOrder(async (shard, record) => {
      if (holdsFormerCopy(record)) await this.restoreShard(shard);
    });
  }

  private async restoreShard(shard: number): Promise<void> {
    const { state, conditions } = this;
    const restoring: MigrationRecord = { retention: 'restoring' };
    if (state.records[shard].retention === 'saved') await this.deleteNewCopy(shard, restoring);
    else await state.update(shard, restoring, conditions);
    await state.sweep(shard, 'restore', {}, conditions);
    const record = state.records[shard];
    const functions = parseJson(record.retainedFunctions ?? '', functionsShape) ?? [];
    await state.update(
      shard,
      { ...cleared(record, RETENTION_FIELDS), ...retainedFieldsOf(record) },
      conditions,
      encodeCommands([['FUNCTION', 'FLUSH'], ...functions.map((code) => ['FUNCTION', 'LOAD', code])]),
    );
  }

  private async deleteNewCopy(shard: number, changes: MigrationRecord): Promise<void> {
    const { state, conditions } = this;
    await state.update(shard, cleared(state.records[shard], COPY_FIELDS), conditions);
    await state.sweep(shard, 'delete-others', changes, conditions);
  }
}

function holdsFormerCopy({ retention }: MigrationRecord): boolean {
  return retention !== undefined && retention !== 'discarding';
}

function retainedFieldsOf({ retainedFields = '' }: MigrationRecord): MigrationRecord {
  return parseRecord(retainedFields) ?? {};
}
