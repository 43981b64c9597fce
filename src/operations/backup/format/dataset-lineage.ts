/**
 * The states of datasets that an archive can restore, and those among them whose writes no later state has. Pure.
 *
 * Servers forget old replication histories, so the writes of a state are traced from one state to the next.
 */
import { compareDatasets, type Comparison } from '../../../replication/dataset/dataset-comparison.js';
import type { DatasetIdentity, ShardPosition } from '../../../replication/dataset/identity.js';
import { ReplicationHistoryTree } from './replication-history-tree.js';
import { hasNote } from './marker-objects.js';
import { identityOfBackup, identityOfSpan } from './backup-dataset-identity.js';
import { isMidRestore } from './snapshots.js';
import { restorableSpans } from './restore-point-timeline.js';
import type { Manifest, SlotRanges, Span, ArchiveContents } from './types.js';

/** A restore sets its marker key right after it has begun its branch, which the next checkpoint shows. */
const BRANCH_NOTICE_MS = 3000;

/** A complete backup, or a period of the stream, in which each restore point has the writes of the earlier ones. */
export interface Stage {
  readonly fromMs: number;
  readonly lastMs: number;
  readonly first: DatasetIdentity;
  readonly last: DatasetIdentity;
  /** The backup, or the last snapshot that the period continues. */
  readonly manifest: Manifest;
  readonly masters: readonly string[];
}

/** The last restore point with writes that later ones lack, or are not known to have. */
export interface Loss extends Comparison {
  readonly lastMs: number;
  readonly identity: DatasetIdentity;
  /** The shards that have the lost writes. */
  readonly shards: readonly ShardPosition[];
  /** The slots of the affected shards; null if all shards are affected, or the archive does not record them. */
  readonly slots: SlotRanges | null;
  /** A later restore has replaced these data, or has brought them back. */
  readonly isSettled: boolean;
  /** The operator has deleted the lost data, so retention no longer keeps them. */
  readonly isDeleted: boolean;
}

/** In the order of the stages' ends. */
export function stagesOf(contents: ArchiveContents): Stage[] {
  const histories = new ReplicationHistoryTree(contents);
  const periods = new Map<string, { first: Span; last: Span }>();
  for (const span of restorableSpans(contents, histories)) {
    const { first = span, last = span } = periods.get(span.period) ?? {};
    periods.set(span.period, {
      first: span.fromMs < first.fromMs ? span : first,
      last: span.toMs >= last.toMs ? span : last,
    });
  }
  const streams = [...periods.values()].flatMap(({ first, last }) => {
    const ids = last.ends.map((end) => histories.basesOf(histories.surviving(end)).at(-1)?.id);
    const manifest = contents.manifests.findLast(({ id }) => ids.includes(id));
    if (manifest === undefined) return [];
    return {
      fromMs: first.fromMs,
      lastMs: last.toMs,
      first: first.firstIdentity ?? identityOfSpan(first, histories),
      last: identityOfSpan(last, histories),
      manifest,
      masters: last.ends.map(({ master }) => master),
    };
  });
  const backups = contents.manifests
    .filter((manifest) => manifest.isWhole && !isMidRestore(manifest))
    .map((manifest) => {
      const { atMs, origin } = manifest;
      const identity = identityOfBackup(manifest, histories);
      return {
        fromMs: atMs,
        lastMs: atMs,
        first: identity,
        last: identity,
        manifest,
        masters: origin?.masters ?? [],
      };
    });
  return [...backups, ...streams].sort((a, b) => a.lastMs - b.lastMs);
}

/** The data losses, oldest first. The newest stage is no loss, and neither is one without keys. */
export function lossesOf(contents: ArchiveContents, stages = stagesOf(contents)): Loss[] {
  const restoreStartsMs = contents.summaries
    .flatMap(({ restores }) => restores ?? [])
    .flatMap(({ atMs, isEnd }) => (isEnd ? [] : atMs));
  return stages.slice(0, -1).flatMap((stage, at) => {
    for (let next = at + 1; next < stages.length; next++) if (continues(stages[next], stage)) return [];
    const later = stages.slice(at + 1);
    const { last: identity } = stage;
    const next = later[0].first;
    const verdicts = identity.shards.map((shard) => ({ shard, ...compareShard(next, identity, shard) }));
    const lost = verdicts.filter(({ relation, shard }) => relation !== 'contains' && shard.keyCount !== 0);
    if (lost.length === 0 && identity.shards.length > 0) return [];
    const { relation, reason } =
      lost.find((verdict) => verdict.relation !== 'unknown') ?? lost.at(0) ?? compareDatasets(next, identity);
    const shards = lost.map(({ shard }) => shard);
    const slots = shards.flatMap((shard) => shard.slots ?? []).sort(([a], [b]) => a - b);
    const isReplaced = isRestoredOver(next, identity);
    const startMs = restoreStartsMs.find(
      (atMs) => isReplaced && atMs > Math.max(stage.fromMs, stage.lastMs - BRANCH_NOTICE_MS),
    );
    const lastMs = Math.min(stage.lastMs, (startMs ?? Infinity) - 1);
    return {
      lastMs,
      identity,
      relation,
      reason,
      shards,
      slots: slots.length > 0 && verdicts.some((verdict) => verdict.relation === 'contains') ? slots : null,
      isSettled:
        isReplaced ||
        hasNote(contents, 'restored', lastMs) ||
        later.some(({ first }) => isRestoredFrom(first, identity)),
      isDeleted: hasNote(contents, 'deleted', lastMs),
    };
  });
}

/** The losses whose restore points retention spares. */
export function sparedLosses(contents: ArchiveContents): Loss[] {
  return lossesOf(contents).filter(({ isDeleted }) => !isDeleted);
}

function continues(later: Stage, stage: Stage): boolean {
  const relations = [later.first, later.last].map((each) => compareDatasets(each, stage.last).relation);
  if (relations.includes('contains')) return true;
  // Positions do not show that moved slots have arrived, but a stream without a break has all their keys.
  const isUnbroken = later.fromMs <= stage.lastMs && later.fromMs < later.lastMs;
  return isUnbroken && compareDatasets(later.last, withoutSlots(stage.last)).relation === 'contains';
}

/** Compares a shard with those that have its slots now, because only they show whether it came back empty. */
function compareShard(next: DatasetIdentity, { label }: DatasetIdentity, shard: ShardPosition): Comparison {
  const heirs = next.shards.filter(({ slots }) => overlap(slots, shard.slots));
  const comparison = compareDatasets(next, { label, shards: [shard] });
  if (comparison.relation !== 'unknown' || heirs.length === 0) return comparison;
  const branch = next.label?.branch;
  if (branch?.cause === 'accept-loss' && branch.id !== label?.branch.id)
    return { relation: 'lacks-writes', reason: '`accept-loss` has given it a new history' };
  return compareDatasets({ ...next, shards: heirs }, { label, shards: [shard] });
}

/** An identity without slots, to check whether the same shards have continued, whichever slots they have. */
export function withoutSlots({ label, shards }: DatasetIdentity): DatasetIdentity {
  const withData = shards.filter(({ slots, keyCount }) => slots?.length !== 0 || keyCount !== 0);
  return { label, shards: withData.map((shard) => ({ ...shard, slots: [], keyCount: undefined })) };
}

export function overlap(first: SlotRanges | null, second: SlotRanges | null): boolean {
  if (first === null || second === null) return true;
  return first.some(([from, to]) => second.some(([start, end]) => from <= end && start <= to));
}

function isRestoredOver({ label }: DatasetIdentity, earlier: DatasetIdentity): boolean {
  return (
    label?.branch.cause === 'restore' &&
    label.id === earlier.label?.id &&
    label.branch.number > earlier.label.branch.number
  );
}

function isRestoredFrom({ label }: DatasetIdentity, backup: DatasetIdentity): boolean {
  return label?.branch.cause === 'restore' && label.branch.origin?.branch === backup.label?.branch.id;
}
