/** Deletes the objects of an archive that have expired, and writes its indexes. Any step may be interrupted and repeated. */
import { hasCode } from '../errors.js';
import { MAX_CONCURRENT_READS, snapshotProblem, type Catalog } from '../format/catalog.js';
import { encodeDocument } from '../format/documents.js';
import { holdsIn } from '../format/retention-holds.js';
import {
  ACCESS,
  idIn,
  indexName,
  manifestName,
  SEGMENT_NAME,
  SEGMENTS,
  snapshotName,
  SNAPSHOTS,
} from '../format/object-names.js';
import { systemOf } from '../format/snapshots.js';
import { joinSummaries } from '../format/segment-summaries.js';
import type { Manifest, Summary } from '../format/types.js';
import { inParallel } from '../../../base/platform/concurrent-map.js';
import type { BackupLocation } from '../backup-location.js';
import { expiredAccess, expiredOf, type Retention } from './retention.js';

const MAX_CONCURRENT_REMOVALS = 8;
/** Files without a manifest belong to a backup that is in progress, or that was interrupted. */
const ABANDONED_AFTER_MS = 24 * 3_600_000;
/** Segments younger than this are not indexed, because a second follower may still store some with names from that time. */
const INDEX_DELAY_MS = 60_000;
const MIN_SEGMENTS_PER_INDEX = 100;
const MAX_SEGMENTS_PER_INDEX = 600;
/** After this many refused deletions in a directory, the others are skipped until the next run. */
const MAX_REFUSALS = 3;

export interface Deletions {
  readonly snapshots: number;
  readonly segments: number;
  /** The catalog without the deleted objects. */
  readonly catalog: Catalog;
  /** Describes the deletions that have failed. They do not stop the others. */
  readonly refusal: string | null;
}

/** A warning if a deletion has shown that the bucket keeps versions. */
export function versionsWarning(location: BackupLocation): string | null {
  if (location.keepsVersions?.() !== true) return null;
  return (
    `${location.description} keeps old versions, so --keep frees no space by itself. ` +
    'The bucket needs a lifecycle rule with NoncurrentVersionExpiration and ExpiredObjectDeleteMarker; at B2, "Keep only the last version"'
  );
}

/** Deletes the objects that a deployment has written into another one's location, so that no restore uses them. */
export async function withdraw(
  location: BackupLocation,
  { manifests }: Catalog,
  system: string,
  writer: string,
): Promise<void> {
  for (const { id, files } of manifests.filter((manifest) => systemOf(manifest) === system)) {
    await location.remove(manifestName(id));
    for (const { name } of files) await location.remove(snapshotName(id, name));
  }
  for (const name of [...(await location.list(SEGMENTS)), ...(await location.list(ACCESS))])
    if (idIn(name)?.writer === writer) await location.remove(name);
}

export function removeUnfinished(location: BackupLocation, nowMs: number): Promise<void> {
  return location.removeAbandoned(SNAPSHOTS, nowMs - ABANDONED_AFTER_MS);
}

/** @param retention `abandonedMs`: files without a manifest that began before this time are deleted */
export async function deleteExpired(
  location: BackupLocation,
  found: Catalog,
  retention: Retention & { readonly abandonedMs?: number },
): Promise<Deletions> {
  const { abandonedMs = retention.nowMs - ABANDONED_AFTER_MS } = retention;
  const refusals = new Map<string, number>();
  let refusal: string | null = null;
  const refuse = (error: unknown): false => {
    if (!hasCode(error, 'PLACE')) throw error;
    refusal ??= `Expired backups cannot be deleted, and are kept: ${error.message}`;
    return false;
  };
  const remove = async (name: string): Promise<boolean> => {
    const directory = name.slice(0, name.lastIndexOf('/'));
    if ((refusals.get(directory) ?? 0) >= MAX_REFUSALS) return false;
    const isRemoved = await location.remove(name).then(() => true, refuse);
    if (!isRemoved) refusals.set(directory, (refusals.get(directory) ?? 0) + 1);
    return isRemoved;
  };
  const removeAll = (names: readonly string[]) => inParallel(names, MAX_CONCURRENT_REMOVALS, remove);
  const names = await location.list(SNAPSHOTS);
  const present = new Set(names);
  // A snapshot whose file is lost or truncated must not replace an older one. A failed read is no evidence of that.
  const problems = await inParallel(found.manifests, MAX_CONCURRENT_READS, (manifest) =>
    snapshotProblem(location, manifest),
  );
  const intact = found.manifests.filter(
    ({ id }, at) =>
      present.has(manifestName(id)) && (problems[at] === null || problems[at].error.code === 'PLACE'),
  );
  const expired = expiredOf({ ...found, manifests: intact }, retention);
  const gone = new Set<Manifest | Summary>();
  const holds = holdsIn(names, retention.nowMs);
  await removeAll(holds.expired);
  // The remains of a snapshot with a lost file are deleted when they have expired, and a later backup with keys is intact.
  const remains = found.manifests.filter(
    (manifest) =>
      !intact.includes(manifest) &&
      systemOf(manifest) === retention.system &&
      manifest.atMs < retention.nowMs - (retention.keepMs ?? Infinity) &&
      intact.some(({ atMs, files }) => atMs > manifest.atMs && files.some(({ keys }) => keys !== 0)),
  );
  for (const manifest of [...expired.manifests, ...remains]) {
    if (holds.held.has(manifest.id) || !(await remove(manifestName(manifest.id)))) continue;
    gone.add(manifest);
    // Skip a snapshot that a restore has begun to hold since the listing. Its files are deleted later, as abandoned ones.
    if (holdsIn(await location.list(snapshotName(manifest.id, '')), retention.nowMs).held.size > 0) continue;
    await removeAll(manifest.files.map(({ name }) => snapshotName(manifest.id, name)));
  }
  const snapshots = gone.size;
  const summaries = expired.summaries(expired.manifests.filter((manifest) => !gone.has(manifest)));
  const indexes = new Set(found.summaries.slice(0, found.indexCount));
  const loose = summaries.filter((summary) => !indexes.has(summary));
  (await removeAll(loose.map(({ through }) => through))).forEach(
    (isGone, at) => isGone && gone.add(loose[at]),
  );
  let segments = gone.size - snapshots;
  for (const index of summaries.filter((summary) => indexes.has(summary))) {
    const listed = await location.list(SEGMENTS, index.after, index.through);
    const outcomes = await removeAll(listed.filter((name) => SEGMENT_NAME.test(name)));
    segments += outcomes.filter(Boolean).length;
    if (outcomes.includes(false) || !(await remove(indexName(index.through)))) continue;
    gone.add(index);
    indexes.delete(index);
  }
  const isAbandoned = (name: string): boolean => {
    const { id, atMs } = idIn(name) ?? { id: '', atMs: Infinity };
    return (
      atMs < abandonedMs &&
      name.startsWith(snapshotName(id, '')) &&
      !present.has(manifestName(id)) &&
      !holds.held.has(id)
    );
  };
  await removeAll(names.filter((name) => /\.rdb(\.age)?$/.test(name) && isAbandoned(name)));
  await location.removeAbandoned(SNAPSHOTS, abandonedMs).catch(refuse);

  const catalog = {
    ...found,
    manifests: intact.filter((manifest) => !gone.has(manifest)),
    summaries: found.summaries.filter((summary) => !gone.has(summary)),
    indexCount: indexes.size,
  };
  if (retention.keepMs !== null)
    await removeAll(expiredAccess(await location.list(ACCESS), catalog, retention.system));
  return { snapshots, segments, catalog, refusal };
}

export async function writeIndexes(
  location: BackupLocation,
  { archive, summaries, indexCount, problems }: Catalog,
  nowMs: number,
): Promise<void> {
  let after = summaries[indexCount - 1]?.through ?? '';
  const loose = summaries
    .slice(indexCount)
    .filter(({ through }) => through > after && (idIn(through)?.atMs ?? Infinity) < nowMs - INDEX_DELAY_MS);
  // An index would hide a segment that could not be read this time, so such a segment stays between two indexes.
  const unread = problems.flatMap(({ name, error }) =>
    error.code === 'PLACE' && name.startsWith(SEGMENTS) ? name : [],
  );
  while (loose.length >= MIN_SEGMENTS_PER_INDEX) {
    if (after === '' || unread.some((name) => after < name && name < loose[0].through))
      after = loose[0].after;
    const next =
      unread
        .filter((name) => name > loose[0].through)
        .sort()
        .at(0) ?? '~';
    const batch = loose.splice(
      0,
      Math.min(MAX_SEGMENTS_PER_INDEX, loose.filter(({ through }) => through < next).length),
    );
    const index = { ...joinSummaries(batch), after };
    await location.create(indexName(index.through), encodeDocument(location.hash, 'index', archive, index));
    after = index.through;
  }
}
