/** Turns the text of a place into a place. */
import type { Platform } from '../../platform/platform.js';
import { BackupError } from '../errors.js';
import { FolderPlace } from './folder.js';
import type { Place } from './place.js';

/** Does not touch the storage. @throws BackupError */
export async function openPlace(platform: Platform, text: string): Promise<Place> {
  if (text === '' || /^[a-z][a-z0-9+.-]*:\/\//i.test(text))
    throw new BackupError('PLACE', 'A place is a folder or s3://BUCKET/PREFIX.');
  return new FolderPlace(platform.disk.absolutePath(text), platform.random);
}
