/** The data at one point in time as snapshots, whatever their source. */
import type { SlotSet } from '../../../cluster/view/slots.js';
import type { Loss } from '../format/dataset-lineage.js';
import type { DatasetIdentity, DatasetLabel } from '../../../replication/dataset/identity.js';
import type { Access } from '../format/types.js';
import type { DatasetPart } from '../format/snapshot-walk.js';

export interface Dataset {
  /** Equal for two datasets of one source and point in time only if they have the same data. */
  readonly identity: string;
  /** The point in time of the data; null if it is not known. */
  readonly timeMs: number | null;
  /** Two parts may share a slot that was moving. If both have a key, the earlier part wins. */
  readonly parts: readonly DatasetPart[];
  /** True if it is known before a walk that the data were backed up during an incomplete restore. */
  readonly isMidRestore?: boolean;
  /** The dataset and the branch of the data, if they are from a group. */
  readonly label?: DatasetLabel | null;
  /** The lost data that the location has at other restore points, oldest first. */
  readonly losses?: readonly Loss[];
  /** The last earlier restore point that is known to have keys, or that a flush follows. */
  readonly earlierMs?: number;
  /** Records in the location that lost data are restored, if the target is the deployment that is backed up there. */
  readonly settle?: (loss: Loss, target: DatasetIdentity) => Promise<void>;
  /** Says which of the wanted slots were not archived up to this time. `isAcceptable`: their data are the latest that exist. */
  readonly silence?: { readonly text: string; readonly isAcceptable: boolean };
  /**
   * Reads the users and settings of a group.
   * @throws BackupError
   */
  readonly readAccess?: () => Promise<Access>;
}

/** An RDB file or a backup location. */
export interface Source {
  readonly name: string;
  /**
   * @param untilMs null for the newest restore point
   * @param slots parts without any of these slots may be left out
   */
  open(untilMs: number | null, slots?: SlotSet): Promise<Dataset>;
  close?(): Promise<void>;
}

/** For a second walk, which need not calculate the checksums of the snapshots again. */
export function asChecked(dataset: Dataset): Dataset {
  return { ...dataset, parts: dataset.parts.map((part) => ({ ...part, isChecked: true })) };
}
