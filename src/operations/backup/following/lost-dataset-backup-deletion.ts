/** Deletes the backups of lost data, which retention spares until the operator asks for this. */
import { BackupError } from '../errors.js';
import { readCatalog } from '../format/catalog.js';
import { lossesOf, type Loss } from '../format/dataset-lineage.js';
import { writeNote } from '../format/marker-objects.js';
import { systemOf } from '../format/snapshots.js';
import { formatRestorePoint } from '../listing/restore-point-overview.js';
import type { BackupLocation } from '../backup-location.js';
import { deleteExpired } from './archive-maintenance.js';

export interface LossDeletion {
  readonly loss: Loss;
  readonly snapshots: number;
  /** False if the restore point is within the retention period of its group, or later ones need its snapshot. */
  readonly isGone: boolean;
}

/**
 * @param lastMs the last restore point of the lost data
 * @throws BackupError
 */
export async function deleteLost(
  location: BackupLocation,
  lastMs: number,
  nowMs: number,
): Promise<LossDeletion> {
  const loss = lossesOf(await readCatalog(location)).find((each) => each.lastMs === lastMs);
  if (loss === undefined)
    throw new BackupError(
      'NO_MOMENT',
      `No history of ${location.description} ends at ${formatRestorePoint(lastMs)}. \`vedette backups\` lists those that do.`,
    );
  await writeNote(location, 'deleted', lastMs);
  const found = await readCatalog(location);
  const newest = found.manifests[found.manifests.length - 1];
  const retention = { system: systemOf(newest), keepMs: newest.origin?.keepMs ?? null, nowMs };
  const { snapshots, catalog, refusal } = await deleteExpired(location, found, retention);
  if (refusal !== null) throw new BackupError('PLACE', refusal);
  return { loss, snapshots, isGone: !lossesOf(catalog).some((each) => each.lastMs === lastMs) };
}
