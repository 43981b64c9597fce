/** Adds the real backup storages to a platform. They are not part of every platform, so that servers do not load them. */
import { realpath } from 'node:fs/promises';
import type { Platform } from '../../platform.js';
import type { StorageAccess, StoragePlatform } from '../../backup-storage.js';
import { ignoringErrors } from '../../system-errors.js';
import { spool, uncompressed } from '../input-spooling.js';
import { chownToOwnerOf } from '../file-ownership.js';
import { decryptor, encryptor } from './age-encryption.js';
import { DirectoryStorage } from './directory-storage.js';
import { S3Storage } from './s3.js';

/** A platform that has its own storages, as a simulated one, keeps them. */
export function withStorage(platform: Platform | StoragePlatform): StoragePlatform {
  if ('storage' in platform) return platform;
  const storage: StorageAccess = {
    directory: (path) => new DirectoryStorage(platform.disk.absolutePath(path), platform),
    bucket: (url, ending) => new S3Storage(platform, url, ending),
    encryptor,
    decryptor,
    spool,
    uncompressed,
    realPath: async (path) => (await realpath(path).catch(ignoringErrors('ENOENT'))) ?? path,
    chownToOwnerOf,
  };
  return { ...platform, storage };
}
