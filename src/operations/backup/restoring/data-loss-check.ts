/** Keeps a restore from silently using the data that replaced lost data, when the lost data are wanted. Pure. */
import type { SlotSet } from '../../../cluster/view/slots.js';
import { overlap, type Loss } from '../format/dataset-lineage.js';
import { describeLost, lossWarning, optionsFor } from '../listing/datasets.js';
import { formatRestorePoint } from '../listing/restore-point-overview.js';
import { slotSetOf, storedRanges } from '../slot-owners.js';
import type { Dataset } from './dataset.js';
import type { Contents } from '../format/snapshot-walk.js';
import { RestoreError } from './errors.js';
import type { RestoreObserver, RestoreRequest } from './request.js';

/** @throws RestoreError if the restore would bring nothing while the location has lost or flushed data */
export function checkLosses(
  { untilMs, slots, pattern }: RestoreRequest,
  observer: RestoreObserver,
  dataset: Dataset,
  { keys, expiredKeys, functions }: Contents,
): void {
  const timeMs = dataset.timeMs ?? Infinity;
  const all = lossesIn(dataset, slots);
  if (all.some(({ lastMs }) => lastMs === timeMs)) return;
  const earlier = all.filter(({ lastMs }) => lastMs < timeMs);
  const last = earlier.findLast(({ isSettled }) => !isSettled) ?? earlier.at(-1);
  if (keys === 0 && last !== undefined)
    throw new RestoreError(
      'SOURCE',
      `the restore point ${formatRestorePoint(timeMs)} has no keys to restore, but the location has the backup of ` +
        `${describeLost(last)}, whose history has ended. To try that, use ${optionsFor(last)}.`,
    );
  const isEmpty = keys + expiredKeys + functions.size === 0;
  if (isEmpty && pattern !== null) observer.onWarning('No key of this restore point matches the pattern.');
  else if (isEmpty && untilMs === null && slots === undefined && dataset.earlierMs !== undefined)
    throw new RestoreError(
      'SOURCE',
      `the latest restore point has no keys. To restore earlier ones, use --until ${formatRestorePoint(dataset.earlierMs)}. ` +
        `To restore it anyway, use --until ${formatRestorePoint(timeMs)}.`,
    );
  // A stock source shows no common history after each restart, so only the last of those possible losses is named.
  const open = earlier.filter((loss) => !loss.isSettled && (loss.relation !== 'unknown' || loss === last));
  if (untilMs === null) for (const loss of open) observer.onWarning(lossWarning(loss));
}

/**
 * The data loss that a restore of these slots repairs, unless it is given a time. Archiving continues after a shard was emptied, so the
 * latest restore point lacks exactly the wanted keys.
 * @throws RestoreError if it is unknown whether the shard has lost its data
 */
export function lossToRepair(latest: Dataset, wanted: SlotSet): Loss | undefined {
  // The slots of intact shards must not go back in time unless the operator asks for that.
  const loss = lossesIn(latest, wanted).findLast(
    (each) => !each.isSettled && wanted.isSubsetOf(lostSlots(each)),
  );
  if (loss?.relation !== 'unknown') return loss;
  throw new RestoreError(
    'SOURCE',
    `nothing shows whether these slots have kept their keys after ${formatRestorePoint(loss.lastMs)}. Choose --until ` +
      `${formatRestorePoint(loss.lastMs)} if they were lost then, or --until ${formatRestorePoint(latest.timeMs ?? 0)} for the latest restore point.`,
  );
}

export function lostSlots({ shards }: Loss): SlotSet {
  return slotSetOf(shards.flatMap(({ slots }) => slots ?? []));
}

function lossesIn({ losses = [] }: Dataset, wanted: SlotSet | undefined): Loss[] {
  const ranges = wanted === undefined ? null : storedRanges(wanted);
  return losses.filter(({ slots }) => overlap(slots, ranges));
}
