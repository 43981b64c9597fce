/** The bytes of a file that replaces another one. */
import type { NewContent } from './platform.js';

export function bytesFor(content: NewContent, fileId: () => string): Buffer {
  return typeof content === 'function' ? content(fileId()) : content;
}
