/** Deletes the objects of an archive that have expired, and writes its indexes. Any step may be interrupted and repeated. */
import type { Catalog } from '../format/catalog.js';
import { encodeDocument } from '../format/documents.js';
import {
  idIn,
  indexName,
  manifestName,
  SEGMENT_NAME,
  SEGMENTS,
  snapshotName,
  SNAPSHOTS,
} from '../format/names.js';
import { joinSummaries } from '../format/summaries.js';
import { inParallel } from '../in-parallel.js';
import type { Place } from '../places/place.js';
import { expiredOf } from './retention.js';

const REMOVALS_AT_ONCE = 8;
/** Files without a manifest belong to a backup that is under way, or that was cut off. */
const ABANDONED_AFTER_MS = 24 * 3_600_000;
/** A second follower may still store segments with the names of this last time. */
const INDEX_DELAY_MS = 60_000;
const LEAST_INDEXED = 100;
const MOST_INDEXED = 600;

export interface Deletions {
  readonly snapshots: number;
  readonly segments: number;
  /** The catalog without them. */
  readonly catalog: Catalog;
}

/** @throws BackupError */
export async function deleteExpired(
  place: Place,
  found: Catalog,
  nowMs: number,
  keepMs: number,
): Promise<Deletions> {
  const removeAll = (names: readonly string[]) =>
    inParallel(names, REMOVALS_AT_ONCE, (name) => place.remove(name));
  const names = await place.list(SNAPSHOTS);
  const present = new Set(names);
  // A snapshot whose file is lost must not replace an older one.
  const whole = found.manifests.filter(({ id, files }) =>
    files.every(({ name }) => present.has(snapshotName(id, name))),
  );
  const expired = expiredOf({ manifests: whole, summaries: found.summaries }, nowMs - keepMs);
  for (const { id, files } of expired.manifests) {
    await place.remove(manifestName(id));
    await removeAll(files.map(({ name }) => snapshotName(id, name)));
  }
  const indexes = new Set(found.summaries.slice(0, found.indexCount));
  const loose = expired.summaries.filter((summary) => !indexes.has(summary));
  let segments = (await removeAll(loose.map(({ through }) => through))).length;
  for (const index of expired.summaries.filter((summary) => indexes.has(summary))) {
    const listed = await place.list(SEGMENTS, index.after, index.through);
    segments += (await removeAll(listed.filter((name) => SEGMENT_NAME.test(name)))).length;
    await place.remove(indexName(index.through));
    indexes.delete(index);
  }
  const isAbandoned = (name: string): boolean => {
    const { id, atMs } = idIn(name) ?? { id: '', atMs: Infinity };
    return (
      atMs < nowMs - ABANDONED_AFTER_MS &&
      name.startsWith(snapshotName(id, '')) &&
      !present.has(manifestName(id))
    );
  };
  await removeAll(names.filter((name) => name.endsWith('.rdb') && isAbandoned(name)));
  await place.removeAbandoned(SNAPSHOTS, nowMs - ABANDONED_AFTER_MS);

  const gone = new Set([...expired.manifests, ...expired.summaries]);
  const catalog = {
    ...found,
    manifests: whole.filter((manifest) => !gone.has(manifest)),
    summaries: found.summaries.filter((summary) => !gone.has(summary)),
    indexCount: indexes.size,
  };
  return { snapshots: expired.manifests.length, segments, catalog };
}

/** @throws BackupError */
export async function writeIndexes(
  place: Place,
  { archive, summaries, indexCount }: Catalog,
  nowMs: number,
): Promise<void> {
  let after = summaries[indexCount - 1]?.through ?? '';
  const loose = summaries
    .slice(indexCount)
    .filter(({ through }) => through > after && (idIn(through)?.atMs ?? Infinity) < nowMs - INDEX_DELAY_MS);
  for (let at = 0; at + LEAST_INDEXED <= loose.length; at += MOST_INDEXED) {
    const joined = joinSummaries(loose.slice(at, at + MOST_INDEXED));
    const index = { ...joined, after: after === '' ? joined.after : after };
    await place.create(indexName(index.through), encodeDocument('index', archive, index));
    after = index.through;
  }
}
