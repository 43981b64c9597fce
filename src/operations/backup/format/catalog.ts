/** Reads the catalog of a backup location: its manifests, its indexes, and the headers of the segments without an index. */
import type { Platform } from '../../../base/platform/platform.js';
import { UNLISTED } from '../../../base/platform/backup-storage.js';
import { BackupError, hasCode } from '../errors.js';
import { inParallel } from '../../../base/platform/concurrent-map.js';
import type { BackupLocation } from '../backup-location.js';
import { encodeDocument, readDocument } from './documents.js';
import {
  ARCHIVE_NAME,
  INDEX_NAME,
  INDEXES,
  MANIFEST_NAME,
  manifestName,
  NOTES,
  SEGMENT_NAME,
  SEGMENTS,
  snapshotName,
  SNAPSHOTS,
} from './object-names.js';
import { readSegment } from './replication-stream-segments.js';
import { checkSize, readManifest, snapshotsOf } from './snapshots.js';
import { summaryOf } from './segment-summaries.js';
import type { Archive, Manifest, SourceDescription, Summary, ArchiveContents } from './types.js';

export const MAX_CONCURRENT_READS = 16;

export interface Catalog extends ArchiveContents, Archive {
  /** How many of the summaries, from the first on, are indexes. Each of the others describes one segment. */
  readonly indexCount: number;
  /** Objects that are left out, because they are unreadable, corrupt, foreign or of a later version. */
  readonly problems: readonly Problem[];
}

export interface Problem {
  readonly name: string;
  readonly error: BackupError;
}

/** Finds the archive even without archive.json, which a bucket's lifecycle rule deletes first because it is the oldest object. */
async function findArchive(location: BackupLocation, problems: Problem[]): Promise<Archive> {
  try {
    return await readArchive(location, problems);
  } catch (error) {
    const standIn = hasCode(error, 'MISSING') ? await archiveInManifests(location) : null;
    if (standIn === null) throw error;
    return standIn;
  }
}

/** Reads archive.json, or derives it from the manifests if it is corrupt or unreadable. */
export async function readArchive(location: BackupLocation, problems: Problem[] = []): Promise<Archive> {
  const read = async (name: string): Promise<Archive> => {
    const { archive, createdAtMs, source } = await readDocument(location, 'archive', null, name);
    return { archive, createdAtMs, source };
  };
  const found = await readListed(location, ARCHIVE_NAME, read, problems);
  if (found !== null) return found;
  const error = problems.at(-1)?.error;
  if (error === undefined)
    throw new BackupError('MISSING', `${location.description} has no backups: ${ARCHIVE_NAME} is missing.`);
  const standIn =
    error.code === 'DAMAGED' || error.code === 'PLACE' ? await archiveInManifests(location) : null;
  if (standIn === null) throw error;
  return standIn;
}

/**
 * Starts an archive, or continues that of the same deployment. A lost archive.json gets its id back, because a new one would make all
 * remaining objects foreign.
 * @param formerId the id that the location had before, if the caller knows it
 * @throws BackupError
 */
export async function openArchive(
  { clock, random }: Pick<Platform, 'clock' | 'random'>,
  location: BackupLocation,
  source: SourceDescription,
  formerId?: string,
): Promise<Archive> {
  const found = await readArchive(location).catch(async (error: unknown) => {
    if (!hasCode(error, 'MISSING')) throw error;
    const former = await archiveInManifests(location);
    const content = { createdAtMs: clock.nowMs(), source: former?.source ?? source };
    const id = former?.archive ?? formerId ?? random.hex(32);
    await location.create(ARCHIVE_NAME, encodeDocument(location.hash, 'archive', id, content));
    return await readArchive(location);
  });
  const { kind, name } = found.source;
  const isOtherName = name !== null && source.name !== null && name !== source.name;
  if ((kind === 'cluster') !== (source.kind === 'cluster') || isOtherName) {
    const owner = name === null ? `a ${kind}` : `the group ${name}`;
    throw new BackupError(
      'FOREIGN',
      `${location.description} holds the backups of ${owner}. Use a separate location for each deployment.`,
    );
  }
  return found;
}

/** The archive according to the newest readable manifest. */
async function archiveInManifests(location: BackupLocation): Promise<Archive | null> {
  const read = async (name: string): Promise<Archive> => {
    const { archive, atMs, origin, isWhole, files } = await readDocument(location, 'manifest', null, name);
    const isCluster = !isWhole || files.some(({ slots }) => slots !== null);
    return {
      archive,
      createdAtMs: atMs,
      source: { kind: origin?.kind ?? (isCluster ? 'cluster' : 'server'), name: origin?.name ?? null },
    };
  };
  for (const name of (await location.list(SNAPSHOTS)).reverse()) {
    const found = MANIFEST_NAME.test(name) ? await readListed(location, name, read, []) : null;
    if (found !== null) return found;
  }
  return null;
}

export async function readCatalog(location: BackupLocation): Promise<Catalog> {
  const problems: Problem[] = [];
  const identity = await findArchive(location, problems);
  const { archive } = identity;
  const readAll = async <Item>(names: string[], read: (name: string) => Promise<Item>): Promise<Item[]> => {
    const items = await inParallel(names, MAX_CONCURRENT_READS, (name) =>
      readListed(location, name, read, problems),
    );
    return items.filter((item) => item !== null);
  };
  const list = async (
    directory: string,
    pattern: RegExp,
    after?: string,
    through?: string,
  ): Promise<string[]> => {
    const names = await location.list(directory, after, through);
    for (const name of names.filter((listed) => listed.endsWith(`/${UNLISTED}`)))
      problems.push({
        name,
        error: new BackupError('PLACE', `${location.description}/${name}: Permission denied`),
      });
    return names.filter((name) => pattern.test(name));
  };

  const indexes = await readAll(await list(INDEXES, INDEX_NAME), (name) =>
    readDocument(location, 'index', archive, name),
  );
  // The segments of a lost index are read one by one.
  const hasHole =
    problems.length > 0 || indexes.some(({ after }, at) => at > 0 && after > indexes[at - 1].through);
  const listFrom = hasHole ? '' : indexes.at(-1)?.through;
  const early =
    hasHole || indexes.length === 0 ? [] : await list(SEGMENTS, SEGMENT_NAME, '', indexes[0].after);
  const names = withoutIndexed([...early, ...(await list(SEGMENTS, SEGMENT_NAME, listFrom))], indexes);
  const loose = await readAll(names, async (name) =>
    summaryOf(name, justBefore(name), await readSegment(location, archive, name)),
  );
  const summaries = [...indexes, ...loose];
  const manifests = await readAll(await list(SNAPSHOTS, MANIFEST_NAME), (name) =>
    readManifest(location, archive, name),
  );
  const notes = await location.list(NOTES);
  return { ...identity, manifests, summaries, notes, indexCount: indexes.length, problems };
}

/** The catalog from which listings, restores and followers derive the restore points. */
export async function readRestorable(location: BackupLocation): Promise<Catalog> {
  return await withIntactSnapshots(location, await readCatalog(location));
}

/** Turns each backup with a missing, unreadable or truncated file into a problem of the catalog. */
export async function withIntactSnapshots(location: BackupLocation, catalog: Catalog): Promise<Catalog> {
  const problems = [...catalog.problems];
  const isIntact = async (manifest: Manifest): Promise<boolean> => {
    const problem = await snapshotProblem(location, manifest);
    if (problem === null) return true;
    // Retention may have deleted the backup since the catalog was read. It deletes the manifest first.
    if ((await location.list(snapshotName(manifest.id, ''))).includes(manifestName(manifest.id)))
      problems.push(problem);
    return false;
  };
  const verdicts = await inParallel(catalog.manifests, MAX_CONCURRENT_READS, isIntact);
  return { ...catalog, manifests: catalog.manifests.filter((_, at) => verdicts[at]), problems };
}

/** Why a backup cannot be restored, as far as the sizes of its files show that; null if it is intact. */
export async function snapshotProblem(location: BackupLocation, manifest: Manifest): Promise<Problem | null> {
  for (const file of snapshotsOf(manifest)) {
    try {
      await checkSize(location, file);
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      return { name: snapshotName(file.id, file.name), error };
    }
  }
  return null;
}

/** A text that sorts between a segment's name and all smaller names. */
function justBefore(name: string): string {
  return name.slice(0, -1);
}

/** Null if retention has deleted the object since the listing, or if it has a problem. */
export async function readListed<Item>(
  location: BackupLocation,
  name: string,
  read: (name: string) => Promise<Item>,
  problems: Problem[],
): Promise<Item | null> {
  try {
    return await read(name);
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    if (error.code === 'PLACE') await expectStorageResponds(location, error);
    if (error.code !== 'MISSING') problems.push({ name, error });
    return null;
  }
}

/**
 * Checks that the storage still responds, because only then does a failure concern a single object.
 * @throws the failure
 */
export async function expectStorageResponds(location: BackupLocation, failure: Error): Promise<void> {
  await location.list(INDEXES, '~').catch(() => Promise.reject(failure));
}

/** The segment names that no index covers. Both lists are in ascending order. */
function withoutIndexed(names: readonly string[], indexes: readonly Summary[]): string[] {
  let at = 0;
  return names.filter((name) => {
    while (at < indexes.length && indexes[at].through < name) at++;
    return at === indexes.length || name <= indexes[at].after;
  });
}
