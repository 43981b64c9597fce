/** The identities of a side's dataset and of the copies in the target, in the form that `compareDatasets` takes. */
import { parseJson } from '../../base/platform/json-schemas.js';
import type { MigrationRecord } from '../../instance/migration/migration-record.js';
import {
  identityShape,
  joinShards,
  type DatasetIdentity,
  type ShardPosition,
} from '../../replication/dataset/identity.js';
import { identityInInfo } from '../../replication/dataset/info-fields.js';
import { slotsOf } from '../backup/taking/source-identity.js';
import type { Shards, MigrationSide } from './migration-side.js';
import { parsePosition, type StreamPosition } from './target/replication-offsets.js';

export const UNKNOWN_DATASET: DatasetIdentity = { label: null, shards: [] };

export async function readDataset(side: MigrationSide, { masters }: Shards): Promise<DatasetIdentity> {
  const identities = masters.map(async (master) => {
    const info = await side.info(master.address);
    const { label, shards } = identityInInfo(info, slotsOf(master));
    // PING fails on a server that is still loading.
    await side.servers.call(master.address, ['PING']);
    const { total } = await side.keysAt(master.address, info);
    return { label, shards: [{ ...shards[0], keyCount: total, runId: info.get('run_id') }] };
  });
  return joinShards(await Promise.all(identities));
}

/**
 * Serializes the identity of a side's dataset for the migration record. A master without a backlog counts no offsets, but no restart and no
 * replica continues its replication id, so that id proves that it has kept its data.
 */
export function formatDataset({ label, shards }: DatasetIdentity): string {
  const recorded = shards.map((shard) => ({
    ...shard,
    writesEnd: shard.writesEnd ?? shard.histories.at(0) ?? null,
  }));
  return JSON.stringify({ label, shards: recorded });
}

export function parseDataset(json = ''): DatasetIdentity | null {
  return parseJson(json, identityShape);
}

/**
 * The source's writes that one shard of the target has. Null if it has none yet.
 * @param unmoved the source, if the record says that its slots are those of the copy
 */
export function datasetOfCopy(record: MigrationRecord, unmoved: Shards | null): DatasetIdentity | null {
  const recorded = parseDataset(record.dataset);
  if (record.copy === undefined) return null;
  if (record.scanned !== undefined) return recorded ?? UNKNOWN_DATASET;
  const shards: ShardPosition[] = [];
  for (let stream = 0; stream < Number(record.streams ?? 1); stream++) {
    const position = parsePosition(record[`position:${stream}`] ?? record[`snapshot:${stream}`]);
    // Releases up to 0.6.0 recorded neither the dataset, nor a snapshot before its end.
    if (position === null && recorded === null) return UNKNOWN_DATASET;
    const slots = unmoved === null ? null : slotsOf(unmoved.masters[stream]);
    if (position !== null) shards.push({ slots, ...recorded?.shards[stream], ...historyUpTo(position) });
  }
  return shards.length === 0 ? null : { label: recorded?.label ?? null, shards };
}

export function historyUpTo({
  replid,
  offset,
  lastWriteOffset = offset,
}: Omit<StreamPosition, 'database'>): Pick<ShardPosition, 'histories' | 'writesEnd'> {
  return { histories: [{ replid, end: offset + 1 }], writesEnd: { replid, end: lastWriteOffset + 1 } };
}
