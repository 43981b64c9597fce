/** The restore points of a backup location, and the faults that show without reading its data. */
import { counted } from '../../../base/text/format.js';
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { BackupError } from '../errors.js';
import { MAX_CONCURRENT_READS, type Catalog } from '../format/catalog.js';
import { sparedLosses, type Loss } from '../format/dataset-lineage.js';
import {
  isMidRestore,
  readSnapshot,
  snapshotsOf,
  systemOf,
  type StoredSnapshot,
} from '../format/snapshots.js';
import { joinRanges, joinSummaries } from '../format/segment-summaries.js';
import {
  restorePointAtOrBefore,
  timelineOf,
  type Timeline,
  type Window,
} from '../format/restore-point-timeline.js';
import type { Manifest, Mark, RestoreMark, Silence, SlotRanges, ArchiveContents } from '../format/types.js';
import { inParallel } from '../../../base/platform/concurrent-map.js';
import type { BackupLocation } from '../backup-location.js';
import { walkPart } from '../format/snapshot-walk.js';
import { RestoreError } from '../restoring/errors.js';
import { slotSetOf } from '../slot-owners.js';

const MAX_COUNTED_BYTES = 64 * 1024;

export const MID_RESTORE_TEXT =
  'was taken during an incomplete restore, so keys may be missing, and it replaces no complete backup. ' +
  'Finish that restore, or end it with `vedette restore --serve-incomplete` if the data are right';

/** An event with the last restore point before it, or null. A flush that blocks its master for long lies in a gap. */
type WithRestorePoint<Event> = Event & { readonly beforeMs: number | null };
export type Restore = WithRestorePoint<RestoreMark>;
export type Flush = WithRestorePoint<Mark>;

export interface Overview extends Timeline {
  readonly marks: readonly Flush[];
  /** The starts and the ends of restores into the servers, as the stream has them. */
  readonly restores: readonly Restore[];
  readonly losses: readonly Loss[];
  /** The periods in which some shards did not respond, while the others were archived. */
  readonly silences: readonly (Window & Silence)[];
  readonly snapshots: readonly StoredSnapshot[];
  readonly manifests: readonly Manifest[];
  readonly streamBytes: number;
  /** Messages for users. */
  readonly problems: readonly string[];
}

export async function overviewOf(location: BackupLocation, catalog: Catalog): Promise<Overview> {
  const timeline = timelineOf(catalog);
  const manifests = await inParallel(catalog.manifests, MAX_CONCURRENT_READS, (manifest) =>
    withKeys(location, manifest),
  );
  const snapshots = manifests.flatMap(snapshotsOf);
  const problems = catalog.problems.map(({ error }) => error.message);
  const unreachableMs = unreachableUntilMs(catalog, timeline.windows);
  if (unreachableMs !== null)
    problems.push(
      `The stream continues until ${formatRestorePoint(unreachableMs)}, but a snapshot or a part of the stream before it is missing.`,
    );
  const restores = restoresOf(catalog);
  if (endsMidRestore(catalog)) problems.push(`The latest restore point ${MID_RESTORE_TEXT}.`);
  const ranges = joinRanges(catalog.summaries.flatMap((summary) => summary.ranges));
  return {
    ...timeline,
    marks: timeline.marks.map((mark) => ({
      ...mark,
      beforeMs: restorePointAtOrBefore(timeline, mark.atMs - 1),
    })),
    restores: restores.map((mark) => ({
      ...mark,
      beforeMs: restorePointAtOrBefore(timeline, mark.atMs - 1),
    })),
    losses: sparedLosses(catalog),
    silences: silencesOf(catalog),
    snapshots,
    manifests,
    streamBytes: ranges.reduce((sum, { from, to }) => sum + to - from, 0),
    problems,
  };
}

function silencesOf({ summaries }: ArchiveContents): (Window & Silence)[] {
  const { spans = [] } = summaries.length === 0 ? {} : joinSummaries(summaries);
  return spans.flatMap(({ fromMs, toMs, silent }) =>
    silent === undefined ? [] : { fromMs, toMs, ...silent },
  );
}

/** A restore sets its marker several times, and two followers may have seen it, so only the first start and the first end count. */
function restoresOf({ summaries }: ArchiveContents): RestoreMark[] {
  return summaries
    .flatMap(({ restores }) => restores ?? [])
    .sort((a, b) => a.atMs - b.atMs)
    .filter((mark, at, all) => mark.isEnd !== all[at - 1]?.isEnd);
}

/**
 * Whether the archive ends during an incomplete restore, by its latest evidence. The snapshot of a shard without the marker is no evidence,
 * because the marker is in one shard only.
 */
function endsMidRestore({ manifests, summaries }: ArchiveContents): boolean {
  const flushes = summaries
    .flatMap(({ marks }) => marks)
    .flatMap(({ atMs, database }) => ((database ?? 0) === 0 ? { atMs, isEnd: true } : []));
  const restores = summaries.flatMap((summary) => summary.restores ?? []);
  const backups = manifests
    .filter((manifest) => manifest.isWhole || isMidRestore(manifest))
    .map((manifest) => ({ atMs: manifest.atMs, isEnd: !isMidRestore(manifest) }));
  return [...flushes, ...backups, ...restores].sort((a, b) => a.atMs - b.atMs).at(-1)?.isEnd === false;
}

/** Counts the keys of small files from early releases, which recorded no count, so that an empty backup shows. */
async function withKeys(location: BackupLocation, manifest: Manifest): Promise<Manifest> {
  const files = await inParallel(snapshotsOf(manifest), 1, async (file) => {
    if (file.keys !== undefined || file.sizeBytes > MAX_COUNTED_BYTES) return file;
    const counting = walkPart({ name: file.name, isChecked: true, read: () => readSnapshot(location, file) });
    // Ignore a file that cannot be counted. A verification reports what is wrong with it.
    const isFault = (error: unknown): boolean =>
      error instanceof BackupError || error instanceof RestoreError;
    return await counting.then(
      ({ keys }) => ({ ...file, keys }),
      (error: Error) => (isFault(error) ? file : Promise.reject(error)),
    );
  });
  return { ...manifest, files };
}

export function keysOf({ files }: Manifest): number | null {
  return files.some(({ keys }) => keys === undefined)
    ? null
    : files.reduce((sum, { keys = 0 }) => sum + keys, 0);
}

/**
 * Describes the slots of a cluster that are in none of the ranges; null if there are none.
 * @param parts null for all slots
 */
export function unownedSlotsText(parts: readonly (SlotRanges | null)[]): string | null {
  if (parts.includes(null)) return null;
  const count = SLOT_COUNT - slotSetOf(parts.flatMap((slots) => slots ?? [])).size;
  return count === 0 ? null : `lacks ${counted(count, 'slot')} without a master`;
}

/** The warning for a backup that {@link suddenlyEmpty} has found. */
export function emptyText(manifest: Manifest): string {
  return keysOf(manifest) === 0 ? 'empty' : 'empty in a shard';
}

/**
 * The backups without keys that follow one with keys, and those in which this holds for one shard. The snapshot of one shard
 * is compared with the last one of its history.
 */
export function suddenlyEmpty(manifests: readonly Manifest[]): Manifest[] {
  const last = new Map<string | undefined, Manifest>();
  return manifests.filter((manifest) => {
    const scope = manifest.isWhole ? '' : manifest.files[0].position?.replid;
    const before = last.get(scope);
    last.set(scope, manifest);
    if (before === undefined) return false;
    const hadKeys = ({ slots }: Manifest['files'][number]): boolean =>
      slots !== null &&
      before.files.some((file) => String(file.slots) === String(slots) && (file.keys ?? 0) > 0);
    return keysOf(manifest) === 0
      ? keysOf(before) !== 0
      : manifest.files.some((file) => file.keys === 0 && hadKeys(file));
  });
}

/** The backups that appear to be from another deployment than the one before them. */
export function sourceChanges({
  manifests,
}: Pick<ArchiveContents, 'manifests'>): { atMs: number; master: string }[] {
  return manifests
    .filter((manifest, at) => at > 0 && systemOf(manifest) !== systemOf(manifests[at - 1]))
    .map(({ atMs, origin }) => ({ atMs, master: origin?.masters.join(', ') ?? 'an unknown server' }));
}

/** The time at which the stream ends, if that is after all restore points. */
export function unreachableUntilMs(
  { summaries }: ArchiveContents,
  windows: readonly Window[],
): number | null {
  const lastMs = summaries.flatMap(({ spans }) => spans).reduce((last, { toMs }) => Math.max(last, toMs), 0);
  return lastMs > (windows.at(-1)?.toMs ?? 0) ? lastMs : null;
}

/** Formats a time in UTC, in a form that `--until` accepts. */
export function formatRestorePoint(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
