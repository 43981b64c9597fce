/** Turns the text of a place into a place. */
import type { Platform } from '../../platform/platform.js';
import { BackupError } from '../errors.js';
import { FolderPlace } from './folder.js';
import type { Place } from './place.js';

/** Does not touch the storage. @throws BackupError */
export async function openPlace(platform: Platform, text: string): Promise<Place> {
  if (text.startsWith('s3://')) {
    // The module is loaded on demand, because folders do not need its library.
    const { S3Place } = await import('./s3.js');
    return new S3Place(platform, text);
  }
  if (text === '' || /^[a-z][a-z0-9+.-]*:\/\//i.test(text))
    throw new BackupError('PLACE', 'A place is a folder or s3://BUCKET/PREFIX.');
  return new FolderPlace(platform.disk.absolutePath(text), platform.random);
}
