/**
 * Turns the conditions that members report into causes. Several members and shards may have the same condition, which is shown once. Pure.
 */
import { wordsOf, type Note, type NoteKind } from '../../../../member/model/note-kinds.js';
import { sentenceOf } from '../../../../member/model/report.js';
import type { Step } from '../advice/step.js';
import type { Draft } from '../causes/draft.js';
import { shown } from './command-words.js';
import type { ReportedGroup } from './reported-group.js';

/** A cause that stands for no finding. */
export function remark(title: string, reason: string, commands: readonly Step[] = []): Draft {
  return { code: 'member-trouble', codes: [], severity: 'advice', title, members: [], reason, commands };
}

export function notesIn(group: ReportedGroup, kinds: readonly NoteKind[]): Draft[] {
  const { reports, outliers, names } = group;
  const troubles = reports
    .flatMap((report) => [report, ...report.servers])
    .flatMap(({ trouble }) => (trouble === undefined ? [] : sentenceOf(trouble)));
  // The finding about differing member lists already reports these conditions.
  const isAboutLists = ({ kind, absent }: Note): boolean =>
    outliers.length > 0 && (absent === undefined ? kind === 'lists-differ' : !names.includes(absent.name));
  const drafts = new Map<string, Draft>();
  // A member with a different member list waits for the wrong members, and would place shards on them.
  const notes = reports.flatMap((report) =>
    report.typedNotes.filter(({ kind }) => !outliers.includes(report) || kind !== 'information'),
  );
  // The members of a shard that leaves a `--cluster` keep the former list until its slots have moved.
  const blocking = outliers.filter(({ name }) => group.layout !== null || group.list.names.includes(name));
  const isComplete = blocking.length === 0 && names.every((name) => group.reportOf(name) !== undefined);
  for (const note of notes.map(withoutShard).map((each) => (isComplete ? each : withoutRebalance(each)))) {
    const { kind, text, detail = '', command, shard } = note;
    if (!kinds.includes(kind) || troubles.includes(wordsOf(note)) || isAboutLists(note)) continue;
    // Each member reports a difference from its own side, and puts a name from its own list into a command, so merge these by kind.
    const key = kind === 'lists-differ' || kind === 'passwords-differ' ? kind : `${text} ${detail}`;
    const steps = command === undefined ? [] : [group.step(command)];
    const draft = drafts.get(key) ?? remark(shown(text.replace(/\.$/, '')), shown(detail), steps);
    drafts.set(key, {
      ...draft,
      members: [...new Set([...draft.members, ...(shard === undefined ? [] : [shown(shard)])])],
    });
  }
  return [...drafts.values()];
}

/** Removes the advice to rebalance, because that command fails until all members respond. */
function withoutRebalance(note: Note): Note {
  if (note.command?.startsWith('vedette group rebalance ') !== true) return note;
  const detail = 'When all members run with the same list, continue with `vedette group rebalance`.';
  return { ...note, detail, command: undefined };
}

/** Removes the shard's name before the text, which only a member's log needs. */
function withoutShard(note: Note): Note {
  const prefix = `${note.shard}: `;
  return note.text.startsWith(prefix) ? { ...note, text: note.text.slice(prefix.length) } : note;
}
