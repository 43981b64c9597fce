/** The tree of replication histories in an archive, and the positions that its snapshots and its stream reach. Pure. */
import { snapshotsOf, type StoredSnapshot } from './snapshots.js';
import { distinctForks, joinRanges } from './segment-summaries.js';
import type { Fork, MasterPosition, Position, StreamRange, ArchiveContents } from './types.js';

/** A snapshot that a stream can continue. */
export interface Base extends StoredSnapshot {
  readonly position: Position;
}

/** The bytes after `from`, up to `to`, are taken from this range. */
export interface Step<Range extends StreamRange> {
  readonly range: Range;
  readonly from: number;
  readonly to: number;
}

export class ReplicationHistoryTree {
  private readonly forks: readonly Fork[];
  private readonly ranges: readonly StreamRange[];
  private readonly bases: readonly Base[];
  private readonly relatives = new Map<string, ReadonlyMap<string, number>>();

  constructor({ manifests, summaries }: ArchiveContents) {
    this.forks = distinctForks(summaries.flatMap(({ forks }) => forks));
    this.ranges = joinRanges(summaries.flatMap(({ ranges }) => ranges));
    this.bases = manifests
      .flatMap(snapshotsOf)
      .filter((file): file is Base => file.position !== null)
      .sort((a, b) => a.atMs - b.atMs);
  }

  /** The offset up to which two histories are the same; -1 if they are not related. */
  sharedUntil(replid: string, other: string): number {
    return this.relativesOf(replid).get(other) ?? -1;
  }

  /**
   * The position without the writes that a failover has lost. A master that restarts from an old file forks too, but the writes before its
   * restart stay restorable, because they are the reason for a backup. Acknowledged writes stay too.
   */
  surviving(position: MasterPosition): Position {
    const successor = this.forks.findLast(({ parent }) => parent === position.replid);
    const isLost = successor !== undefined && successor.master !== position.master;
    return {
      replid: position.replid,
      offset: Math.min(
        position.offset,
        isLost ? Math.max(successor.offset, position.acknowledged ?? 0) : Infinity,
      ),
    };
  }

  /** The histories from which one has forked, newest first, each with the offset after its last shared byte. */
  ancestorsOf(replid: string): { replid: string; end: number }[] {
    const ancestors: { replid: string; end: number }[] = [];
    for (let id = replid; ancestors.length < this.forks.length;) {
      const fork = this.forks.find((each) => each.replid === id);
      if (fork === undefined) break;
      ancestors.push({ replid: (id = fork.parent), end: fork.offset + 1 });
    }
    return ancestors;
  }

  /** The snapshots from which the stream leads to a position without a hole, oldest first. */
  basesOf(target: Position): Base[] {
    return this.bases.filter(({ position: { replid, offset } }) => {
      if (offset > Math.min(target.offset, this.sharedUntil(target.replid, replid))) return false;
      return (this.steps(this.ranges, offset, target).at(-1)?.to ?? offset) === target.offset;
    });
  }

  /** The furthest position of a history that a snapshot and the stream reach; null if no snapshot belongs to it. */
  endOf(replid: string): number | null {
    const base = this.bases.findLast(
      ({ position }) => position.offset <= this.sharedUntil(replid, position.replid),
    );
    if (base === undefined) return null;
    const { offset } = base.position;
    return this.steps(this.ranges, offset, { replid, offset: Infinity }).at(-1)?.to ?? offset;
  }

  isOnPath(range: StreamRange, from: number, target: Position): boolean {
    const to = Math.min(range.to, target.offset, this.sharedUntil(target.replid, range.replid));
    return Math.max(range.from, from) < to;
  }

  /** The path through the stream from an offset to a target. It ends early at a gap. */
  steps<Range extends StreamRange>(ranges: readonly Range[], start: number, target: Position): Step<Range>[] {
    const steps: Step<Range>[] = [];
    let from = start;
    const usable = ranges.filter((range) => this.isOnPath(range, start, target));
    for (const range of usable.sort((a, b) => a.from - b.from)) {
      if (range.from > from) break;
      const to = Math.min(range.to, target.offset, this.sharedUntil(target.replid, range.replid));
      if (to <= from) continue;
      steps.push({ range, from, to });
      from = to;
    }
    return steps;
  }

  private relativesOf(replid: string): ReadonlyMap<string, number> {
    const known = this.relatives.get(replid);
    if (known !== undefined) return known;
    const shared = new Map([[replid, Infinity]]);
    // The loop also visits the entries that it adds.
    for (const [id, limit] of shared) {
      for (const fork of this.forks) {
        const other = fork.replid === id ? fork.parent : fork.parent === id ? fork.replid : null;
        if (other !== null && !shared.has(other)) shared.set(other, Math.min(limit, fork.offset));
      }
    }
    this.relatives.set(replid, shared);
    return shared;
  }
}
