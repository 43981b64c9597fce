/** The datasets of a backup location, and the descriptions of those that were lost. */
import { shortId, type DatasetIdentity } from '../../../replication/dataset/identity.js';
import { counted } from '../../../base/text/format.js';
import { hasCode } from '../errors.js';
import { readCatalog } from '../format/catalog.js';
import { lossesOf, stagesOf, type Loss } from '../format/dataset-lineage.js';
import type { SlotRanges } from '../format/types.js';
import type { BackupLocation } from '../backup-location.js';
import { formatRestorePoint } from './restore-point-overview.js';

export interface ArchivedDataset {
  readonly identity: DatasetIdentity;
  /** The dataset's last restore point with keys. */
  readonly lastMs: number;
  /** Null if the archive does not record the number. */
  readonly keyCount: number | null;
}

/**
 * The latest data and those that were lost before, newest first. Empty for a new location, and if no restore point has keys.
 * @throws BackupError also if there are objects that cannot be read, and nothing else
 */
export async function datasetsIn(location: BackupLocation): Promise<ArchivedDataset[]> {
  const catalog = await readCatalog(location).catch((error: Error) =>
    hasCode(error, 'MISSING') ? null : Promise.reject(error),
  );
  if (catalog === null) return [];
  const stages = stagesOf(catalog);
  const losses = lossesOf(catalog, stages);
  const latest = stages.findLast(({ last }) => keyCountOf(last) !== 0);
  const isLatestLost = latest === undefined || losses.some(({ identity }) => identity === latest.last);
  const datasets = [
    ...losses.filter(({ isDeleted }) => !isDeleted),
    ...(isLatestLost ? [] : [{ identity: latest.last, lastMs: latest.lastMs }]),
  ];
  if (datasets.length === 0 && catalog.problems.length > 0) throw catalog.problems[0].error;
  return datasets
    .reverse()
    .map(({ identity, lastMs }) => ({ identity, lastMs, keyCount: keyCountOf(identity) }));
}

export function keyCountOf({ shards }: Pick<DatasetIdentity, 'shards'>): number | null {
  if (shards.length === 0 || shards.some(({ keyCount }) => keyCount === undefined)) return null;
  return shards.reduce((sum, { keyCount = 0 }) => sum + keyCount, 0);
}

/** `dataset 3f2a9c01b7de (1000 keys)`, or `the slots 0-8191`. */
export function describeLost(loss: Loss): string {
  const { slots, identity } = loss;
  const datasetText = identity.label === null ? 'the source' : `dataset ${shortId(identity.label.id)}`;
  const keyCount = keyCountOf(loss);
  const subject = slots === null ? datasetText : `the slots ${formatSlots(slots)}`;
  return keyCount === null ? subject : `${subject} (${counted(keyCount, 'key')})`;
}

/** The options of `vedette restore` that bring the lost data back. */
export function optionsFor({ slots, lastMs }: Loss): string {
  return `${slots === null ? '' : `--slots ${formatSlots(slots)} `}--until ${formatRestorePoint(lastMs)}`;
}

export function lossWarning(loss: Loss): string {
  const verdict = loss.relation === 'unknown' ? 'may lack' : 'lacks';
  return (
    `The history of ${describeLost(loss)} ended at ${formatRestorePoint(loss.lastMs)}, and what follows ${verdict} its writes, ` +
    `because ${loss.reason}. To restore them, use ${optionsFor(loss)}.`
  );
}

export function formatSlots(slots: SlotRanges): string {
  return slots.map(([first, last]) => `${first}-${last}`).join();
}
