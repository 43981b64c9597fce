/** Logs each sentence about a lasting condition once, when it has lasted long enough to matter. */
import type { Logger } from '../log/logger.js';
import type { Clock } from '../platform/platform.js';

/** Members that start together need not report that they wait for each other. */
const QUIET_MS = 500;

export class Notes {
  private readonly present = new Map<string, { readonly sinceMs: number; isLogged: boolean }>();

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
      const note = this.present.get(text) ?? { sinceMs: nowMs, isLogged: false };
      this.present.set(text, note);
      if (note.isLogged || nowMs - note.sinceMs < QUIET_MS) continue;
      note.isLogged = true;
      this.log.warning(text);
    }
  }
}
