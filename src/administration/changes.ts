/**
 * The changes of users and settings that a group has made by command. Each member has a copy, and copies are merged: for each
 * user and directive the latest change wins. Pure.
 */
import * as v from 'valibot';
import { count, type Shape } from '../platform/json-shapes.js';

/** The file of a member with its copy, in `member/`. */
export const CHANGES_FILE = 'changes.json';

/** `user NAME` or `setting NAME`, as bytes. */
export type Subject = string;

/** The rules of a user with hashed passwords, or the value of a directive as one word. A user without words does not exist. */
export type Words = readonly string[];

export type Assignment = readonly [Subject, Words];

export interface Change {
  readonly subject: Subject;
  /** Null: the change was taken back, and each member follows its own file. */
  readonly words: Words | null;
  /** Greater than that of the change before, and otherwise the time in Unix milliseconds. */
  readonly version: number;
  /** The name of the member that has made it. */
  readonly author: string;
  /** The fingerprints of the lines that were in the members' files when a command made this change. */
  readonly overrides: readonly string[];
}

export interface Changes {
  /** All members have had the changes up to this version. So one that is missing here has been forgotten on purpose. */
  readonly horizon: number;
  /** Sorted by subject. */
  readonly list: readonly Change[];
}

export const NO_CHANGES: Changes = { horizon: 0, list: [] };

const words = v.array(v.string());

export const assignmentShape: Shape<Assignment> = v.strictTuple([v.string(), words]);

export const changesShape: Shape<Changes> = v.object({
  horizon: count,
  list: v.array(
    v.object({
      subject: v.string(),
      words: v.nullable(words),
      version: count,
      author: v.string(),
      overrides: words,
    }),
  ),
});

export function subjectOf(kind: 'user' | 'setting', name: string): Subject {
  return `${kind} ${name}`;
}

export function partsOf(subject: Subject): { readonly kind: string; readonly name: string } {
  const blank = subject.indexOf(' ');
  return { kind: subject.slice(0, blank), name: subject.slice(blank + 1) };
}

export function bySubject({ list }: Changes): Map<Subject, Change> {
  return new Map(list.map((change) => [change.subject, change]));
}

export function isSameWords(a: Words | null | undefined, b: Words | null | undefined): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** The order of the arguments does not matter. */
export function mergeChanges(a: Changes, b: Changes): Changes {
  const latest = new Map<Subject, Change>();
  for (const [own, other] of [
    [a, b],
    [b, a],
  ]) {
    const others = bySubject(other);
    for (const change of own.list) {
      const rival = others.get(change.subject);
      const isForgotten =
        rival === undefined && change.version <= other.horizon && own.horizon < other.horizon;
      if (!isForgotten && (rival === undefined || !isLater(rival, change)))
        latest.set(change.subject, change);
    }
  }
  const list = [...latest.values()].sort((x, y) => (x.subject < y.subject ? -1 : 1));
  return { horizon: Math.max(a.horizon, b.horizon), list };
}

/** Adds changes that are later than all known ones. */
export function withChanges(
  changes: Changes,
  added: readonly Pick<Change, 'subject' | 'words' | 'overrides'>[],
  author: string,
  nowMs: number,
): Changes {
  const known = bySubject(changes);
  const list = added.map(({ subject, words, overrides }) => {
    const version = Math.max(Math.floor(nowMs), changes.horizon + 1, (known.get(subject)?.version ?? 0) + 1);
    return { subject, words, version, author, overrides };
  });
  return mergeChanges(changes, { horizon: changes.horizon, list });
}

/**
 * Forgets old changes that leave no trace, because a secret store makes and deletes users all day. All members must have these changes.
 * @param isInFile whether the file of a member has a line about this subject
 */
export function withoutTraceless(
  changes: Changes,
  horizon: number,
  isInFile: (subject: Subject) => boolean,
): Changes {
  const list = changes.list.filter(
    ({ subject, words, version, overrides }) =>
      version > horizon ||
      (words !== null && (words.length > 0 || overrides.length > 0 || isInFile(subject))),
  );
  return horizon <= changes.horizon || list.length === changes.list.length ? changes : { horizon, list };
}

function isLater(a: Change, b: Change): boolean {
  if (a.version !== b.version) return a.version > b.version;
  return a.author === b.author ? JSON.stringify(a) > JSON.stringify(b) : a.author > b.author;
}
