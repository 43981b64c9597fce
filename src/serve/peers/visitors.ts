/**
 * Notices a member that takes part in the group although no other member lists it. Nobody asks it, so only its own requests show it.
 * A new member begins like that, and so does a removed one that starts with an empty folder.
 */
import type { Clock } from '../../platform/platform.js';
import type { Outlook } from '../decisions/outlook.js';
import type { MemberName } from '../member-list.js';
import type { Note } from '../note-kinds.js';

/** A member asks each second. */
const GONE_MS = 5000;
/** The operator normally gives the others the new list within this time. */
const UNLISTED_MS = 60_000;

export class Visitors {
  private readonly visits = new Map<MemberName, { readonly firstMs: number; readonly lastMs: number }>();

  constructor(private readonly clock: Clock) {}

  onVisit(name: MemberName): void {
    const nowMs = this.clock.monotonicMs();
    this.visits.set(name, { firstMs: this.visits.get(name)?.firstMs ?? nowMs, lastMs: nowMs });
  }

  notes({ all }: Outlook): Note[] {
    const nowMs = this.clock.monotonicMs();
    for (const [name, { lastMs }] of this.visits) {
      const isListed = all.some((other) => other.name !== name && other.list.names.includes(name));
      if (isListed || nowMs - lastMs > GONE_MS) this.visits.delete(name);
    }
    return [...this.visits]
      .filter(([, { firstMs }]) => nowMs - firstMs >= UNLISTED_MS)
      .map(([name]) => ({
        kind: 'problem',
        text: `${name} takes part in the group, but no other member lists it.`,
        detail:
          'If it is new, restart the others with its list. If it was removed, stop it and change the password.',
      }));
  }
}
