/**
 * The data of an archive may be files of age. The documents stay readable, and name the public keys as `recipients`. Their sizes and
 * checksums are those of the encrypted bytes, because the checksum of a short write would let others guess it.
 */
import { CipherError } from '../../../base/platform/backup-storage.js';
import { BackupError } from '../errors.js';
import type { BackupLocation } from '../backup-location.js';
import { corrupt } from './documents.js';

interface Encrypted {
  readonly recipients?: readonly string[];
}

export function canRead({ decryptor }: BackupLocation, { recipients }: Encrypted): boolean {
  return recipients === undefined || recipients.some((key) => decryptor?.publicKeys.includes(key));
}

export function expectKey(location: BackupLocation, name: string, data: Encrypted): void {
  if (canRead(location, data)) return;
  const given = location.decryptor?.publicKeys.join(', ');
  const way =
    given === undefined ? 'Pass the key file with --identity' : `--identity has only that of ${given}`;
  throw new BackupError(
    'KEY',
    `${name} is encrypted, and needs the private key of ${data.recipients?.join(' or ')}. ${way}.`,
  );
}

/** Data without recipients pass unchanged. */
export async function* decrypted(
  location: BackupLocation,
  name: string,
  data: Encrypted,
  bytes: Iterable<Buffer> | AsyncIterable<Buffer>,
): AsyncIterable<Buffer> {
  expectKey(location, name, data);
  try {
    yield* data.recipients === undefined || location.decryptor === undefined
      ? bytes
      : location.decryptor.apply(bytes);
  } catch (error) {
    throw error instanceof CipherError ? corrupt(name, error.message) : error;
  }
}
