/** The points in time that an archive can restore. Pure. */
import { maxOf } from '../../../base/platform/arrays.js';
import { ReplicationHistoryTree } from './replication-history-tree.js';
import type { Mark, Span, ArchiveContents } from './types.js';

/** Every point in time from `fromMs` to `toMs` is restorable. A backup without a stream is a window of a single point. */
export interface Window {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The time between two windows.
 * - `untimed`: the archive has all writes, but not their times, because no follower ran or a master did not respond.
 * - `missing`: the archive lacks writes. The next window begins with a snapshot.
 */
export interface Gap extends Window {
  readonly kind: 'untimed' | 'missing';
}

/** The restorable windows of an archive with its gaps and flushes. All lists are in time order. */
export interface Timeline {
  readonly windows: readonly Window[];
  readonly gaps: readonly Gap[];
  readonly marks: readonly Mark[];
}

export interface RestorableSpan extends Span {
  /** From this time on each shard has a snapshot that leads to the span. */
  readonly basedAtMs: number;
}

export function restorableSpans(
  contents: ArchiveContents,
  histories: ReplicationHistoryTree,
): RestorableSpan[] {
  return contents.summaries.flatMap(({ spans }) =>
    spans.flatMap((span) => {
      const basesMs = span.ends.map(
        (end) => histories.basesOf(histories.surviving(end)).at(0)?.atMs ?? Infinity,
      );
      const basedAtMs = maxOf(basesMs, 0);
      return basedAtMs > span.toMs ? [] : [{ ...span, basedAtMs, fromMs: Math.max(span.fromMs, basedAtMs) }];
    }),
  );
}

export function timelineOf(contents: ArchiveContents): Timeline {
  const histories = new ReplicationHistoryTree(contents);
  const backups = contents.manifests
    .filter(({ isWhole }) => isWhole)
    .map(({ atMs }) => ({ fromMs: atMs, toMs: atMs, basedAtMs: atMs }));
  const parts = [...restorableSpans(contents, histories), ...backups].sort((a, b) => a.fromMs - b.fromMs);
  const windows: { fromMs: number; toMs: number }[] = [];
  const gaps: Gap[] = [];
  for (const { fromMs, toMs, basedAtMs } of parts) {
    const last = windows.at(-1);
    if (last !== undefined && fromMs <= last.toMs) {
      last.toMs = Math.max(last.toMs, toMs);
      continue;
    }
    if (last !== undefined)
      gaps.push({ fromMs: last.toMs, toMs: fromMs, kind: basedAtMs <= last.toMs ? 'untimed' : 'missing' });
    windows.push({ fromMs, toMs });
  }
  return { windows, gaps, marks: marksOf(contents, histories) };
}

export function latestRestorePoint(contents: ArchiveContents): number | null {
  return timelineOf(contents).windows.at(-1)?.toMs ?? null;
}

export function restorePointAtOrBefore({ windows }: Timeline, atMs: number): number | null {
  const window = windows.findLast(({ fromMs }) => fromMs <= atMs);
  return window === undefined ? null : Math.min(window.toMs, atMs);
}

/**
 * The flush commands without duplicates. Two followers, or one before and after a failover, may have seen the same command, and the first
 * sighting counts.
 */
export function marksOf({ summaries }: ArchiveContents, histories: ReplicationHistoryTree): Mark[] {
  const seen = new Map<string, Mark[]>();
  const sorted = summaries.flatMap(({ marks }) => marks).sort((a, b) => a.atMs - b.atMs);
  return sorted.filter((mark) => {
    const key = `${mark.offset} ${mark.command}`;
    const alike = seen.get(key) ?? [];
    if (alike.some(({ replid }) => histories.sharedUntil(replid, mark.replid) > mark.offset)) return false;
    seen.set(key, [...alike, mark]);
    return true;
  });
}
