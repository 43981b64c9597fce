/** Gives kinds and fields to the notes of 0.2.0, whose reports have only sentences. No later note needs a pattern here. Pure. */
import { isMemberName, type MemberName } from '../../../../member/model/member-list.js';
import type { Loss, Note, NoteKind } from '../../../../member/model/note-kinds.js';
import type { Report } from '../../../../member/model/report.js';

/** The first match counts. */
const KINDS: readonly (readonly [NoteKind, RegExp])[] = [
  ['missing', /^\S+ is missing: /],
  ['lost-copies', /^No (data at|vote at|answer from) /],
  ['lists-differ', /^The lists of members differ/],
  ['passwords-differ', /^\S+ has another password than /],
  ['waiting', /^Waiting |^The shard of |, and waits for /],
];

export function notesOf({ typedNotes, notes }: Report): readonly Note[] {
  return typedNotes ?? notes.map(noteFrom);
}

function noteFrom(words: string): Note {
  const kind = KINDS.find(([, pattern]) => pattern.test(words))?.[0] ?? 'problem';
  const [, text, detail, command] =
    /^(.*?)(?:(?<=\.) (?!No (?:vote at|answer from) )(.*?))?(?: (vedette group \S+ \S+))?$/s.exec(words)!;
  const [, name = '', reason = ''] = /^(\S+) is missing: (.*)\.$/s.exec(words) ?? [];
  const absent = isMemberName(name) ? { name, reason } : undefined;
  return { kind, text, detail, command, absent, loss: kind === 'lost-copies' ? lossIn(words) : undefined };
}

function lossIn(words: string): Loss {
  const namesAfter = (start: string): MemberName[] =>
    new RegExp(`${start} ((?:\\S+:\\d+(?:, )?)+)`).exec(words)?.[1].split(', ').filter(isMemberName) ?? [];
  return {
    empty: namesAfter('No data at'),
    newcomers: namesAfter('No vote at'),
    silent: namesAfter('No answer from'),
    best: namesAfter('waits, because').at(0) ?? null,
  };
}
