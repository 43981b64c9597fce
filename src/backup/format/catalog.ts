/** Reads the table of contents of a place: its manifests, its indexes, and the headers of the segments without an index. */
import type { Platform } from '../../platform/platform.js';
import { BackupError, hasCode } from '../errors.js';
import { inParallel } from '../in-parallel.js';
import { readWhole, type Place } from '../places/place.js';
import { decodeDocument, encodeDocument } from './documents.js';
import type { Contents } from './histories.js';
import {
  ARCHIVE_NAME,
  INDEX_NAME,
  INDEXES,
  MANIFEST_NAME,
  SEGMENT_NAME,
  SEGMENTS,
  SNAPSHOTS,
} from './names.js';
import { readSegment } from './segments.js';
import { record, text } from './shapes.js';
import { readManifest } from './snapshots.js';
import { summaryOf } from './summaries.js';
import { isArchive, isSummary, type Archive, type SourceDescription, type Summary } from './types.js';

export const READS_AT_ONCE = 16;

export interface Catalog extends Contents, Archive {
  /** The first summaries are indexes. Each of the others is that of one segment. */
  readonly indexCount: number;
  /** Objects that are left out, because they are damaged, foreign or of a later version. */
  readonly problems: readonly Problem[];
}

export interface Problem {
  readonly name: string;
  readonly error: BackupError;
}

/** @throws BackupError */
export async function readArchive(place: Place): Promise<Archive> {
  try {
    const bytes = await readWhole(place, ARCHIVE_NAME);
    const { archive, createdAtMs, source } = decodeDocument('archive', isArchive, null, ARCHIVE_NAME, bytes);
    return { archive, createdAtMs, source };
  } catch (error) {
    if (!hasCode(error, 'MISSING')) throw error;
    throw new BackupError('MISSING', `${place.description} has no backups: ${ARCHIVE_NAME} is missing.`);
  }
}

/**
 * Begins an archive, or continues that of the same system. A lost archive.json gets its id back, because a new one would make
 * all remaining objects foreign.
 * @param formerId the id that the place had before, if the caller knows it
 * @throws BackupError
 */
export async function openArchive(
  { clock, random }: Pick<Platform, 'clock' | 'random'>,
  place: Place,
  source: SourceDescription,
  formerId?: string,
): Promise<Archive> {
  const found = await readArchive(place).catch(async (error: unknown) => {
    if (!hasCode(error, 'MISSING')) throw error;
    const content = { createdAtMs: clock.nowMs(), source };
    const id = (await idInManifests(place)) ?? formerId ?? random.hex(32);
    await place.create(ARCHIVE_NAME, encodeDocument('archive', id, content));
    return await readArchive(place);
  });
  const { kind, name } = found.source;
  const isOtherName = name !== null && source.name !== null && name !== source.name;
  if ((kind === 'cluster') !== (source.kind === 'cluster') || isOtherName) {
    const owner = name === null ? `a ${kind}` : `the group ${name}`;
    throw new BackupError(
      'FOREIGN',
      `${place.description} has the backups of ${owner}. Each system needs its own place.`,
    );
  }
  return found;
}

/** The id of the archive in the newest manifest that can be read. */
async function idInManifests(place: Place): Promise<string | null> {
  const read = async (name: string): Promise<string> =>
    decodeDocument('manifest', record({ archive: text }), null, name, await readWhole(place, name)).archive;
  for (const name of (await place.list(SNAPSHOTS)).reverse()) {
    const id = MANIFEST_NAME.test(name) ? await readListed(name, read, []) : null;
    if (id !== null) return id;
  }
  return null;
}

/** @throws BackupError */
export async function readCatalog(place: Place): Promise<Catalog> {
  const identity = await readArchive(place);
  const { archive } = identity;
  const problems: Problem[] = [];
  const readAll = async <Item>(names: string[], read: (name: string) => Promise<Item>): Promise<Item[]> => {
    const items = await inParallel(names, READS_AT_ONCE, (name) => readListed(name, read, problems));
    return items.filter((item) => item !== null);
  };
  const list = async (folder: string, pattern: RegExp, after?: string): Promise<string[]> =>
    (await place.list(folder, after)).filter((name) => pattern.test(name));

  const indexes = await readAll(await list(INDEXES, INDEX_NAME), async (name) =>
    decodeDocument('index', isSummary, archive, name, await readWhole(place, name)),
  );
  const summaries: Summary[] = [...indexes];
  // The segments of a lost index are read one by one.
  const hasHole =
    problems.length > 0 || indexes.some(({ after }, at) => at > 0 && after > indexes[at - 1].through);
  const listFrom = hasHole ? '' : indexes.at(-1)?.through;
  const names = withoutIndexed(await list(SEGMENTS, SEGMENT_NAME, listFrom), indexes);
  const loose = await readAll(names, async (name) =>
    summaryOf(name, justBefore(name), await readSegment(place, archive, name)),
  );
  for (const summary of loose) summaries.push(summary);
  const manifests = await readAll(await list(SNAPSHOTS, MANIFEST_NAME), (name) =>
    readManifest(place, archive, name),
  );
  return { ...identity, manifests, summaries, indexCount: indexes.length, problems };
}

/** A text that sorts between a segment's name and all smaller names. */
function justBefore(name: string): string {
  return name.slice(0, -1);
}

/** Reads an object of a listing. Null if retention has deleted it since, or if it has a problem. */
export async function readListed<Item>(
  name: string,
  read: (name: string) => Promise<Item>,
  problems: Problem[],
): Promise<Item | null> {
  try {
    return await read(name);
  } catch (error) {
    if (!(error instanceof BackupError) || error.code === 'PLACE') throw error;
    if (error.code !== 'MISSING') problems.push({ name, error });
    return null;
  }
}

/** Both lists are in ascending order. */
function withoutIndexed(names: readonly string[], indexes: readonly Summary[]): string[] {
  let at = 0;
  return names.filter((name) => {
    while (at < indexes.length && indexes[at].through < name) at++;
    return at === indexes.length || name <= indexes[at].after;
  });
}
