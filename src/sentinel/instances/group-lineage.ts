/**
 * Finds out from INFO which master's data a replica has.
 *
 * A replica keeps its dataset, its offset and the replication id of its former master until it has synchronised with the
 * new one. Its ids show whether they belong to a master of this group. They also show which offsets are comparable: a
 * master that starts without a snapshot counts from the beginning.
 */
import { NO_REPLICATION_ID } from '../../replication/identity.js';
import type { InfoReport } from './info-report.js';

/** The number of ids to remember. A master takes a new id when it starts and when it is promoted. */
const MAX_IDS = 64;

export class GroupLineage {
  /** The replication ids of the group's masters with their generations, latest last. */
  private readonly generations = new Map<string, number>();
  /** Offsets are comparable between ids of one generation, because these ids continue one stream. */
  private latestGeneration = 1;

  /** Records the ids of a server that has the group's data. */
  add(ids: readonly string[]): void {
    if (ids.length === 0) return;
    const generation = this.find(ids) ?? this.nextGeneration();
    for (const id of ids) if (!this.generations.has(id)) this.generations.set(id, generation);
    for (const id of this.generations.keys()) {
      if (this.generations.size <= MAX_IDS) return;
      this.generations.delete(id);
    }
  }

  has(id: string): boolean {
    return this.generations.has(id);
  }

  /** These ids belong to a master that had lost the group's data. */
  remove(ids: readonly string[]): void {
    for (const id of ids) this.generations.delete(id);
  }

  /**
   * The generation of a replica's data; 0 if the data is of another group. The latest generation is assumed while no id of
   * the group is known, and for a replica that reports no id.
   * @param wasSynchronised the replica has been seen synchronised with the group's master, so an unknown id is a new id
   *   that the master has not reported yet
   */
  generationOf(ids: readonly string[], wasSynchronised: boolean): number {
    const isUnjudged = wasSynchronised || this.generations.size === 0 || ids.length === 0;
    return this.find(ids) ?? (isUnjudged ? this.latestGeneration : 0);
  }

  private nextGeneration(): number {
    if (this.generations.size > 0) this.latestGeneration++;
    return this.latestGeneration;
  }

  private find(ids: readonly string[]): number | undefined {
    for (const id of ids) {
      const generation = this.generations.get(id);
      if (generation !== undefined) return generation;
    }
    return undefined;
  }
}

/** The replication ids of a server's dataset, the current one first. Servers before Redis 4 report no id. */
export function replicationIdsOf({ replicationId, formerReplicationId }: InfoReport): readonly string[] {
  return [replicationId, formerReplicationId].filter(
    (id): id is string => id !== null && id !== NO_REPLICATION_ID,
  );
}
