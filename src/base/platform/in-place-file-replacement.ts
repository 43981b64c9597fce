/**
 * Replaces a text file in place. This is for files onto which the system refuses a rename: a file that is itself a mount point (as in
 * `docker run -v ./sentinel.conf:...`), or a file in a directory that is not writable. The functions are pure: they calculate the steps,
 * and find the valid text in a file after a crash between two steps.
 *
 * 1. The new text is appended to the old one, in comment lines, with its length and a digest.
 * 2. When this copy is durable, the old text is overwritten with the new one.
 * 3. When that is durable, the copy is cut off.
 *
 * The copy is in the file itself, because no other place is sure to survive a crash together with it. A crash before the copy is complete
 * leaves the old text, a later crash leaves the new text. Between two replacements the file holds only its text, so that every program that
 * knows the format can read it.
 */
import { NodeHashing } from './node/hashing.js';

export type InPlaceChange =
  | { readonly kind: 'write'; readonly position: number; readonly bytes: Buffer }
  | { readonly kind: 'truncate'; readonly sizeBytes: number };

/** A change of the file. It has to be durable before the next step. */
export interface InPlaceStep {
  readonly change: InPlaceChange;
  /** The change that restores the file when the step fails. */
  readonly undo: InPlaceChange | null;
}

/** The beginning of the line before the copy. No other line begins like this. */
const COPY_MARK = '# The next text of this file, until it has replaced the one above: ';
const COPY_HEADER = /^(\d+) ([0-9a-f]{64})$/;
const LINE_PREFIX = '#';

const hashing = new NodeHashing();

/**
 * The errors with which systems refuse a rename onto a file that is itself writable: it is a mount point (EBUSY, with some file systems
 * EXDEV), its directory is not writable (EACCES, EPERM), or the directory's file system is read-only (EROFS).
 */
const REFUSALS = ['EBUSY', 'EXDEV', 'EACCES', 'EPERM', 'EROFS'];

export function isRenameRefusal({ code }: NodeJS.ErrnoException): boolean {
  return REFUSALS.includes(code ?? '');
}

/**
 * Whether the bytes are text. Binary files are not replaced in place, because NUL bytes are interpreted as an unwritten part of the copy.
 */
export function isText(bytes: Buffer): boolean {
  return !bytes.includes(0);
}

/** The text of a file that may have been replaced in place: the new text if its copy is complete, otherwise the old one. */
export function textOfReplacedFile(bytes: Buffer): Buffer {
  const { copy, textBytes } = partsOf(bytes);
  return copy ?? (textBytes === bytes.length ? bytes : bytes.subarray(0, textBytes));
}

/**
 * The steps that replace the text of a file. A crash may happen between or during any of them.
 * @param current the bytes of the file, possibly left by a crash during such steps
 */
export function stepsInPlace(current: Buffer, next: Buffer): InPlaceStep[] {
  const { copy, textBytes } = partsOf(current);
  const text = copy ?? current.subarray(0, textBytes);
  const changes: InPlaceChange[] = [];
  if (copy !== null) changes.push({ kind: 'write', position: 0, bytes: copy });
  if (text.length < current.length) changes.push({ kind: 'truncate', sizeBytes: text.length });
  // The copy begins after the end of both texts, so that overwriting the old text does not corrupt it.
  const blankLines = Math.max(next.length - text.length, endsInsideLine(text) ? 1 : 0);
  const appended = Buffer.from('\n'.repeat(blankLines) + formatCopy(next), 'latin1');
  return [
    ...changes.map(withoutUndo),
    {
      change: { kind: 'write', position: text.length, bytes: appended },
      undo: { kind: 'truncate', sizeBytes: text.length },
    },
    withoutUndo({ kind: 'write', position: 0, bytes: next }),
    withoutUndo({ kind: 'truncate', sizeBytes: next.length }),
  ];
}

function withoutUndo(change: InPlaceChange): InPlaceStep {
  return { change, undo: null };
}

interface FileParts {
  /** The new text, if its copy is complete. */
  readonly copy: Buffer | null;
  /** The length of the old text, which is at the beginning. */
  readonly textBytes: number;
}

function partsOf(bytes: Buffer): FileParts {
  const text = bytes.latin1Slice();
  const markAt = text.startsWith(COPY_MARK) ? 0 : text.indexOf(`\n${COPY_MARK}`) + 1;
  const isMarked = markAt > 0 || text.startsWith(COPY_MARK);
  const copy = isMarked ? parseCopy(text.slice(markAt + COPY_MARK.length)) : null;
  if (copy !== null) return { copy, textBytes: markAt };
  return { copy: null, textBytes: endOfText(isMarked ? text.slice(0, markAt) : text) };
}

/** The end of the text in a file without a complete copy. A crash may have left the beginning of a copy. */
function endOfText(text: string): number {
  const filled = text.slice(0, endOfFilledPart(text));
  const lastLineAt = filled.lastIndexOf('\n') + 1;
  const lastLine = filled.slice(lastLineAt);
  return lastLine !== '' && COPY_MARK.startsWith(lastLine) ? lastLineAt : filled.length;
}

/**
 * The end of the text before an incomplete copy with NUL bytes. After a crash the file can be long enough for the copy, with NUL bytes in
 * the parts that were not written. NUL bytes with other text after them belong to the text. So does a NUL byte at the beginning of the
 * file: the file was corrupted in another way, and its reader must report that.
 */
function endOfFilledPart(text: string): number {
  const firstNul = text.indexOf('\0');
  if (firstNul < 1) return text.length;
  const [, ...linesBehind] = text.slice(firstNul).split('\n');
  return linesBehind.every((line) => /^(?:$|[#\0])/.test(line)) ? firstNul : text.length;
}

function endsInsideLine(text: Buffer): boolean {
  return text.length > 0 && text.at(-1) !== 0x0a;
}

function formatCopy(next: Buffer): string {
  const text = next.latin1Slice();
  const lines = text.split('\n').map((line) => `${LINE_PREFIX}${line}\n`);
  return `${COPY_MARK}${text.length} ${hashing.sha256Hex(text)}\n${lines.join('')}`;
}

/** @param text the bytes after the mark, up to the end of the file */
function parseCopy(text: string): Buffer | null {
  const headerEnd = text.indexOf('\n');
  const header = COPY_HEADER.exec(text.slice(0, Math.max(0, headerEnd)));
  if (header === null || !text.endsWith('\n')) return null;
  const lines = text.slice(headerEnd + 1, -1).split('\n');
  if (!lines.every((line) => line.startsWith(LINE_PREFIX))) return null;
  const copy = lines.map((line) => line.slice(LINE_PREFIX.length)).join('\n');
  return copy.length === Number(header[1]) && hashing.sha256Hex(copy) === header[2]
    ? Buffer.from(copy, 'latin1')
    : null;
}
