/**
 * A note is an empty object whose name states a fact about a time of the archive.
 *
 * - `deleted`: the operator has deleted the lost data whose last restore point has this time.
 * - `restored`: the data that were lost at this time were restored into the deployment that lacked them.
 * - `refused`: at this time the dataset with the id in the name ran beside the owner of the location, so it is no successor.
 */
import type { BackupLocation } from '../backup-location.js';
import type { ArchiveContents } from './types.js';
import { idIn, idOf, NOTES } from './object-names.js';

export type NoteKind = 'deleted' | 'restored' | 'refused';

/** @param subject hexadecimal */
export async function writeNote(
  location: BackupLocation,
  kind: NoteKind,
  atMs: number,
  subject = '0',
): Promise<void> {
  await location.create(`${NOTES}${idOf(atMs, subject)}.${kind}`, Buffer.alloc(0), true);
}

export function noteTimes({ notes = [] }: ArchiveContents, kind: NoteKind, subject = '0'): number[] {
  return notes.flatMap((name) => (name.endsWith(`-${subject}.${kind}`) ? (idIn(name)?.atMs ?? []) : []));
}

export function hasNote(contents: ArchiveContents, kind: NoteKind, atMs: number): boolean {
  return noteTimes(contents, kind).includes(atMs);
}
