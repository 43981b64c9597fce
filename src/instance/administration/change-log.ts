/**
 * One copy of the group's changes: the latest change of each subject, in the order of their arrival. Pure.
 *
 * Copies that have merged the same changes are equal, in whatever order. Merging some changes, and listing those after a sequence number,
 * takes a time that does not depend on the size of the copy.
 */
import { BytesMap, BytesSet } from '../../base/resp/bytes-map.js';
import type { Change, Changes, Subject } from './changes.js';

interface Entry {
  readonly change: Change;
  readonly sequence: number;
  isCurrent: boolean;
}

/** An effect of a merge. A change without a successor has been forgotten. */
export interface Replacement {
  readonly subject: Subject;
  readonly before?: Change;
  readonly after?: Change;
}

/** All changes with their order. Files of 0.3.0 lack the order. */
export interface ChangeSnapshot extends Changes {
  readonly sequences?: readonly number[];
  readonly leastSequence?: number;
}

export class ChangeLog {
  horizon: number;
  /** A reader that is before this sequence number may have missed a tombstone that is forgotten. */
  private leastSequence: number;
  private entries: Entry[] = [];
  private readonly current = new BytesMap<Entry>();
  private readonly tombstones = new Set<Entry>();

  constructor({ horizon, list, sequences = [], leastSequence = 0 }: ChangeSnapshot) {
    this.horizon = horizon;
    this.leastSequence = leastSequence;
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
    if (sequence < this.leastSequence) return this.all();
    const list = this.entriesAfter(sequence).map(({ change }) => change);
    return { horizon: this.horizon, list, isPartial: true };
  }

  snapshot(): ChangeSnapshot {
    const sequences = this.entriesAfter(-1).map(({ sequence }) => sequence);
    return { sequences, leastSequence: this.leastSequence, ...this.all() };
  }

  /** The tombstones up to this version. */
  tombstonesUntil(version: number): Change[] {
    return [...this.tombstones].flatMap(({ change }) => (change.version <= version ? [change] : []));
  }

  /** @param sequence for the changes that are new here; not less than in the call before */
  merge(other: Changes, sequence: number): Replacement[] {
    const replacements = other.horizon > this.horizon ? this.raiseHorizon(other, sequence) : [];
    for (const after of other.list) {
      const before = this.get(after.subject);
      const isForgotten = other.horizon < this.horizon && after.version <= this.horizon;
      if (before === undefined ? isForgotten : !isLater(after, before)) continue;
      this.put(after, sequence);
      replacements.push({ subject: after.subject, before, after });
    }
    if (this.entries.length > 2 * this.current.size) this.entries = this.entriesAfter(-1);
    return replacements;
  }

  /** Forgets the changes that the other copy has forgotten. */
  private raiseHorizon({ horizon, list, isPartial = false }: Changes, sequence: number): Replacement[] {
    const kept = new BytesSet(list.map(({ subject }) => subject));
    const forgotten: Replacement[] = [];
    for (const entry of isPartial ? [...this.tombstones] : this.entriesAfter(-1)) {
      const { change } = entry;
      if (change.version > horizon) continue;
      if (!kept.has(change.subject)) {
        this.remove(entry);
        this.leastSequence = Math.max(this.leastSequence, entry.sequence);
        forgotten.push({ subject: change.subject, before: change });
      } else if (isTombstone(change)) {
        // A reader gets it again with the new horizon, and so keeps it too.
        this.put(change, sequence);
      }
    }
    // This copy may never have had the forgotten tombstones.
    if (!isPartial) this.leastSequence = sequence;
    this.horizon = horizon;
    return forgotten;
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

/** Such a change only cancels earlier ones, so it can be forgotten when all members have it. */
function isTombstone({ words, overrides }: Change): boolean {
  return words === null || (words.length === 0 && overrides.length === 0);
}

function isLater(a: Change, b: Change): boolean {
  if (a.version !== b.version) return a.version > b.version;
  return a.author === b.author ? JSON.stringify(a) > JSON.stringify(b) : a.author > b.author;
}
