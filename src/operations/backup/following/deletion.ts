/** Deletes the backups of lost data, which retention spares until the operator asks for this. */
import { BackupError } from '../errors.js';
import { readCatalog } from '../format/catalog.js';
import { lossesOf, type Loss } from '../format/lineage.js';
import { writeNote } from '../format/notes.js';
import { systemOf } from '../format/snapshots.js';
import { formatMoment } from '../listing/overview.js';
import type { Place } from '../place.js';
import { deleteExpired } from './upkeep.js';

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
export async function deleteLost(place: Place, lastMs: number, nowMs: number): Promise<LossDeletion> {
  const loss = lossesOf(await readCatalog(place)).find((each) => each.lastMs === lastMs);
  if (loss === undefined)
    throw new BackupError(
      'NO_MOMENT',
      `No history of ${place.description} ends at ${formatMoment(lastMs)}. \`vedette backups\` lists those that do.`,
    );
  await writeNote(place, 'deleted', lastMs);
  const found = await readCatalog(place);
  const newest = found.manifests[found.manifests.length - 1];
  const retention = { system: systemOf(newest), keepMs: newest.origin?.keepMs ?? null, nowMs };
  const { snapshots, catalog, refusal } = await deleteExpired(place, found, retention);
  if (refusal !== null) throw new BackupError('PLACE', refusal);
  return { loss, snapshots, isGone: !lossesOf(catalog).some((each) => each.lastMs === lastMs) };
}
