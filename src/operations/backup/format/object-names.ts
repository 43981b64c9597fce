/**
 * The names of the objects in a backup location. An id begins with its time, so names sort by time. Pure.
 *
 * - `archive.json`: the id of the archive, and the kind of its source
 * - `snapshots/ID/`: plain RDB files (`.rdb.age` if encrypted), their `manifest.json`, and a `.hold` during a restore
 * - `stream/HOUR/ID.segment`: one line of JSON, then the bytes of its `pieces` as the servers sent them, or each encrypted with age
 * - `access/ID.json`: the users and settings after a change
 * - `index/ID.json`: a summary of many segments. The indexes and `archive.json` can be lost without harm.
 * - `notes/`: see marker-objects.ts
 * - `members/`: empty files, by which the members of a group check that they share the directory
 */

export const ARCHIVE_NAME = 'archive.json';
export const SNAPSHOTS = 'snapshots/';
export const SEGMENTS = 'stream/';
export const INDEXES = 'index/';
export const ACCESS = 'access/';
export const NOTES = 'notes/';
export const MEMBERS = 'members/';

const ID = /(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-([0-9a-f]+)/;
const named = (before: string, after: string): RegExp => new RegExp(`^${before}${ID.source}${after}$`);

export const MANIFEST_NAME = named(SNAPSHOTS, '/manifest\\.json');
export const SEGMENT_NAME = named(`${SEGMENTS}\\d{8}T\\d\\d/`, '\\.segment');
export const INDEX_NAME = named(INDEXES, '\\.json');

/**
 * An id such as `20261226T155344.123Z-9f3a61c2`.
 * @param writer hexadecimal, and different for each process
 */
export function idOf(atMs: number, writer: string): string {
  return `${new Date(atMs).toISOString().replace(/[-:]/g, '')}-${writer}`;
}

export function idIn(name: string): { id: string; atMs: number; writer: string } | null {
  const match = ID.exec(name);
  if (match === null) return null;
  const [id, year, month, day, hour, minute, second, writer] = match;
  return { id, atMs: Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`), writer };
}

export function snapshotName(id: string, fileName: string): string {
  return `${SNAPSHOTS}${id}/${fileName}`;
}

export function manifestName(id: string): string {
  return snapshotName(id, 'manifest.json');
}

export function accessName(id: string): string {
  return `${ACCESS}${id}.json`;
}

/** Each hour has its own directory, so that none grows large. */
export function segmentName(id: string): string {
  return `${SEGMENTS}${id.slice(0, 'YYYYMMDDTHH'.length)}/${id}.segment`;
}

/** An index has the id of its last segment. */
export function indexName(lastSegmentName: string): string {
  return `${INDEXES}${lastSegmentName.slice(lastSegmentName.lastIndexOf('/') + 1, -'.segment'.length)}.json`;
}
