/** Plans the slot moves that give each remaining shard an equal share, and checks that the data fit. Pure. */
import { SLOT_COUNT } from '../../../base/resp/key-slot.js';
import { EQUAL_LIMIT_SHARE } from '../../../member/decisions/memory-capacity.js';
import { derivedBacklogBytes } from '../../../replication/stream/backlog-size.js';

/** The maximum number of slots per batch. A failover repeats the batch in transit, and both shards hold its keys meanwhile. */
const BATCH_SLOTS = 1024;
const BATCH_BYTES = 128 * 1024 * 1024;
/** The default threshold of `--cluster rebalance`. */
const REBALANCE_THRESHOLD = 0.02;

export interface ShardLoad {
  readonly name: string;
  readonly isDraining: boolean;
  /** The estimated memory of each slot that the shard owns, in ascending order of the slots. */
  readonly slotBytes: ReadonlyMap<number, number>;
  /** The memory that the shard's master needs without keys and backlog. */
  readonly baseBytes: number;
  /** `repl-backlog-size`. A move fills the backlog. */
  readonly backlogBytes: number;
  /** Infinity without `maxmemory`. */
  readonly limitBytes: number;
}

export interface Move<Shard extends ShardLoad = ShardLoad> {
  readonly source: Shard;
  readonly target: Shard;
  readonly slots: readonly number[];
}

export interface PlannedMemoryLimit {
  readonly limitBytes: number;
  /** The machine that imposes this limit. */
  readonly machine?: string;
}

export interface Shortage extends PlannedMemoryLimit {
  readonly name: string;
  readonly neededBytes: number;
}

/** Plans as few slot moves as possible. No shard is both a source and a target. @param shards together they own each slot exactly once */
export function planMoves<Shard extends ShardLoad>(shards: readonly Shard[]): Move<Shard>[] {
  const remaining = shards.filter(({ isDraining }) => !isDraining);
  const bySize = remaining.toSorted((a, b) => b.slotBytes.size - a.slotBytes.size);
  const shareOf = (shard: Shard): number =>
    shard.isDraining ? 0 : Math.ceil((SLOT_COUNT - bySize.indexOf(shard)) / remaining.length);
  const gaps = remaining.map((target) => ({ target, count: shareOf(target) - target.slotBytes.size }));
  return shards.flatMap((source) => {
    // Moving the highest slots first keeps the ranges of both shards contiguous over several batches.
    const surplus = [...source.slotBytes.keys()].slice(shareOf(source)).reverse();
    return gaps.flatMap((gap) => {
      const slots = surplus.splice(0, Math.max(0, gap.count));
      gap.count -= slots.length;
      return slots.length === 0 ? [] : { source, target: gap.target, slots };
    });
  });
}

export function isNearlyEven(shards: readonly ShardLoad[]): boolean {
  const share = SLOT_COUNT / shards.filter(({ isDraining }) => !isDraining).length;
  return shards.every(({ isDraining, slotBytes: { size } }) =>
    isDraining ? size === 0 : Math.abs(size - share) <= REBALANCE_THRESHOLD * share,
  );
}

/** The first batches of the moves that can run concurrently. Each shard takes part in at most one. */
export function nextBatches<Shard extends ShardLoad>(moves: readonly Move<Shard>[]): Move<Shard>[] {
  const busy = new Set<Shard>();
  return moves.flatMap(({ source, target, slots }) => {
    if (busy.has(source) || busy.has(target)) return [];
    busy.add(source).add(target);
    let count = 0;
    for (let bytes = 0; count < Math.min(slots.length, BATCH_SLOTS) && bytes < BATCH_BYTES; count++)
      bytes += source.slotBytes.get(slots[count]) ?? 0;
    return { source, target, slots: slots.slice(0, count) };
  });
}

export function bytesOf({ source, slots }: Move): number {
  return slots.reduce((sum, slot) => sum + (source.slotBytes.get(slot) ?? 0), 0);
}

export function slotCountOf(moves: readonly Move[]): number {
  return moves.reduce((sum, { slots }) => sum + slots.length, 0);
}

/**
 * The shards that would exceed their limit after the moves. A full shard that gains no slots and keeps its limit is not among them.
 * @param limits the new memory limits by shard name, if the layout changes them
 */
export function shortagesAfter(
  shards: readonly ShardLoad[],
  moves: readonly Move[],
  limits?: ReadonlyMap<string, PlannedMemoryLimit>,
): Shortage[] {
  return shards.flatMap((shard) => {
    const { limitBytes, machine }: PlannedMemoryLimit = limits?.get(shard.name) ?? shard;
    const neededBytes = neededBytesAfter(shard, moves, limitBytes);
    const gains = moves.some((move) => move.target === shard && bytesOf(move) > 0);
    const isAffected = !shard.isDraining && (gains || limitBytes < EQUAL_LIMIT_SHARE * shard.limitBytes);
    return isAffected && neededBytes > limitBytes
      ? { name: shard.name, neededBytes, limitBytes, ...(machine && { machine }) }
      : [];
  });
}

export function neededBytesAfter(shard: ShardLoad, moves: readonly Move[], limitBytes: number): number {
  const total = (end: 'source' | 'target'): number =>
    moves.reduce((sum, move) => sum + (move[end] === shard ? bytesOf(move) : 0), 0);
  const usedBytes = [...shard.slotBytes.values()].reduce((sum, bytes) => sum + bytes, shard.baseBytes);
  const isBacklogDerived = shard.backlogBytes === derivedBacklogBytes(shard.limitBytes);
  const backlogBytes = isBacklogDerived ? derivedBacklogBytes(limitBytes) : shard.backlogBytes;
  return usedBytes + backlogBytes + total('target') - total('source');
}
