/** A backup location is a storage whose methods reject with a BackupError: `MISSING` for an absent object, otherwise `PLACE`. */
import type { Hashing } from '../../base/platform/platform.js';
import {
  StorageError,
  type ByteRange,
  type Cipher,
  type Storage,
  type StoragePlatform,
} from '../../base/platform/backup-storage.js';
import { BackupError, LocationFull } from './errors.js';

export interface BackupLocation extends Storage {
  /** Computes the checksums of the location's objects. */
  readonly hash: Hashing;
  /** Encrypts the data that this process stores. */
  readonly encryptor?: Cipher;
  readonly decryptor?: Cipher;
}

export function isBucket(location: string): boolean {
  return location.startsWith('s3://');
}

/** Does not access the storage. */
export function openLocation(
  platform: StoragePlatform,
  text: string,
  ending?: AbortSignal,
): Promise<BackupLocation> {
  const open = (): BackupLocation => {
    if (isBucket(text)) return locationIn(platform.storage.bucket(text, ending), platform.hash);
    if (text === '-')
      throw new BackupError(
        'PLACE',
        'A backup location is a directory or s3://BUCKET/PREFIX, not a pipe. `vedette-cli --rdb -` writes one snapshot to standard output.',
      );
    // Refuse `s3:/`, which a tool that joins paths makes of `s3://`, and unknown URL schemes.
    if (text === '' || /^(s3:|[a-z][a-z0-9+.-]*:\/\/)/i.test(text))
      throw new BackupError('PLACE', 'A backup location is a directory or s3://BUCKET/PREFIX.');
    return locationIn(platform.storage.directory(text), platform.hash);
  };
  return Promise.resolve().then(open).catch(explain);
}

function locationIn(storage: Storage, hash: Hashing): BackupLocation {
  return {
    hash,
    description: storage.description,
    list: (directory, after, through) => storage.list(directory, after, through).catch(explain),
    create: (name, bytes, isUniqueName) => storage.create(name, bytes, isUniqueName).catch(explain),
    upload: (name, bytes, expectedBytes) => storage.upload(name, bytes, expectedBytes).catch(explain),
    remove: (name) => storage.remove(name).catch(explain),
    keepsVersions: () => storage.keepsVersions?.() === true,
    removeAbandoned: (directory, beforeMs) => storage.removeAbandoned(directory, beforeMs).catch(explain),
    async *read(name, range) {
      try {
        yield* storage.read(name, range);
      } catch (error) {
        explain(error);
      }
    },
  };
}

function explain(error: unknown): never {
  if (!(error instanceof StorageError)) throw error;
  if (error.kind === 'full') throw new LocationFull(error.message);
  throw new BackupError(error.kind === 'missing' ? 'MISSING' : 'PLACE', error.message);
}

export function readAll(location: BackupLocation, name: string, range?: ByteRange): Promise<Buffer> {
  return joined(location.read(name, range));
}

export async function joined(bytes: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks = await Array.fromAsync(bytes);
  return chunks.length === 1 ? chunks[0] : Buffer.concat(chunks);
}
