/** The record that `vedette migrate` keeps in each shard of its target. A missing field counts as empty. Pure. */
import * as v from 'valibot';
import { parseJson } from '../../base/platform/json-shapes.js';

export const MIGRATION_COMMAND = 'migration';

/**
 * - `importing`: the source takes the writes, and the target gets a copy
 * - `complete`: the cutover is committed
 * - `exporting`: a rollback copies the data to the fenced source
 * - `releasing`: the rollback is committed, and the fence is being removed
 * - `rolled-back`: the source takes the writes again
 */
export type Phase = '' | 'importing' | 'complete' | 'exporting' | 'releasing' | 'rolled-back';

/** The server acts on `phase` and `failure`. It only stores, compares and shows the other fields. */
export interface MigrationRecord {
  readonly phase?: Phase;
  /** Why the copy lacks a write. */
  readonly failure?: string;
  /** Read-only: the number of keys in the shard. */
  readonly keys?: string;
  /** The address by which the operator has named the source, and the topology behind it as JSON. */
  readonly source?: string;
  readonly topology?: string;
  /** A random id of the one process that may send batches, and the number of its last batch. */
  readonly writer?: string;
  readonly batch?: string;
  /** A random id of the present full copy, a digest of both slot maps at its start, and the number of source shards. */
  readonly copy?: string;
  readonly layout?: string;
  readonly streams?: string;
  /** After a copy by SCAN: a digest of the source's write counters. */
  readonly scanned?: string;
  /** A random id of the running cutover or rollback. */
  readonly operation?: string;
  /** As JSON: the source's settings before the fence, and the users and settings that were copied. */
  readonly former?: string;
  readonly subjects?: string;
  /** The position of the last applied write in the stream of a source shard. */
  readonly [stream: `position:${number}`]: string | undefined;
}

const recordShape = v.record(v.string(), v.string());

export function parseRecord(json: string): MigrationRecord | null {
  return parseJson(json, recordShape);
}

export function refusesClients({ phase = '' }: MigrationRecord): boolean {
  return phase !== '' && phase !== 'complete';
}
