/** Reads the age encryption keys that the user has named. No error message contains a private key. */
import type { Platform } from '../../base/platform/platform.js';
import { CipherError, type StoragePlatform } from '../../base/platform/backup-storage.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { BackupError } from './errors.js';
import type { BackupLocation } from './backup-location.js';

const PUBLIC_KEY = /^age1([02-9ac-hj-np-z]{58}|pq1[02-9ac-hj-np-z]+)$/;
const PRIVATE_KEY = /AGE-SECRET-KEY-/i;

/**
 * Checks only the keys' format, and so loads no library.
 * @param text keys or key files, separated by commas
 */
export function publicKeysIn(platform: Platform, text: string): string[] {
  const check = (key: string, name: string): string => {
    if (PRIVATE_KEY.test(key))
      throw new BackupError(
        'KEY',
        'A backup takes public keys, and got a private one. `age-keygen -y FILE` prints its public key.',
      );
    if (!PUBLIC_KEY.test(key)) throw new BackupError('KEY', `${name} is not an age public key.`);
    return key;
  };
  const keys = text
    .split(',')
    .map((entry) => entry.trim())
    .flatMap((entry) =>
      /^(age1\w*)?$/.test(entry) || PRIVATE_KEY.test(entry)
        ? check(entry, `'${entry}'`)
        : linesOf(platform, entry).map((line, at) => check(line, `${entry}: key ${at + 1}`)),
    );
  return [...new Set(keys)].sort();
}

/** @param text as for {@link publicKeysIn} */
export async function withPublicKeys(
  platform: StoragePlatform,
  location: BackupLocation,
  text: string | undefined,
): Promise<BackupLocation> {
  if (text === undefined) return location;
  return {
    ...location,
    encryptor: await platform.storage.encryptor(publicKeysIn(platform, text)).catch(explain('')),
  };
}

export async function withPrivateKeys(
  platform: StoragePlatform,
  location: BackupLocation,
  paths: readonly string[] = [],
): Promise<BackupLocation> {
  if (paths.length === 0) return location;
  if (paths.some((path) => PRIVATE_KEY.test(path)))
    throw new BackupError('KEY', '--identity takes a file, and not the key itself.');
  const keys = paths.flatMap((path) => linesOf(platform, path));
  return {
    ...location,
    decryptor: await platform.storage.decryptor(keys).catch(explain(`${paths.join(', ')}: `)),
  };
}

function linesOf({ disk }: Platform, path: string): string[] {
  try {
    const lines = disk
      .readFileSync(path)
      .toString()
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '' && !line.startsWith('#'));
    if (lines.length === 0) throw new BackupError('KEY', `${path} has no key.`);
    return lines;
  } catch (error) {
    if (error instanceof BackupError || !isSystemError(error)) throw error;
    throw new BackupError('KEY', `The keys in ${path} cannot be read: ${systemErrorText(error)}`);
  }
}

function explain(prefix: string): (error: unknown) => never {
  return (error) => {
    throw error instanceof CipherError ? new BackupError('KEY', `${prefix}${error.message}.`) : error;
  };
}
