/**
 * The changes of users and settings that a group has made by command. Each member has a copy, and copies are merged: for each
 * user and directive the latest change wins (config-change-log.ts). Pure.
 */
import * as v from 'valibot';
import { count, hex, type Shape } from '../../base/platform/json-schemas.js';

/** What a change applies to: `user NAME` or `setting NAME`, as bytes. `file NAME` stands for the `--config` file of a member. */
export type Subject = string;

/**
 * The ACL rules of a user, with hashed passwords, or the value of a directive as a single element. An empty list means that the user does
 * not exist.
 */
export type SubjectValue = readonly string[];

export type Assignment = readonly [Subject, SubjectValue];

export interface Change {
  readonly subject: Subject;
  /** The new value. Null if the change was reverted, so that each member follows its own `--config`. */
  readonly words: SubjectValue | null;
  /** The time of the change in Unix milliseconds, raised if necessary to exceed the version of the previous change. */
  readonly version: number;
  /** The name of the member that made the change. */
  readonly author: string;
  /** The fingerprints of the lines that were in the members' files when a command made this change. */
  readonly overrides: readonly string[];
}

export type NewChange = Pick<Change, 'subject' | 'words' | 'overrides'>;

export interface Changes {
  /** All members have had the changes up to this version. So a change up to it that is missing from the list was purged on purpose. */
  readonly horizon: number;
  readonly list: readonly Change[];
  /** The list omits changes that the reader already has. With a new horizon it includes all tombstones that are kept below that horizon. */
  readonly isPartial?: boolean;
}

/** A position in one member's ledger. It includes the process run, because a new run may reuse sequence numbers lost in a crash. */
export interface LedgerPosition {
  readonly run: string;
  readonly sequence: number;
}

export const NO_CHANGES: Changes = { horizon: 0, list: [] };

const words = v.array(v.string());

export const assignmentShape: Shape<Assignment> = v.strictTuple([v.string(), words]);

export const positionShape: Shape<LedgerPosition> = v.object({ run: hex, sequence: count });

export const changesFields = {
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
  isPartial: v.optional(v.boolean()),
};
export const changesShape: Shape<Changes> = v.object(changesFields);

export function subjectOf(kind: 'user' | 'setting' | 'file', name: string): Subject {
  return `${kind} ${name}`;
}

export function parseSubject(subject: Subject): { readonly kind: string; readonly name: string } {
  const blank = subject.indexOf(' ');
  return { kind: subject.slice(0, blank), name: subject.slice(blank + 1) };
}

export function isSameValue(a: SubjectValue | null | undefined, b: SubjectValue | null | undefined): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
