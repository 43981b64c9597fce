/** The record that `vedette migrate` keeps in each shard of its target. A missing field counts as empty. Pure. */
import * as v from 'valibot';
import { parseJson } from '../../base/platform/json-schemas.js';
import { bytesFromText } from '../../base/resp/ascii.js';

export const MIGRATION_COMMAND = 'migration';
export const SLOT_MOVES: ReadonlySet<string> = new Set(['cluster|migrateslots', 'cluster|importslots']);
export const ID_LENGTH = 16;

/**
 * - `importing`: the source accepts the writes, and the target replicates them
 * - `complete`: the cutover is committed
 * - `exporting`: a rollback copies the data to the fenced source
 * - `releasing`: the rollback is committed, and the fence is being removed
 * - `rolled-back`: the source accepts the writes again
 */
export type Phase = '' | 'importing' | 'complete' | 'exporting' | 'releasing' | 'rolled-back';

/**
 * The stages of keeping the previous import's keys during a new full resynchronization:
 *
 * - `saving`: the previous keys are being renamed, so all keys belong to the previous import
 * - `saved`: all keys under their own names belong to the new import
 * - `restoring`: the new import is deleted, and the previous keys are getting their names back
 * - `discarding`: the new import is complete, and the previous keys are being deleted
 */
export type RetentionStage = '' | 'saving' | 'saved' | 'restoring' | 'discarding';

/**
 * The server acts on `phase`, `failure` and the fields that {@link isInheritedRecord} and route-publisher.ts read. It only stores, compares and shows the other
 * fields.
 */
export interface MigrationRecord {
  readonly phase?: Phase;
  /** Why a write of the source could not be applied at the target. */
  readonly failure?: string;
  /** Read-only: the number of keys in the shard. */
  readonly keys?: string;
  /** Only as an expected field: the number of parts that the connection has sent for this batch. */
  readonly parts?: string;
  /** A random id of the migration. Release 0.5.0 wrote none. */
  readonly id?: string;
  /** The address by which the operator has named the source. */
  readonly source?: string;
  /** As JSON: the source's topology, and the addresses of its servers. */
  readonly topology?: string;
  readonly identity?: string;
  /** As JSON: the identity of the source's dataset when it was copied. */
  readonly dataset?: string;
  /** As JSON: the dataset label and the addresses of the target, which distinguish it from its clones. */
  readonly target?: string;
  /** The dataset id in the target's label. */
  readonly owner?: string;
  /** A random id of the one process that may send batches, and the number of its last batch. */
  readonly writer?: string;
  readonly batch?: string;
  /** A random id of the current full resynchronization, a digest of both slot maps at its start, and the number of source shards. */
  readonly copy?: string;
  readonly layout?: string;
  readonly streams?: string;
  /** After a copy by SCAN: a digest of the source's write counters. */
  readonly scanned?: string;
  /** Set when a copy by SCAN has stored its last key. */
  readonly scanEnded?: string;
  /** While a new full resynchronization runs: the id in the names of the previous import's keys, and that import's fields as JSON. */
  readonly retained?: string;
  readonly retainedFields?: string;
  readonly retention?: RetentionStage;
  /** The code of the previous import's function libraries, as JSON. */
  readonly retainedFunctions?: string;
  /** Set if the source has been without a fence since the cutover, so that it may have writes of its own. */
  readonly unfenced?: string;
  /** A digest of the source's write counters at a cutover without a complete fence. */
  readonly quiet?: string;
  /** Set when `abort` starts to delete the imported data. */
  readonly aborted?: string;
  /** As JSON: the identity of the source's dataset after a rollback has filled it. */
  readonly refilled?: string;
  /** A random id of the running cutover or rollback. */
  readonly operation?: string;
  /** A random id of the last cutover that was undone. */
  readonly undone?: string;
  /** As JSON: how the proxies reach the source. Set by the step `forward`. */
  readonly forwardsTo?: string;
  /** Set while the proxies only test their connections to the source. */
  readonly trial?: string;
  /** Set during such a test if the forwarding is already on. */
  readonly probing?: string;
  /** As JSON: the source's settings before the fence, and the users and settings that were copied. */
  readonly former?: string;
  readonly subjects?: string;
  /** Not part of a migration: the marks of incomplete restores (incomplete-restore-markers.ts). */
  readonly restores?: string;
  /** As JSON: digests of the target's users at the cutover. */
  readonly users?: string;
  /** The position of the last applied write in the stream of a source shard. */
  readonly [stream: `position:${number}`]: string | undefined;
  /** The position of a source shard's snapshot, recorded before its first key is stored. */
  readonly [stream: `snapshot:${number}`]: string | undefined;
}

const recordShape = v.record(v.string(), v.string());

export function parseRecord(json: string): MigrationRecord | null {
  return parseJson(json, recordShape);
}

export function refusesClients({ phase = '' }: MigrationRecord): boolean {
  return phase !== '' && phase !== 'complete';
}

/** Whether the proxies send their clients to the source while the target is closed. */
export function isForwarding({ forwardsTo, trial }: MigrationRecord): boolean {
  return forwardsTo !== undefined && trial === undefined;
}

/**
 * Whether a server has merely inherited the migration record, in a copy of the target's data that it can serve. A shard that refuses
 * clients cannot know that, because the other shards may have been at another stage.
 */
export function isInheritedRecord(
  record: MigrationRecord,
  datasetId: string | null,
  isShard: boolean,
): boolean {
  const { owner, phase, aborted, retained, scanEnded, streams } = record;
  if (owner === undefined || datasetId === null || owner === datasetId || aborted !== undefined) return false;
  if (phase !== 'importing') return !isShard || phase === 'complete';
  const positionCount = Object.keys(record).filter((name) => name.startsWith('position:')).length;
  return !isShard && retained === undefined && (scanEnded !== undefined || String(positionCount) === streams);
}

export function updateCommand(expected: MigrationRecord, changes: MigrationRecord): string[] {
  return [
    MIGRATION_COMMAND,
    'UPDATE',
    ...[expected, changes].map((each) => bytesFromText(JSON.stringify(each))),
  ];
}

/** The changes that remove fields of a record. By default only `subjects` stays, so that a later migration updates the copied users. */
export function cleared(record: MigrationRecord, names = /^(?!subjects$)/): MigrationRecord {
  return Object.fromEntries(
    Object.keys(record).flatMap((name) =>
      name !== 'keys' && name !== 'restores' && names.test(name) ? [[name, '']] : [],
    ),
  );
}
