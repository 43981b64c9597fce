/**
 * The rule between commands and the file of `--config`: the later change wins, and an edit of a line counts when a member restarts with it.
 * A line that a command has overridden is no edit. Pure.
 */
import {
  bySubject,
  isSameWords,
  partsOf,
  type Assignment,
  type Change,
  type Changes,
  type Subject,
} from '../../administration/changes.js';
import type { Hashing } from '../../platform/platform.js';
import type { Report } from '../model/report.js';

/** Tells the lines of files apart, and shows no hash of a password. */
export function fingerprintOf(hash: Hashing, [subject, words]: Assignment): string {
  return hash.sha256Hex([subject, ...words].join(' ')).slice(0, 12);
}

/** The fingerprints of the lines about a subject in the files of these members. */
export function linesAbout(subject: Subject, reports: readonly Report[]): string[] {
  const lines = reports.flatMap(({ access }) => access?.files?.filter(([each]) => each === subject) ?? []);
  return [...new Set(lines.map(([, fingerprint]) => fingerprint))];
}

/**
 * The deletions of users whose line is in no file any more. A member on a new disk does not know its former file, so it sees no edit.
 * @param reports those of all members with data
 */
export function changesByLostLines(
  changes: Changes,
  reports: readonly (Report | undefined)[],
): Pick<Change, 'subject' | 'words' | 'overrides'>[] {
  const known = reports.flatMap((report) => (Array.isArray(report?.access?.files) ? [report] : []));
  if (known.length < reports.length) return [];
  return changes.list.flatMap(({ subject, words, overrides }) =>
    overrides.length > 0 &&
    partsOf(subject).kind === 'user' &&
    (words?.length ?? 0) > 0 &&
    linesAbout(subject, known).length === 0
      ? [{ subject, words: [], overrides: [] }]
      : [],
  );
}

/** The changes with which the edits of a file replace those of commands. Other edits need none, because the server has read the file. */
export function changesByEdits(
  hash: Hashing,
  changes: Changes,
  before: readonly Assignment[],
  after: readonly Assignment[],
): Pick<Change, 'subject' | 'words' | 'overrides'>[] {
  const [formerLines, lines] = [new Map(before), new Map(after)];
  return [...bySubject(changes).values()].flatMap(({ subject, words, overrides }) => {
    const line = lines.get(subject);
    if (words === null || isSameWords(line, formerLines.get(subject))) return [];
    if (line !== undefined && overrides.includes(fingerprintOf(hash, [subject, line]))) return [];
    // A user whose line is gone must not return with the file of another member.
    const edited = line ?? (partsOf(subject).kind === 'user' ? [] : null);
    return isSameWords(edited, words) ? [] : [{ subject, words: edited, overrides: [] }];
  });
}
