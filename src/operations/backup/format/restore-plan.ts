/** Finds the snapshots and the pieces of the stream that make up the data at a point in time. */
import type { DatasetLabel } from '../../../replication/dataset/identity.js';
import { BackupError } from '../errors.js';
import { inParallel } from '../../../base/platform/concurrent-map.js';
import type { BackupLocation } from '../backup-location.js';
import { MAX_CONCURRENT_READS, readListed, type Catalog, type Problem } from './catalog.js';
import { cutAt, type ShardCut } from './point-in-time-offsets.js';
import { ReplicationHistoryTree, type Step } from './replication-history-tree.js';
import { SEGMENT_NAME, SEGMENTS } from './object-names.js';
import { readPiece, readSegment, type Segment, type StoredPiece } from './replication-stream-segments.js';
import { snapshotsOf, type StoredSnapshot } from './snapshots.js';
import { restorePointAtOrBefore, restorableSpans, timelineOf, type Gap } from './restore-point-timeline.js';
import type { Silence, SlotRanges, Summary } from './types.js';

/** One dataset to restore: load the snapshot, apply the steps as a replica would, and keep the keys of the slots. */
export interface PlanPart {
  readonly snapshot: StoredSnapshot;
  /** The pieces of the stream to apply. They begin in the database that the snapshot's field `repl-stream-db` names. */
  readonly steps: readonly Step<StoredPiece>[];
  /** The slots to keep; null for all keys. */
  readonly slots: SlotRanges | null;
  /** Bytes of writes that are left out, because a failover has lost them. */
  readonly lostBytes: number;
}

export interface RestorePlan {
  /** The point in time of the data. It is before the requested time if that is in a gap or after the newest restore point. */
  readonly atMs: number;
  /** The gap that contains the requested time. */
  readonly gap: Gap | null;
  /** Two parts share a slot only while it moves. If both have a key, the earlier part wins. */
  readonly parts: readonly PlanPart[];
  /** The id of the users and settings at that time, if the source was a group. */
  readonly access?: string;
  /** The dataset and the branch at that time, if the source was a group. */
  readonly label: DatasetLabel | null;
  readonly silent?: Silence;
}

/**
 * Plans the newest restore point at or before a time. It reads the headers of segments, and no data.
 * @param untilMs Infinity for the newest restore point
 * @throws BackupError
 */
export async function planRestore(
  location: BackupLocation,
  catalog: Catalog,
  untilMs: number,
): Promise<RestorePlan> {
  const timeline = timelineOf(catalog);
  const atMs = restorePointAtOrBefore(timeline, untilMs);
  if (atMs === null) {
    const first = timeline.windows.at(0);
    const reason =
      first === undefined
        ? 'no complete backup'
        : `no restore point before ${new Date(first.fromMs).toISOString()}`;
    throw (
      catalog.problems.at(0)?.error ?? new BackupError('NO_MOMENT', `${location.description} has ${reason}.`)
    );
  }
  const gap = timeline.gaps.find(({ fromMs, toMs }) => fromMs < untilMs && untilMs < toMs) ?? null;
  const backup = catalog.manifests.find((manifest) => manifest.isWhole && manifest.atMs === atMs);
  if (backup !== undefined) {
    const parts = snapshotsOf(backup).map((snapshot) => ({ snapshot, steps: [], slots: null, lostBytes: 0 }));
    return { atMs, gap, parts, access: backup.access?.id, label: backup.identity?.label ?? null };
  }

  const histories = new ReplicationHistoryTree(catalog);
  const segments = new SegmentReader(location, catalog, atMs);
  const span = restorableSpans(catalog, histories).find(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
  const near = await segments.of(({ spans }) =>
    spans.some(({ period, fromMs, toMs }) => period === span?.period && fromMs <= atMs && atMs <= toMs),
  );
  const checkpoints = near
    .flatMap((segment) => segment.checkpoints)
    .filter(({ period }) => period === span?.period);
  const before = checkpoints.findLast((checkpoint) => checkpoint.atMs <= atMs);
  const next = checkpoints.find((checkpoint) => checkpoint.atMs > atMs);
  const isBracketed = before !== undefined && near.some((segment) => brackets(segment, before.period, atMs));
  if (!isBracketed) throw segments.missingError(`the segment of ${new Date(atMs).toISOString()}`);

  // Bytes that arrive before their checkpoint may be in an earlier segment.
  const arrived = await segments.of(({ ranges }) =>
    ranges.some((range) =>
      before.shards.some(
        ({ replid, offset }) => range.replid === replid && range.from <= offset && offset < range.to,
      ),
    ),
  );
  const pieces = [...new Set([...near, ...arrived])].flatMap((segment) => segment.pieces);
  const earlier = catalog.summaries.flatMap(({ spans }) =>
    spans.flatMap(({ toMs, ends }) => (toMs <= atMs ? ends : [])),
  );
  const evidence = { histories, pieces, marks: timeline.marks, earlier };
  const hasBases = (parts: ShardCut[]): boolean =>
    parts.every(({ position }) => histories.basesOf(position).length > 0);
  let cut = cutAt(atMs, before, next, evidence);
  // At the start of a window a snapshot may be a little ahead of the last checkpoint.
  if (!hasBases(cut) && next !== undefined) cut = cutAt(atMs, next, undefined, evidence);

  const parts: PlanPart[] = [];
  for (const { position, slots, lostBytes } of cut) {
    const bases = histories.basesOf(position);
    // A later snapshot of an idle server has the same data, but may need another key.
    const snapshot = bases.findLast((base) => base.atMs <= atMs) ?? bases.at(-1);
    if (snapshot === undefined) throw segments.missingError(`a snapshot of history ${position.replid}`);
    const from = snapshot.position.offset;
    const onPath = await segments.of(({ ranges }) =>
      ranges.some((range) => histories.isOnPath(range, from, position)),
    );
    const steps = histories.steps(
      onPath.flatMap((segment) => segment.pieces),
      from,
      position,
    );
    const reached = steps.at(-1)?.to ?? from;
    if (reached < position.offset)
      throw segments.missingError(`the stream of history ${position.replid} after offset ${reached}`);
    parts.push({ snapshot, steps, slots, lostBytes });
  }
  return {
    atMs,
    gap,
    parts,
    access: before.access,
    label: span?.identity?.label ?? null,
    silent: before.silent,
  };
}

/** The verified bytes of the stream after a part's snapshot. */
export async function* readSteps(location: BackupLocation, steps: PlanPart['steps']): AsyncIterable<Buffer> {
  const readAhead = 4;
  for (let at = 0; at < steps.length; at += readAhead) {
    yield* await inParallel(steps.slice(at, at + readAhead), readAhead, async ({ range, from, to }) =>
      (await readPiece(location, range)).subarray(from - range.from, to - range.from),
    );
  }
}

function brackets({ checkpoints }: Segment, period: string, atMs: number): boolean {
  const times = checkpoints
    .filter((checkpoint) => checkpoint.period === period)
    .map((checkpoint) => checkpoint.atMs);
  return times.some((time) => time <= atMs) && times.some((time) => time >= atMs);
}

/** Reads the headers of the segments behind summaries, each once. */
class SegmentReader {
  private readonly known = new Map<string, Segment | null>();
  private readonly problems: Problem[] = [];
  private readonly listings = new Map<Summary, string[]>();

  constructor(
    private readonly location: BackupLocation,
    private readonly catalog: Catalog,
    private readonly wantedMs: number,
  ) {}

  async of(isWanted: (summary: Summary) => boolean): Promise<Segment[]> {
    const { location, catalog, known } = this;
    const names = new Set<string>();
    for (const [at, summary] of catalog.summaries.entries()) {
      if (!isWanted(summary)) continue;
      for (const name of at < catalog.indexCount ? await this.namesIn(summary) : [summary.through])
        names.add(name);
    }
    const read = (name: string): Promise<Segment> => readSegment(location, catalog.archive, name);
    const segments = await inParallel([...names].sort(), MAX_CONCURRENT_READS, async (name) => {
      if (!known.has(name)) known.set(name, await readListed(location, name, read, this.problems));
      return known.get(name) ?? null;
    });
    return segments.filter((segment) => segment !== null);
  }

  /** The error for something that the catalog lists, but that is missing. */
  missingError(thing: string): BackupError {
    const { code, message } =
      this.problems.at(0)?.error ??
      new BackupError('MISSING', `${this.location.description} lacks ${thing}.`);
    const intact = this.catalog.manifests.findLast(({ isWhole, atMs }) => isWhole && atMs <= this.wantedMs);
    const path =
      intact === undefined ? '' : ` With --until you can choose ${new Date(intact.atMs).toISOString()}.`;
    return new BackupError(code, message + path);
  }

  private async namesIn(index: Summary): Promise<string[]> {
    const names =
      this.listings.get(index) ?? (await this.location.list(SEGMENTS, index.after, index.through));
    this.listings.set(index, names);
    return names.filter((name) => SEGMENT_NAME.test(name));
  }
}
