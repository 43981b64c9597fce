/**
 * The manifest of an append-only log lists its files. Pure functions: they parse and format the text, and make the
 * changes of a rewrite. The format is Redis's, plus files of type `j` while a journal may have writes that the other files lack. Programs
 * that cannot read the journal refuse that type, instead of starting without those writes.
 *
 * A manifest is immutable: each step makes a new one, which is valid when it is on disk.
 */
import { quoteBytes, splitArgs, toLowerAscii } from '../../../base/resp/ascii.js';
import { parseSafeInteger } from '../../../base/resp/numbers.js';

export interface AofFile {
  /** The file's name within the AOF's directory. */
  readonly name: string;
  readonly sequence: number;
}

export interface Manifest {
  /** The dataset at the last rewrite, or null when the AOF began empty. */
  readonly base: AofFile | null;
  /** The commands since then, in the order in which they are loaded. */
  readonly increments: readonly AofFile[];
  /** Files that a rewrite has replaced and that are to be deleted when no replica needs them. */
  readonly history: readonly AofFile[];
  /** The files that a start must find before it can trust the end of the last increment (journal/journal.ts). */
  readonly journal: readonly AofFile[];
  /** An operator has chosen to continue without the journal, and no server has started since. */
  readonly isJournalDiscarded: boolean;
  /** The highest sequence numbers so far. */
  readonly baseSequence: number;
  readonly incrementSequence: number;
}

export const EMPTY_MANIFEST: Manifest = {
  base: null,
  increments: [],
  history: [],
  journal: [],
  isJournalDiscarded: false,
  baseSequence: 0,
  incrementSequence: 0,
};

/** Redis prints the line that it refuses, so its operator sees this field. */
const JOURNAL_HINT = ' hint "run vedette-check-aof on this manifest first"';
const JOURNAL_DISCARDED_LINE = '# The journal was discarded';

const LINE_LIMIT_BYTES = 1024;

/** The line number is 0 if the problem is not in a single line. */
export class ManifestError extends Error {
  override readonly name = 'ManifestError';

  constructor(
    readonly reason: string,
    readonly lineNumber: number,
    readonly line: string,
  ) {
    super(reason);
  }

  /** The lines for the server log, with Redis's wording. */
  get report(): string[] {
    const where =
      this.lineNumber === 0
        ? []
        : [`Reading the manifest file, at line ${this.lineNumber}`, `>>> '${this.line}'`];
    return ['*** FATAL AOF MANIFEST FILE ERROR ***', ...where, this.reason];
  }
}

/** @throws ManifestError */
export function parseManifest(text: string): Manifest {
  let manifest = EMPTY_MANIFEST;
  let lineNumber = 0;
  for (let start = 0; start < text.length;) {
    const newline = text.indexOf('\n', start);
    lineNumber++;
    if (newline === -1 || newline - start >= LINE_LIMIT_BYTES) {
      throw new ManifestError('The AOF manifest file contains too long line', lineNumber, text.slice(start));
    }
    const line = text.slice(start, newline);
    start = newline + 1;
    if (line === JOURNAL_DISCARDED_LINE) manifest = { ...manifest, isJournalDiscarded: true };
    if (line.startsWith('#')) continue;
    const fail = (reason: string): never => {
      throw new ManifestError(reason, lineNumber, line);
    };
    manifest = withLine(manifest, line, fail);
  }
  if (lineNumber === 0) throw new ManifestError('Found an empty AOF manifest', 0, '');
  return manifest;
}

function withLine(manifest: Manifest, line: string, fail: (reason: string) => never): Manifest {
  const args = splitArgs(line);
  // Zeros from a bad sector can join two lines, and a file would be left out without an error.
  if (args === null || line.includes('\0') || args.length < 6 || args.length % 2 !== 0) {
    return fail('Invalid AOF manifest file format');
  }
  const fields = new Map<string, string>();
  for (let i = 0; i < args.length; i += 2) fields.set(toLowerAscii(args[i]), args[i + 1]);
  const name = fields.get('file') ?? '';
  const sequence = parseSafeInteger(fields.get('seq') ?? '');
  const type = fields.get('type') ?? '';
  if (name.includes('/') || name.includes('\\')) return fail("File can't be a path, just a filename");
  if (name === '' || !(sequence > 0) || type === '') return fail('Invalid AOF manifest file format');
  const file: AofFile = { name, sequence };
  switch (type) {
    case 'b':
      if (manifest.base !== null) return fail('Found duplicate base file information');
      return { ...manifest, base: file, baseSequence: sequence };
    case 'h':
      return { ...manifest, history: [...manifest.history, file] };
    case 'j':
      return { ...manifest, journal: [...manifest.journal, file] };
    case 'i':
      if (sequence <= manifest.incrementSequence) return fail('Found a non-monotonic sequence number');
      return withIncrement(manifest, file);
    default:
      return fail('Unknown AOF file type');
  }
}

export function formatManifest(manifest: Manifest): string {
  const line = ({ name, sequence }: AofFile, type: string): string =>
    `file ${/^[!-~]+$/.test(name) && !/["'\\]/.test(name) ? name : quoteBytes(name)} seq ${sequence} type ${type}\n`;
  return [
    ...(manifest.base === null ? [] : [line(manifest.base, 'b')]),
    ...manifest.history.map((file) => line(file, 'h')),
    ...manifest.increments.map((file) => line(file, 'i')),
    ...manifest.journal.map((file) => line(file, `j${JOURNAL_HINT}`)),
    manifest.isJournalDiscarded ? `${JOURNAL_DISCARDED_LINE}\n` : '',
  ].join('');
}

export function filesToLoad({ base, increments }: Manifest): readonly AofFile[] {
  return base === null ? increments : [base, ...increments];
}

export function isEmptyManifest(manifest: Manifest): boolean {
  return manifest.base === null && manifest.increments.length === 0;
}

export function nextBase(manifest: Manifest, baseName: string, format: 'rdb' | 'aof'): AofFile {
  const sequence = manifest.baseSequence + 1;
  return { name: `${baseName}.${sequence}.base.${format}`, sequence };
}

export function nextIncrement(manifest: Manifest, baseName: string): AofFile {
  const sequence = manifest.incrementSequence + 1;
  return { name: incrementName(baseName, sequence), sequence };
}

export function incrementName(baseName: string, sequence: number): string {
  return `${baseName}.${sequence}.incr.aof`;
}

export function withIncrement(manifest: Manifest, file: AofFile): Manifest {
  return {
    ...manifest,
    increments: [...manifest.increments, file],
    incrementSequence: file.sequence,
  };
}

/**
 * Replaces the base by that of a rewrite. The replaced files become history.
 * @param kept how many of the last increments are not covered by the new base
 */
export function withBase(manifest: Manifest, base: AofFile, kept: number): Manifest {
  const { increments } = manifest;
  const replaced = increments.slice(0, increments.length - kept);
  return {
    ...manifest,
    base,
    baseSequence: base.sequence,
    increments: increments.slice(increments.length - kept),
    history: [...replaced, ...(manifest.base === null ? [] : [manifest.base]), ...manifest.history],
  };
}

export function withoutHistory(manifest: Manifest, deleted = manifest.history): Manifest {
  return { ...manifest, history: manifest.history.filter((file) => !deleted.includes(file)) };
}

export const JOURNAL_SUFFIXES = ['.journal-a', '.journal-b'];

export function withJournal(manifest: Manifest, baseName: string): Manifest {
  const journal = JOURNAL_SUFFIXES.map((suffix, i) => ({ name: baseName + suffix, sequence: i + 1 }));
  return { ...manifest, journal };
}

export function withoutJournal(manifest: Manifest): Manifest {
  return { ...manifest, journal: [], isJournalDiscarded: false };
}

export function mentionsJournal({ journal, isJournalDiscarded }: Manifest): boolean {
  return journal.length > 0 || isJournalDiscarded;
}

/** The path with which the names of the other files beside a manifest begin. */
export function aofPathPrefix(manifestPath: string): string {
  return manifestPath.replace(/\.manifest$/, '');
}
