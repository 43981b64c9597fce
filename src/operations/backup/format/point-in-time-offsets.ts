/**
 * Computes the replication positions of all shards at a point in time. Pure.
 *
 * Checkpoints come from the masters, so they are right however late the stream arrives. Between two checkpoints the arrival times refine
 * the offsets, unless slots are moving: only a checkpoint has each moving key exactly once.
 */
import type { ReplicationHistoryTree } from './replication-history-tree.js';
import type { Checkpoint, Mark, Piece, Position, ShardState, SlotRanges } from './types.js';

export interface ShardCut {
  readonly position: Position;
  readonly slots: SlotRanges | null;
  /** Bytes of writes that the master had at the point in time, and that a failover has lost. */
  readonly lostBytes: number;
}

export interface Evidence {
  readonly histories: ReplicationHistoryTree;
  /** The pieces of the stream that arrived around the point in time. */
  readonly pieces: readonly Piece[];
  readonly marks: readonly Mark[];
  /** Positions that the masters had before the point in time. */
  readonly earlier: readonly Position[];
}

/**
 * @param before the last checkpoint at or before the point in time
 * @param next the checkpoint after it, if any
 * @returns the cuts of the shards; if two have a key, the first one wins
 */
export function cutAt(
  atMs: number,
  before: Checkpoint,
  next: Checkpoint | undefined,
  evidence: Evidence,
): ShardCut[] {
  const { histories, marks } = evidence;
  const areSlotsStable = next !== undefined && haveSameSlots(before, next);
  const part = (shard: ShardState, wanted: number, slots: SlotRanges | null): ShardCut => {
    const offset = marks
      .filter((mark) => mark.atMs > atMs && isIn(histories, mark, shard))
      .reduce((minOffset, mark) => Math.min(minOffset, mark.offset), wanted);
    const position = histories.surviving({ ...shard, offset });
    return { position, slots, lostBytes: offset - position.offset };
  };
  const shardMarks = before.shards.map((shard, index) => {
    const end = areSlotsStable ? next.shards[index] : undefined;
    const offset = end === undefined ? shard.offset : refined(atMs, shard, end, evidence);
    // Early releases recorded the offset of a lagging replica when its master did not respond.
    const reached =
      shard.slots === null ? evidence.earlier.filter(({ replid }) => replid === shard.replid) : [];
    return part(
      shard,
      reached.reduce((maxOffset, position) => Math.max(maxOffset, position.offset), offset),
      shard.slots,
    );
  });
  const arriving = before.shards.flatMap((shard) =>
    shard.arriving === null ? [] : [part(shard, shard.arriving.offset, shard.arriving.slots)],
  );
  return [...shardMarks, ...arriving].filter(({ slots }) => slots?.length !== 0);
}

function refined(
  atMs: number,
  shard: ShardState,
  end: ShardState,
  { histories, pieces, marks }: Evidence,
): number {
  if (histories.sharedUntil(shard.replid, end.replid) < shard.offset) return shard.offset;
  let offset = shard.offset;
  for (const piece of pieces) {
    if (piece.replid !== shard.replid) continue;
    offset = Math.max(offset, piece.arrivals.findLast(([arrivedAtMs]) => arrivedAtMs <= atMs)?.[1] ?? 0);
  }
  for (const mark of marks) {
    if (mark.atMs === atMs + 1 && isIn(histories, mark, shard)) offset = Math.max(offset, mark.offset);
  }
  return Math.min(offset, end.offset, histories.sharedUntil(shard.replid, end.replid));
}

function isIn(histories: ReplicationHistoryTree, mark: Mark, { replid }: Position): boolean {
  return histories.sharedUntil(replid, mark.replid) > mark.offset;
}

function haveSameSlots(first: Checkpoint, second: Checkpoint): boolean {
  const isMoving = [...first.shards, ...second.shards].some(({ arriving }) => arriving !== null);
  const layoutOf = ({ shards }: Checkpoint): string => JSON.stringify(shards.map(({ slots }) => slots));
  return !isMoving && layoutOf(first) === layoutOf(second);
}
