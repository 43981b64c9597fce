/** Writes and reads the RDB files of an archive and their manifests. */
import { Crc64 } from '../../../data/rdb/crc64.js';
import { BackupError } from '../errors.js';
import { readAll, type BackupLocation } from '../backup-location.js';
import { walkPart } from './snapshot-walk.js';
import { RestoreError } from '../restoring/errors.js';
import { corrupt, encodeDocument, readDocument } from './documents.js';
import { decrypted } from './encryption.js';
import { manifestName, snapshotName } from './object-names.js';
import { MarkerSearch } from './incomplete-restore-marker.js';
import type { Manifest, SnapshotFile } from './types.js';

export interface StoredSnapshot extends SnapshotFile {
  readonly id: string;
  readonly atMs: number;
}

export function snapshotsOf({ id, atMs, files }: Manifest): StoredSnapshot[] {
  return files.map((file) => ({ ...file, id, atMs }));
}

/** The deployment of a manifest. The manifests of early releases count as one. */
export function systemOf({ origin }: Manifest): string {
  return origin?.system ?? '';
}

/** Empty if the backup is not encrypted. */
export function recipientsOf({ files }: Manifest): readonly string[] {
  return files.at(0)?.recipients ?? [];
}

/** Whether the backup was taken during an incomplete restore into its servers. */
export function isMidRestore({ files }: Manifest): boolean {
  return files.some((file) => file.isMidRestore === true);
}

export async function writeSnapshot(
  location: BackupLocation,
  id: string,
  plainName: string,
  bytes: Iterable<Buffer> | AsyncIterable<Buffer>,
  expectedBytes?: number,
): Promise<Pick<SnapshotFile, 'name' | 'sizeBytes' | 'sha256' | 'crc64' | 'recipients' | 'isMidRestore'>> {
  const { encryptor } = location;
  const name = encryptor === undefined ? plainName : `${plainName}.age`;
  const search = new MarkerSearch();
  const digest = checksum(location, encryptor !== undefined);
  let sizeBytes = 0;
  async function* searched(): AsyncIterable<Buffer> {
    for await (const chunk of bytes) {
      search.add(chunk);
      yield chunk;
    }
  }
  async function* counted(): AsyncIterable<Buffer> {
    for await (const chunk of encryptor?.apply(searched()) ?? searched()) {
      digest.add(chunk);
      sizeBytes += chunk.length;
      yield chunk;
    }
  }
  await location.upload(snapshotName(id, name), counted(), expectedBytes);
  const file = {
    name,
    sizeBytes,

    ...(encryptor === undefined
      ? { sha256: digest.hex() }
      : { crc64: digest.hex(), recipients: encryptor.publicKeys }),
  };
  // The writer cannot read an encrypted file again.
  const hasMarker =
    encryptor !== undefined
      ? search.hasEntryBytes
      : search.mayHaveMarker && (await isMarkerAKey(location, snapshotName(id, name)));
  return hasMarker ? { ...file, isMidRestore: true } : file;
}

/** An encrypted file gets a CRC, which is cheap and finds corruption without the key. The cipher already authenticates the file. */
function checksum(
  { hash }: BackupLocation,
  isEncrypted: boolean,
): { add(bytes: Buffer): void; hex(): string } {
  if (!isEncrypted) return hash.sha256();
  const crc = new Crc64();
  return {
    add: (bytes) => crc.update(bytes),
    hex() {
      const sum = Buffer.alloc(8);
      crc.writeTo(sum, 0);
      return sum.toString('hex');
    },
  };
}

/** Whether the marker's bytes are a key, and not part of a value. In a snapshot whose entries cannot be read, they count as the key. */
function isMarkerAKey(location: BackupLocation, name: string): Promise<boolean> {
  return walkPart({ name, isChecked: true, read: () => location.read(name) }).then(
    ({ hasMarker }) => hasMarker,
    (error: Error) => error instanceof RestoreError || Promise.reject(error),
  );
}

/** The bytes of a file. Corruption is only known at the end: the iteration throws a BackupError after the last bytes. */
export function readSnapshot(location: BackupLocation, file: StoredSnapshot): AsyncIterable<Buffer> {
  return decrypted(location, snapshotName(file.id, file.name), file, readStoredSnapshot(location, file));
}

/** As {@link readSnapshot}, but needs no key. */
export async function* readStoredSnapshot(
  location: BackupLocation,
  file: StoredSnapshot,
): AsyncIterable<Buffer> {
  const name = snapshotName(file.id, file.name);
  const digest = checksum(location, file.crc64 !== undefined);
  let sizeBytes = 0;
  for await (const chunk of location.read(name)) {
    digest.add(chunk);
    sizeBytes += chunk.length;
    yield chunk;
  }
  if (sizeBytes !== file.sizeBytes)
    throw corrupt(name, `it has ${sizeBytes} bytes instead of ${file.sizeBytes}`);
  if (digest.hex() !== (file.crc64 ?? file.sha256)) throw corrupt(name, 'its checksum is wrong');
}

/** Reads only the end of the file. */
export async function checkSize(
  location: BackupLocation,
  { id, name, sizeBytes }: StoredSnapshot,
): Promise<void> {
  const end = await readAll(location, snapshotName(id, name), {
    start: Math.max(0, sizeBytes - 1),
    length: 2,
  });
  if (end.length !== 1) throw corrupt(snapshotName(id, name), `it does not have ${sizeBytes} bytes`);
}

export async function writeManifest(
  location: BackupLocation,
  archive: string,
  manifest: Manifest,
): Promise<void> {
  const bytes = encodeDocument(
    location.hash,
    'manifest',
    archive,
    manifest,
    recipientsOf(manifest).length > 0,
  );
  // The id is unique to this process, so an existing object is from an attempt whose reply was lost.
  await location.create(manifestName(manifest.id), bytes, true);
}

export async function readManifest(
  location: BackupLocation,
  archive: string,
  name: string,
): Promise<Manifest> {
  const manifest = await readDocument(location, 'manifest', archive, name);
  if (manifestName(manifest.id) !== name)
    throw new BackupError('FOREIGN', `${name} belongs to the backup ${manifest.id}.`);
  return manifest;
}
