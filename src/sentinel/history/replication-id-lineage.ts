/**
 * The replication ids of a group's masters, in their order. Pure.
 *
 * A server keeps its dataset, its offset and its ids until it has synchronized with another master. So its ids show whether
 * its data come from this group, and from which master. Offsets are comparable only under one id.
 */
import type { DatasetReport } from './dataset-report.js';

/** The number of replication ids to remember. A master gets a new id when it starts and when it is promoted. */
const MAX_IDS = 32;

/** A point in the group's history. */
export interface Position {
  readonly id: string;
  readonly offset: number;
}

export class ReplicationIdLineage {
  /**
   * Maps each replication id, the latest last, to the first id of its dataset. A promotion continues a dataset, and a restart of the master
   * begins another one, because it may have lost writes.
   */
  private readonly origins: Map<string, string>;

  constructor(entries: Iterable<readonly [id: string, origin: string]> = []) {
    this.origins = new Map(entries);
  }

  get entries(): [id: string, origin: string][] {
    return [...this.origins];
  }

  get latestId(): string | null {
    return [...this.origins.keys()].at(-1) ?? null;
  }

  /** Records the ids of the group's master. Its current id becomes the latest one, also if it had been replaced. */
  addMaster(ids: readonly string[], hasRestarted = false): void {
    if (ids.length === 0) return;
    const [id, formerId = id] = ids;
    const origin = hasRestarted ? id : (this.origins.get(id) ?? this.origins.get(formerId) ?? formerId);
    if (!this.has(formerId)) this.origins.set(formerId, origin);
    this.origins.delete(id);
    this.origins.set(id, origin);
    for (const oldest of this.origins.keys()) if (this.origins.size > MAX_IDS) this.origins.delete(oldest);
  }

  /** Records the ids of a synchronized replica, which can report a new id before its master does. */
  addReplica(ids: readonly string[]): void {
    if (!this.has(ids[0])) this.addMaster(ids);
  }

  has(id: string): boolean {
    return this.origins.has(id);
  }

  /** Later ids have greater generations; 0 for an unknown id. */
  generationOf(id: string | null): number {
    return id === null ? 0 : [...this.origins.keys()].indexOf(id) + 1;
  }

  /** Whether the latest master continues the dataset of this id. */
  isContinued(id: string): boolean {
    return this.origins.get(id) === this.origins.get(this.latestId ?? '');
  }

  /** How much of the group's history a dataset has; null if none of its ids is known. */
  positionOf({ ids, offset, forkOffset, ancestors }: DatasetReport): Position | null {
    if (this.has(ids[0])) return { id: ids[0], offset };
    if (this.has(ids[1])) return { id: ids[1], offset: forkOffset };
    return ancestors.find(({ id }) => this.has(id)) ?? null;
  }

  isBefore(a: Position, b: Position): boolean {
    return a.id === b.id ? a.offset < b.offset : this.generationOf(a.id) < this.generationOf(b.id);
  }
}
