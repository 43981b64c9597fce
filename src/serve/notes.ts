/** Logs each sentence about a lasting condition once, when it has lasted long enough to matter. */
import type { Logger } from '../log/logger.js';
import type { Clock } from '../platform/platform.js';
import { wordsOf, type Note, type NoteKind } from './note-kinds.js';

/** Members that start together need not report that they wait for each other. */
export const QUIET_MS = 500;
/** A start, a restart or a change of settings normally ends within this time. After it somebody should look. */
export const PATIENCE_MS = 60_000;
/** A member has begun its repair after this time, unless it needs the operator. */
const REPAIR_MS = 10_000;

/** The time after which a note is a notice, and that after which it is a warning. */
const DELAYS_MS: Readonly<Record<NoteKind, readonly [notice: number, warning: number]>> = {
  // See group-log.ts.
  missing: [Infinity, Infinity],
  'lost-copies': [Infinity, QUIET_MS],
  repairable: [Infinity, REPAIR_MS],
  problem: [Infinity, QUIET_MS],
  'only-copy': [QUIET_MS, PATIENCE_MS],
  waiting: [QUIET_MS, PATIENCE_MS],
  'lists-differ': [QUIET_MS, PATIENCE_MS],
  'passwords-differ': [QUIET_MS, PATIENCE_MS],
  information: [QUIET_MS, Infinity],
};

interface Entry {
  readonly sinceMs: number;
  readonly note: Note;
  logged: 'nothing' | 'notice' | 'warning';
}

export class Notes {
  private readonly present = new Map<string, Entry>();

  constructor(
    private readonly clock: Clock,
    private readonly log: Logger,
  ) {}

  get texts(): string[] {
    return [...this.present.keys()];
  }

  get all(): Note[] {
    return [...this.present.values()].map(({ note }) => note);
  }

  replace(notes: readonly Note[]): void {
    const nowMs = this.clock.monotonicMs();
    const byText = new Map(notes.map((note) => [wordsOf(note), note]));
    for (const text of this.present.keys()) if (!byText.has(text)) this.present.delete(text);
    for (const [text, note] of byText) {
      const entry = this.present.get(text) ?? { sinceMs: nowMs, note, logged: 'nothing' };
      this.present.set(text, entry);
      const [noticeMs, warningMs] = DELAYS_MS[note.kind];
      const lastedMs = nowMs - entry.sinceMs;
      const level = lastedMs >= warningMs ? 'warning' : lastedMs >= noticeMs ? 'notice' : 'nothing';
      if (level === 'nothing' || level === entry.logged) continue;
      this.log[level](`${entry.logged === 'notice' ? 'For a minute now: ' : ''}${lineOf(note)}`);
      entry.logged = level;
    }
  }
}

/** A member cannot tell whether the silent ones are lost, or work on without it. So its log offers no command that gives writes up. */
function lineOf(note: Note): string {
  const { loss, text } = note;
  if (loss === undefined || loss.silent.length === 0) return wordsOf(note);
  return `${text} Start the silent members, or check the network. If they are lost for ever, \`vedette status\` tells the next step.`;
}
