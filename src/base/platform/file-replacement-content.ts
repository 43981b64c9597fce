/** The bytes of a file that replaces another one. */
import type { Disk, NewContent } from './platform.js';

export function bytesFor(content: NewContent, fileId: () => string): Buffer {
  return typeof content === 'function' ? content(fileId()) : content;
}

/** A file that is replaced in place keeps its identity. */
export function bytesInPlace(disk: Disk, path: string, content: NewContent): Buffer {
  return bytesFor(content, () => disk.identitySync(path)?.id ?? '');
}
