/**
 * Finds the shards that came back without their data. Later restore points are valid, but lack those keys, so they must not replace
 * the last one that has them. A source that is no cluster is one shard. Pure.
 */
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { Histories, type Contents } from './histories.js';
import { snapshotsOf, type StoredSnapshot } from './snapshots.js';
import type { SlotRanges, Span } from './types.js';

const ALL_SLOTS: SlotRanges = [[0, SLOT_COUNT - 1]];

export interface LostShard {
  /** The last restore point with the shard's data. */
  readonly lastMs: number;
  /** Its last snapshot, and its slots at that time. */
  readonly snapshotId: string;
  readonly slots: SlotRanges;
  /** The source is no cluster. */
  readonly isWholeSource: boolean;
}

/** Oldest first. A loss ends when a later snapshot of its slots has at least half as many keys again. */
export function lostShardsOf(contents: Contents): LostShard[] {
  const histories = new Histories(contents);
  const snapshots = contents.manifests.flatMap(snapshotsOf);
  const spans = contents.summaries.flatMap((summary) => summary.spans);
  const wholeTimesMs = contents.manifests.filter(({ isWhole }) => isWhole).map(({ atMs }) => atMs);
  const isRelated = ({ position }: StoredSnapshot, replid: string): boolean =>
    position !== null && histories.sharedUntil(position.replid, replid) >= 0;
  const isIn = (snapshot: StoredSnapshot, { ends }: Span): boolean =>
    ends.some(({ replid }) => isRelated(snapshot, replid));

  const lost: LostShard[] = [];
  const laterReplids = new Set<string>();
  for (const snapshot of snapshots.toReversed()) {
    const hasSuccessor = [...laterReplids].some((replid) => isRelated(snapshot, replid));
    if (snapshot.position !== null) laterReplids.add(snapshot.position.replid);
    if (hasSuccessor) continue;
    const lastSpan = spans
      .filter((span) => isIn(snapshot, span))
      .reduce<Span | null>((last, span) => (last !== null && last.toMs >= span.toMs ? last : span), null);
    const isOfWholeBackup = snapshot.slots !== null;
    // A stream may have keys that its snapshot lacks.
    if (lastSpan === null && !(isOfWholeBackup && (snapshot.keys ?? 0) > 0)) continue;
    const lastMs = Math.max(snapshot.atMs, lastSpan?.toMs ?? 0);
    const laterSpans = spans.filter(({ toMs }) => toMs > lastMs);
    if (laterSpans.length === 0 && !wholeTimesMs.some((atMs) => atMs > lastMs)) continue;
    // A shard that has given its slots away leaves no gap.
    if (laterSpans.some(({ fromMs }) => fromMs <= lastMs)) continue;
    const isWholeSource = slotsOf(snapshot) === ALL_SLOTS;
    // A single Redis server begins a new history at each restart, also with its data.
    if (isWholeSource && snapshots.find(({ atMs }) => atMs > lastMs)?.keys !== 0) continue;
    const isBack = snapshots.some(
      (later) =>
        later.atMs > lastMs && (lastSpan === null || !isIn(later, lastSpan)) && replaces(later, snapshot),
    );
    if (!isBack) lost.push({ lastMs, snapshotId: snapshot.id, slots: slotsOf(snapshot), isWholeSource });
  }
  return lost.sort((a, b) => a.lastMs - b.lastMs);
}

/** The distinct last restore points, oldest first. Shards that were lost together have the same one. */
export function lossTimesOf(shards: readonly LostShard[]): number[] {
  return [...new Set(shards.map(({ lastMs }) => lastMs))];
}

/** The subject of a sentence about shards that were lost together. */
export function describeLost(shards: readonly LostShard[]): string {
  if (shards.length > 1) return `${shards.length} shards`;
  return shards[0].isWholeSource ? 'the source' : 'a shard';
}

function slotsOf({ slots, ownedSlots }: StoredSnapshot): SlotRanges {
  return slots ?? ownedSlots ?? ALL_SLOTS;
}

/** Whether a snapshot has at least half of its share of the keys of an earlier one. */
function replaces(later: StoredSnapshot, earlier: StoredSnapshot): boolean {
  const slots = slotsOf(earlier);
  const share = overlapOf(slots, slotsOf(later)) / Math.max(1, overlapOf(slots, slots));
  const expectedKeys = share * (earlier.keys ?? 0);
  return expectedKeys > 0 && 2 * (later.keys ?? Infinity) >= expectedKeys;
}

function overlapOf(a: SlotRanges, b: SlotRanges): number {
  let count = 0;
  for (const [first, last] of a)
    for (const [from, to] of b) count += Math.max(0, Math.min(last, to) - Math.max(first, from) + 1);
  return count;
}
