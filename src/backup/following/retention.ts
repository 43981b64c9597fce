/** Decides which objects an archive can lose. Pure. */
import { Histories, type Contents } from '../format/histories.js';
import { idIn } from '../format/names.js';
import { snapshotsOf } from '../format/snapshots.js';
import { momentAtOrBefore, restorableSpans, timelineOf } from '../format/timeline.js';
import type { Manifest, StreamRange, Summary } from '../format/types.js';

/** A restore to a moment just after a snapshot may need the snapshot before. */
const OVERLAP_MS = 1000;

export interface Expired {
  readonly manifests: readonly Manifest[];
  readonly summaries: readonly Summary[];
}

/**
 * The newest restorable moment at or before the cutoff stays restorable, and so do all later ones. So the last backup stays,
 * however old it is.
 */
export function expiredOf(contents: Contents, cutoffMs: number): Expired {
  const oldestMs = momentAtOrBefore(timelineOf(contents), cutoffMs);
  if (oldestMs === null) return { manifests: [], summaries: [] };
  const histories = new Histories(contents);
  let horizonMs = oldestMs;
  for (const { fromMs, toMs, ends } of restorableSpans(contents, histories)) {
    for (const end of toMs < oldestMs ? [] : ends) {
      const bases = histories.basesOf(histories.surviving(end));
      const base = bases.findLast(({ atMs }) => atMs <= Math.max(fromMs, oldestMs) - OVERLAP_MS) ?? bases[0];
      horizonMs = Math.min(horizonMs, base.atMs);
    }
  }
  const kept = contents.manifests.filter(({ atMs }) => atMs >= horizonMs).flatMap(snapshotsOf);
  const continuesKept = ({ replid, to }: StreamRange): boolean =>
    kept.some(
      ({ position }) =>
        position !== null &&
        position.offset < to &&
        position.offset <= histories.sharedUntil(replid, position.replid),
    );
  const isNeeded = ({ through, ranges }: Summary): boolean =>
    (idIn(through)?.atMs ?? Infinity) >= horizonMs || ranges.some(continuesKept);
  return {
    manifests: contents.manifests.filter(({ atMs }) => atMs < horizonMs),
    summaries: contents.summaries.filter((summary) => !isNeeded(summary)),
  };
}
