/** Recognises the notes of members. Reports have them as sentences, also those of older releases. Pure. */
import type { MemberName } from './member-list.js';

export type NoteKind =
  /** Another member does not answer. */
  | 'missing'
  | 'lost-copies'
  | 'only-copy'
  /** A normal step of a start or a change, unless it lasts. */
  | 'waiting'
  | 'lists-differ'
  | 'passwords-differ'
  /** A state that may last. */
  | 'information'
  | 'problem';

const MISSING = /^(\S+) is missing: (.*)\.$/s;
/** The first match counts. */
const KINDS: readonly (readonly [NoteKind, RegExp])[] = [
  ['missing', MISSING],
  ['lost-copies', /^No (data at|answer from) /],
  ['only-copy', /^Only the copy of /],
  ['lists-differ', /^The lists of members differ/],
  ['passwords-differ', /^\S+ has another password than /],
  ['problem', /^Waiting for \S+ it (has another password|belongs to another group)/],
  [
    'information',
    /^(Following|Copying the data of|Waiting for \S+ which copies|\S+ is a spare,) |They are separate groups/,
  ],
  ['waiting', /^Waiting |^The shard of |, and waits for |\. (It waits until|Waiting for) /],
];

export function kindOfNote(text: string): NoteKind {
  return KINDS.find(([, pattern]) => pattern.test(text))?.[0] ?? 'problem';
}

/** Null for a note of another kind. */
export function missingIn(text: string): { readonly name: MemberName; readonly reason: string } | null {
  const match = MISSING.exec(text);
  return match === null ? null : { name: match[1] as MemberName, reason: match[2] };
}

/** Takes the order for the operator off the end of a note. */
export function splitNote(text: string): { readonly text: string; readonly command: string | null } {
  const match = /^(.*:) (vedette group \S+ \S+)$/s.exec(text);
  return match === null ? { text, command: null } : { text: match[1], command: match[2] };
}
