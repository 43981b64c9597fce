/** Decides which objects of an archive have expired. Pure. */
import { ReplicationHistoryTree } from '../format/replication-history-tree.js';
import { lossesOf, stagesOf } from '../format/dataset-lineage.js';
import { idIn } from '../format/object-names.js';
import { isMidRestore, snapshotsOf, systemOf } from '../format/snapshots.js';
import { joinSummaries } from '../format/segment-summaries.js';
import {
  restorePointAtOrBefore,
  restorableSpans,
  timelineOf,
  type Window,
} from '../format/restore-point-timeline.js';
import type { Manifest, Summary, ArchiveContents } from '../format/types.js';

/** A restore to a time just after a snapshot may need the previous snapshot. */
const OVERLAP_MS = 1000;
/** A segment is named after the time of its sealing, which follows its last write. */
const SEALING_MS = 5000;

export interface Retention {
  /** The deployment that applies the retention. The backups of another one expire by the retention of its last backup. */
  readonly system: string;
  /** The retention period; null if nothing of this deployment expires. */
  readonly keepMs: number | null;
  readonly nowMs: number;
}

export interface Expired {
  readonly manifests: readonly Manifest[];
  /** @param staying manifests that are held, or could not be deleted. Their restore points stay listed, so their stream has to stay. */
  summaries(staying: readonly Manifest[]): Summary[];
}

/**
 * The newest restore point at or before the cutoff stays restorable, and so do all later ones. So the last backup of each deployment stays,
 * however old it is. A backup of an incomplete restore replaces only others of its kind, and empty backups do not replace the last one with
 * keys.
 *
 * Age alone deletes only what a later restore point is known to contain: the last restore point before each data loss stays until the
 * operator deletes it. If that was the last one of its deployment, all backups of that deployment are deleted.
 */
export function expiredOf(contents: ArchiveContents, { system, keepMs, nowMs }: Retention): Expired {
  const stages = stagesOf(contents);
  const losses = lossesOf(contents, stages);
  const isDeletedSystem = (id: string): boolean => {
    const last = stages.findLast(({ manifest }) => systemOf(manifest) === id);
    return id !== system && losses.some(({ identity, isDeleted }) => isDeleted && identity === last?.last);
  };
  const horizonsMs = new Map<string, { readonly complete: number; readonly any: number }>();
  for (const id of new Set(contents.manifests.map(systemOf))) {
    const manifests = contents.manifests.filter((manifest) => systemOf(manifest) === id);
    if (isDeletedSystem(id)) {
      horizonsMs.set(id, { any: Infinity, complete: Infinity });
      continue;
    }
    const retentionMs = (id === system ? keepMs : manifests.at(-1)?.origin?.keepMs) ?? Infinity;
    const horizonAmong = (some: readonly Manifest[]): number =>
      horizonOf({ manifests: some, summaries: contents.summaries }, nowMs - retentionMs);
    const complete = manifests.filter((manifest) => !isMidRestore(manifest));
    const any = horizonAmong(manifests);
    horizonsMs.set(id, {
      any,
      complete: complete.length === manifests.length ? any : horizonAmong(complete),
    });
  }
  const isKept = (manifest: Manifest): boolean =>
    manifest.atMs >= (horizonsMs.get(systemOf(manifest))?.[isMidRestore(manifest) ? 'any' : 'complete'] ?? 0);
  const spared = [...horizonsMs.keys()].flatMap((id) => {
    if (isDeletedSystem(id)) return [];
    const manifests = contents.manifests.filter(
      (manifest) => systemOf(manifest) === id && !isMidRestore(manifest),
    );
    const ownManifests = { ...contents, manifests };
    return [...lastWithKeys(manifests), ...beforeLastFlush(ownManifests)]
      .filter((manifest) => !isKept(manifest))
      .map((manifest) => periodOf(manifest, ownManifests));
  });
  const lost = losses.flatMap(({ lastMs, isDeleted }) => (isDeleted ? [] : periodBefore(lastMs, contents)));
  const isSpared = (fromMs: number, toMs = fromMs): boolean =>
    [...spared, ...lost].some((period) => period.fromMs <= toMs && fromMs <= period.toMs);
  const histories = new ReplicationHistoryTree(contents);
  const summaries = (staying: readonly Manifest[]): Summary[] => {
    const kept = [...contents.manifests.filter(isKept), ...staying];
    const sinceMs = horizonsMs.get(system)?.any ?? 0;
    const bases = kept.flatMap(snapshotsOf);
    const continuesKept = (replid: string, offset: number, atMs: number): boolean =>
      bases.some(
        ({ position, atMs: baseMs }) =>
          position !== null &&
          (position.offset < offset || (position.offset === offset && baseMs <= atMs)) &&
          position.offset <= histories.sharedUntil(replid, position.replid),
      );
    const isNeeded = ({ through, ranges, spans }: Summary): boolean =>
      (idIn(through)?.atMs ?? Infinity) >= sinceMs ||
      isSpared(spans.at(0)?.fromMs ?? idIn(through)?.atMs ?? 0, idIn(through)?.atMs) ||
      lost.some(({ toMs }) => Math.abs((idIn(through)?.atMs ?? 0) - toMs) <= SEALING_MS) ||
      ranges.some(({ replid, to }) => continuesKept(replid, to, 0)) ||
      spans.some(({ ends, toMs }) => ends.some(({ replid, offset }) => continuesKept(replid, offset, toMs)));
    return contents.summaries.filter((summary) => !isNeeded(summary));
  };
  return {
    manifests: contents.manifests.filter((manifest) => !isKept(manifest) && !isSpared(manifest.atMs)),
    summaries,
  };
}

/**
 * The stored users and settings that no remaining checkpoint refers to. Each version is valid until the next one of its writer. Those since
 * the deployment's last snapshot stay, because their segments may be still to come.
 */
export function expiredAccess(
  names: readonly string[],
  { manifests, summaries }: ArchiveContents,
  system: string,
): string[] {
  const recentMs = manifests.findLast((manifest) => systemOf(manifest) === system)?.atMs ?? 0;
  const { spans } = summaries.length === 0 ? { spans: [] } : joinSummaries(summaries);
  const nextMs = new Map<string, number>();
  return names.toReversed().filter((name) => {
    const { atMs, writer } = idIn(name) ?? { atMs: Infinity, writer: '' };
    const untilMs = (nextMs.get(writer) ?? Infinity) + OVERLAP_MS;
    nextMs.set(writer, atMs);
    return (
      atMs < recentMs && !spans.some(({ period, fromMs }) => period.startsWith(writer) && fromMs <= untilMs)
    );
  });
}

/** The last backup with keys, and the last one with keys in each shard of the newest backup. An unknown key count counts as nonzero. */
function lastWithKeys(manifests: readonly Manifest[]): Manifest[] {
  const shards = manifests.at(-1)?.files.flatMap(({ slots }) => (slots === null ? [] : String(slots))) ?? [];
  return [null, ...shards].flatMap(
    (shard) =>
      manifests.findLast(({ files }) =>
        files.some(({ keys, slots }) => keys !== 0 && (shard === null || String(slots) === shard)),
      ) ?? [],
  );
}

/** Keys that came and were flushed between two empty snapshots are only in the stream. */
function beforeLastFlush({ manifests, summaries }: ArchiveContents): Manifest[] {
  const flushMs = summaries.flatMap(({ marks }) => marks).at(-1)?.atMs ?? -Infinity;
  const at = manifests.findLastIndex(({ atMs }) => atMs <= flushMs);
  return at !== -1 && lastWithKeys(manifests.slice(at)).length === 0 ? [manifests[at]] : [];
}

/** The time of a snapshot and its stream, until the next snapshot of its shard. One shard also needs the snapshots of the others. */
function periodOf(manifest: Manifest, contents: ArchiveContents): Window {
  const { isWhole, atMs, origin } = manifest;
  const shardCount = isWhole ? 1 : (origin?.masters.length ?? 1);
  const next = contents.manifests.at(contents.manifests.indexOf(manifest) + shardCount);
  return { fromMs: isWhole ? atMs : horizonOf(contents, atMs), toMs: (next?.atMs ?? Infinity) - 1 };
}

/** The snapshots and the stream of one restore point. */
function periodBefore(atMs: number, contents: ArchiveContents): Window {
  const isBackup = contents.manifests.some((manifest) => manifest.isWhole && manifest.atMs === atMs);
  return { fromMs: isBackup ? atMs : horizonOf(contents, atMs), toMs: atMs };
}

/** The time of the oldest snapshot that the restore points from the cutoff on need. */
function horizonOf(contents: ArchiveContents, cutoffMs: number): number {
  const oldestMs = restorePointAtOrBefore(timelineOf(contents), cutoffMs);
  if (oldestMs === null) return 0;
  const histories = new ReplicationHistoryTree(contents);
  let horizonMs = oldestMs;
  for (const { fromMs, toMs, ends } of restorableSpans(contents, histories)) {
    for (const end of toMs < oldestMs ? [] : ends) {
      const bases = histories.basesOf(histories.surviving(end));
      const base = bases.findLast(({ atMs }) => atMs <= Math.max(fromMs, oldestMs) - OVERLAP_MS) ?? bases[0];
      horizonMs = Math.min(horizonMs, base.atMs);
    }
  }
  return horizonMs;
}
