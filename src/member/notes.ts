/** Tracks the member's active conditions, and logs each one once, when it has lasted long enough to matter. */
import type { Logger } from '../base/log/logger.js';
import { reasonIn, wordsOf, type Note, type NoteKind } from './model/note-kinds.js';
import { hasReached, type Deadlines } from './model/schedule.js';
import { FAILOVER_MARGIN_MS, LOG_DELAY_MS, REPAIR_WARNING_DELAY_MS, WARNING_DELAY_MS } from './times.js';

/** For each kind of condition: how long it must last to be logged as a notice, and as a warning. */
const DELAYS_MS: Readonly<Record<NoteKind, readonly [notice: number, warning: number]>> = {
  // group-log.ts logs missing members.
  missing: [Infinity, Infinity],
  outage: [Infinity, Infinity],
  // The warning is delayed, because the unreachable members may be starting too.
  'lost-copies': [Infinity, FAILOVER_MARGIN_MS],
  repairable: [Infinity, REPAIR_WARNING_DELAY_MS],
  dataset: [Infinity, LOG_DELAY_MS],
  problem: [Infinity, LOG_DELAY_MS],
  'only-copy': [LOG_DELAY_MS, WARNING_DELAY_MS],
  waiting: [LOG_DELAY_MS, WARNING_DELAY_MS],
  'lists-differ': [LOG_DELAY_MS, WARNING_DELAY_MS],
  'passwords-differ': [LOG_DELAY_MS, WARNING_DELAY_MS],
  information: [LOG_DELAY_MS, Infinity],
  weakness: [LOG_DELAY_MS, WARNING_DELAY_MS],
  fault: [Infinity, LOG_DELAY_MS],
};

interface Entry {
  readonly sinceMs: number;
  note: Note;
  logged: 'nothing' | 'notice' | 'warning';
}

export class Notes {
  private readonly present = new Map<string, Entry>();

  constructor(
    private readonly deadlines: Deadlines,
    private readonly log: Logger,
  ) {}

  get texts(): string[] {
    return this.all.map(wordsOf);
  }

  get all(): Note[] {
    return [...this.present.values()].map(({ note }) => note);
  }

  replace(notes: readonly Note[]): void {
    const nowMs = this.deadlines.monotonicMs();
    const byKey = new Map(notes.map((note) => [keyOf(note), note]));
    for (const key of this.present.keys()) if (!byKey.has(key)) this.present.delete(key);
    for (const [key, note] of byKey) {
      const entry = this.present.get(key) ?? { sinceMs: nowMs, note, logged: 'nothing' };
      entry.note = note;
      this.present.set(key, entry);
      const [noticeMs, warningMs] = DELAYS_MS[note.kind];
      const hasLasted = (forMs: number): boolean => hasReached(this.deadlines, entry.sinceMs + forMs);
      const level = hasLasted(warningMs) ? 'warning' : hasLasted(noticeMs) ? 'notice' : 'nothing';
      if (level === 'nothing' || level === entry.logged) continue;
      this.log[level](`${entry.logged === 'notice' ? 'For a minute now: ' : ''}${lineOf(note)}`);
      entry.logged = level;
    }
  }
}

/**
 * The identity of a condition. A wait for a member stays the same condition when the last error changes, and a weakness when its
 * measurement changes.
 */
function keyOf(note: Note): string {
  if (note.kind === 'weakness' || note.kind === 'fault') return note.text;
  return note.absent === undefined ? wordsOf(note) : `${note.kind} ${note.absent.name}`;
}

/**
 * The log line of a condition. It never suggests a command that discards writes while members are unreachable, because they may be working
 * on the other side of a partition.
 */
function lineOf(note: Note): string {
  const { loss, text } = note;
  if (loss === undefined || loss.silent.length === 0) return wordsOf(note);
  return `${text} ${reasonIn(note)} Start the unreachable members, or check the network. If they are permanently lost, \`vedette status\` shows the next step.`;
}
