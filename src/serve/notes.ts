/** Logs each sentence about a lasting condition once, when it has lasted long enough to matter. */
import type { Logger } from '../log/logger.js';
import type { Clock } from '../platform/platform.js';
import { kindOfNote, type NoteKind } from './note-kinds.js';

/** Members that start together need not report that they wait for each other. */
export const QUIET_MS = 500;
/** A start, a restart or a change of settings normally ends within this time. After it somebody should look. */
export const PATIENCE_MS = 60_000;

/** The time after which a note is a notice, and that after which it is a warning. */
const DELAYS_MS: Readonly<Record<NoteKind, readonly [notice: number, warning: number]>> = {
  // See group-log.ts.
  missing: [Infinity, Infinity],
  'lost-copies': [Infinity, QUIET_MS],
  problem: [Infinity, QUIET_MS],
  'only-copy': [QUIET_MS, PATIENCE_MS],
  waiting: [QUIET_MS, PATIENCE_MS],
  'lists-differ': [QUIET_MS, PATIENCE_MS],
  'passwords-differ': [QUIET_MS, PATIENCE_MS],
  information: [QUIET_MS, Infinity],
};

interface Note {
  readonly sinceMs: number;
  readonly kind: NoteKind;
  logged: 'nothing' | 'notice' | 'warning';
}

export class Notes {
  private readonly present = new Map<string, Note>();

  constructor(
    private readonly clock: Clock,
    private readonly log: Logger,
  ) {}

  get texts(): string[] {
    return [...this.present.keys()];
  }

  replace(texts: readonly string[]): void {
    const nowMs = this.clock.monotonicMs();
    for (const text of this.present.keys()) if (!texts.includes(text)) this.present.delete(text);
    for (const text of texts) {
      const note = this.present.get(text) ?? { sinceMs: nowMs, kind: kindOfNote(text), logged: 'nothing' };
      this.present.set(text, note);
      const [noticeMs, warningMs] = DELAYS_MS[note.kind];
      const lastedMs = nowMs - note.sinceMs;
      const level = lastedMs >= warningMs ? 'warning' : lastedMs >= noticeMs ? 'notice' : 'nothing';
      if (level === 'nothing' || level === note.logged) continue;
      this.log[level](note.logged === 'notice' ? `For a minute now: ${text}` : text);
      note.logged = level;
    }
  }
}
