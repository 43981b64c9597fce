/**
 * One copy of the group's changes: the latest change of each user and directive, in the order of arrival. Pure.
 *
 * Copies that have merged the same changes are equal, whatever the order. The cost of merging changes, and of listing those after a
 * sequence number, does not depend on the size of the copy.
 */
import { BytesMap, BytesSet } from '../../base/resp/bytes-map.js';
import type { Change, Changes, Subject } from './config-changes.js';

interface Entry {
  readonly change: Change;
  readonly sequence: number;
  isCurrent: boolean;
}

/** One effect of a merge. Without `after` the change was purged. */
export interface Replacement {
  readonly subject: Subject;
  readonly before?: Change;
  readonly after?: Change;
}

/** All changes with their sequence numbers. */
export interface ChangeSnapshot extends Changes {
  readonly sequences?: readonly number[];
  readonly minSequence?: number;
}

export class ConfigChangeLog {
  horizon: number;
  /** The minimum sequence number for an incremental read. A reader before it may have missed a tombstone that was purged. */
  private minSequence: number;
  private entries: Entry[] = [];
  private readonly current = new BytesMap<Entry>();
  private readonly tombstones = new Set<Entry>();

  constructor({ horizon, list, sequences = [], minSequence = 0 }: ChangeSnapshot) {
    this.horizon = horizon;
    this.minSequence = minSequence;
    for (const [index, change] of list.entries()) this.put(change, sequences[index] ?? 0);
  }

  get(subject: Subject): Change | undefined {
    return this.current.get(subject)?.change;
  }

  all(): Changes {
    return { horizon: this.horizon, list: this.entriesAfter(-1).map(({ change }) => change) };
  }

  /** The changes for a reader that has those up to this sequence number. */
  after(sequence: number): Changes {
    if (sequence < this.minSequence) return this.all();
    const list = this.entriesAfter(sequence).map(({ change }) => change);
    return { horizon: this.horizon, list, isPartial: true };
  }

  snapshot(): ChangeSnapshot {
    const sequences = this.entriesAfter(-1).map(({ sequence }) => sequence);
    return { sequences, minSequence: this.minSequence, ...this.all() };
  }

  tombstonesUntil(version: number): Change[] {
    return [...this.tombstones].flatMap(({ change }) => (change.version <= version ? [change] : []));
  }

  /** @param sequence the sequence number for the changes that are new in this copy; not lower than in the previous call */
  merge(other: Changes, sequence: number): Replacement[] {
    const replacements = other.horizon > this.horizon ? this.raiseHorizon(other, sequence) : [];
    for (const after of other.list) {
      const before = this.get(after.subject);
      const isPurged = other.horizon < this.horizon && after.version <= this.horizon;
      if (before === undefined ? isPurged : !isLater(after, before)) continue;
      this.put(after, sequence);
      replacements.push({ subject: after.subject, before, after });
    }
    if (this.entries.length > 2 * this.current.size) this.entries = this.entriesAfter(-1);
    return replacements;
  }

  /** Purges the changes that the other copy has purged. */
  private raiseHorizon({ horizon, list, isPartial = false }: Changes, sequence: number): Replacement[] {
    const kept = new BytesSet(list.map(({ subject }) => subject));
    const purged: Replacement[] = [];
    for (const entry of isPartial ? [...this.tombstones] : this.entriesAfter(-1)) {
      const { change } = entry;
      if (change.version > horizon) continue;
      if (!kept.has(change.subject)) {
        this.remove(entry);
        this.minSequence = Math.max(this.minSequence, entry.sequence);
        purged.push({ subject: change.subject, before: change });
      } else if (isTombstone(change)) {
        // A kept tombstone gets a new sequence number, so that readers receive it together with the new horizon, and keep it too.
        this.put(change, sequence);
      }
    }
    // Readers must fetch all changes again, because this copy may never have had the purged tombstones.
    if (!isPartial) this.minSequence = sequence;
    this.horizon = horizon;
    return purged;
  }

  private entriesAfter(sequence: number): Entry[] {
    const start = this.entries.findLastIndex((entry) => entry.sequence <= sequence) + 1;
    return this.entries.slice(start).filter(({ isCurrent }) => isCurrent);
  }

  private put(change: Change, sequence: number): void {
    const former = this.current.get(change.subject);
    if (former !== undefined) this.retire(former);
    const entry = { change, sequence, isCurrent: true };
    this.entries.push(entry);
    this.current.set(change.subject, entry);
    if (isTombstone(change)) this.tombstones.add(entry);
  }

  private remove(entry: Entry): void {
    this.retire(entry);
    this.current.delete(entry.change.subject);
  }

  private retire(entry: Entry): void {
    entry.isCurrent = false;
    this.tombstones.delete(entry);
  }
}

/** A tombstone only cancels earlier changes, so it can be purged when all members have it. */
function isTombstone({ words, overrides }: Change): boolean {
  return words === null || (words.length === 0 && overrides.length === 0);
}

function isLater(a: Change, b: Change): boolean {
  if (a.version !== b.version) return a.version > b.version;
  return a.author === b.author ? JSON.stringify(a) > JSON.stringify(b) : a.author > b.author;
}
