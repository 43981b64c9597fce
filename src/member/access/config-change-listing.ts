/**
 * Lists the group's changes next to the lines of a member's `--config`, for `vedette group changes`. Password hashes are redacted. Pure.
 */
import {
  isSameValue,
  parseSubject,
  type Assignment,
  type Changes,
  type Subject,
  type SubjectValue,
} from '../../instance/administration/config-changes.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import type { Report } from '../model/status-report.js';
import type { ListedChange } from '../model/config-ledger-messages.js';

/**
 * @param reports the reports of the reachable members. A change that equals this member's file is still listed if another member's file
 * differs.
 */
export function listChanges(
  { list }: Changes,
  files: readonly Assignment[],
  reports: readonly Report[],
): ListedChange[] {
  const lines = new Map(files);
  const disputed = differingSubjects(reports);
  return list
    .toSorted((a, b) => (a.subject < b.subject ? -1 : 1))
    .flatMap(({ subject, words }) => {
      const line = lines.get(subject);
      if (words === null || (isSameValue(words, line ?? []) && !disputed.includes(subject))) return [];
      return {
        subject: textFromBytes(subject),
        value: describe(subject, words),
        inFile: line === undefined ? null : describe(subject, line),
      };
    });
}

export function differingSubjects(reports: readonly Report[]): Subject[] {
  const files = reports.flatMap(({ access }) => (access?.files ? [new Map(access.files)] : []));
  const subjects = new Set(files.flatMap((file) => [...file.keys()]));
  return [...subjects]
    .filter((subject) => files.some((file) => file.get(subject) !== files[0].get(subject)))
    .sort();
}

function describe(subject: Subject, words: SubjectValue): string {
  if (parseSubject(subject).kind !== 'user') return JSON.stringify(textFromBytes(words.join(' ')));
  if (words.length === 0) return 'deleted';
  const redacted = words
    .filter((word) => word !== 'sanitize-payload')
    .map((word) => (word.startsWith('#') ? '>(password)' : word));
  return textFromBytes(redacted.join(' '));
}
