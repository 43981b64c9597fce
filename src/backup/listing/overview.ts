/** The moments that a place can restore, and the faults that show without reading its data. */
import type { Catalog } from '../format/catalog.js';
import type { Contents } from '../format/histories.js';
import { manifestName, snapshotName, SNAPSHOTS } from '../format/names.js';
import { snapshotsOf, type StoredSnapshot } from '../format/snapshots.js';
import { joinRanges } from '../format/summaries.js';
import { momentAtOrBefore, timelineOf, type Timeline, type Window } from '../format/timeline.js';
import type { Mark } from '../format/types.js';
import type { Place } from '../places/place.js';

export interface Flush extends Mark {
  /** The last restorable moment before it; null without one. A flush that blocks its master for long lies in a gap. */
  readonly beforeMs: number | null;
}

export interface Overview extends Timeline {
  readonly marks: readonly Flush[];
  readonly snapshots: readonly StoredSnapshot[];
  readonly streamBytes: number;
  /** Messages for users. */
  readonly problems: readonly string[];
}

/** @throws BackupError */
export async function overviewOf(place: Place, catalog: Catalog): Promise<Overview> {
  const timeline = timelineOf(catalog);
  const snapshots = catalog.manifests.flatMap(snapshotsOf);
  const problems = catalog.problems.map(({ error }) => error.message);
  const stored = new Set(await place.list(SNAPSHOTS));
  for (const { id, name } of snapshots) {
    // Retention may have deleted the snapshot since the catalog was read. It deletes the manifest first.
    if (stored.has(manifestName(id)) && !stored.has(snapshotName(id, name)))
      problems.push(`${snapshotName(id, name)} is missing.`);
  }
  const unreachableMs = unreachableUntilMs(catalog, timeline.windows);
  if (unreachableMs !== null)
    problems.push(
      `The stream goes on until ${formatMoment(unreachableMs)}, but a snapshot or a part of the stream before it is missing.`,
    );
  const ranges = joinRanges(catalog.summaries.flatMap((summary) => summary.ranges));
  return {
    ...timeline,
    marks: timeline.marks.map((mark) => ({ ...mark, beforeMs: momentAtOrBefore(timeline, mark.atMs - 1) })),
    snapshots,
    streamBytes: ranges.reduce((sum, { from, to }) => sum + to - from, 0),
    problems,
  };
}

/** The last moment of the stream if it is later than all restorable moments; otherwise null. */
export function unreachableUntilMs({ summaries }: Contents, windows: readonly Window[]): number | null {
  const lastMs = summaries.flatMap(({ spans }) => spans).reduce((last, { toMs }) => Math.max(last, toMs), 0);
  return lastMs > (windows.at(-1)?.toMs ?? 0) ? lastMs : null;
}

/** In UTC, in a form that `--until` takes. */
export function formatMoment(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
