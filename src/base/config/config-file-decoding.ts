/**
 * Decodes the text of a configuration or ACL file from any editor. A byte-order mark is skipped, and every kind of
 * line end becomes a line feed. UTF-16 is refused, because its bytes would look like misspelt directives. Zero bytes
 * are refused too, because a power failure can leave them in place of the text.
 */

import { textFromBytes } from '../resp/ascii.js';
import { accepted, refused } from './directive.js';
import type { Parsed } from './directive.js';

/** The warning for a line in an old encoding. Its bytes differ from those of clients that send UTF-8. */
export const NOT_UTF8 = 'this line is not in UTF-8, so its bytes are used unchanged';

const UTF8_MARK = '\xef\xbb\xbf';
/** A byte-order mark in either order, or a first character with one zero byte. */
const UTF16_START = /^(\xff\xfe|\xfe\xff|\0[^\0]|[^\0]\0)/;

/** @returns the text as a byte string, or the reason why it is refused, as the end of a sentence about the file */
export function textOfFile(bytes: Buffer): Parsed<string> {
  const text = bytes.latin1Slice();
  if (UTF16_START.test(text)) return refused('is saved as UTF-16: save it as UTF-8');
  if (text.includes('\0')) return refused('is corrupt: it contains zero bytes');
  const content = text.startsWith(UTF8_MARK) ? text.slice(UTF8_MARK.length) : text;
  // Old Mac editors end lines with a carriage return only. Without this, a comment would include all lines after it.
  return accepted(content.includes('\r') ? content.replace(/\r+\n|\r/g, '\n') : content);
}

export function isUtf8(bytes: string): boolean {
  return !textFromBytes(bytes).includes('\ufffd');
}
