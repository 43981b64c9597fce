/**
 * Decides whether a server is intact after a restart, that is, whether it has every write that it has acknowledged.
 *
 * The group file holds a durability claim about the server's data files. The server acknowledges nothing that would falsify a claim which
 * may be on disk. After a restart the server is intact if the claim still holds, and recovering otherwise.
 */
import * as v from 'valibot';
import { compareHistories, serializeHistory, type HistoryPosition } from './history-position.js';
import type { StateSaveTracker } from './state-save-tracker.js';
import type { LoadedDataset, LogFacts } from './server-facts.js';
import { historyShape, lenient } from './json-schemas.js';

export type DurabilityClaim =
  /** Each write reached the kernel before it was acknowledged. The claim holds while the kernel keeps its page cache. */
  | { readonly kind: 'written'; readonly log: string; readonly cache: string }
  /** Each write was fsynced before it was acknowledged. */
  | { readonly kind: 'synced'; readonly log: string }
  /** The server stopped gracefully, and has acknowledged nothing beyond this position. */
  | { readonly kind: 'stopped'; readonly history: HistoryPosition };

/** The stream offsets up to which the AOF is written and synced. */
export interface LogOffsets {
  readonly writtenOffset: number;
  readonly syncedOffset: number | null;
}

export interface GracefulStop {
  /** The history position of the dataset. */
  readonly history: HistoryPosition;
  /** The last fsync of the AOF and the last snapshot have completed. */
  readonly isSaved: boolean;
}

export function isClaimTrue(
  claim: DurabilityClaim | null,
  log: LogFacts,
  dataset: LoadedDataset | null,
  history: HistoryPosition,
): boolean {
  if (claim === null || dataset?.term === undefined) return false;
  switch (claim.kind) {
    case 'written':
      return claim.log === log.id && claim.cache === log.cacheId && dataset.ending === 'mark';
    case 'synced':
      // A power failure may truncate a write that was not synced, and so not acknowledged.
      return claim.log === log.id && dataset.ending !== 'unplaced';
    case 'stopped':
      return compareHistories(history, claim.history) >= 0;
  }
}

/**
 * The claim that is as true for an AOF truncated at `mark` as the given claim is for the untruncated AOF (rewind-points.ts).
 * @param end the last position of the untruncated AOF
 * @param isComplete the last write of that AOF is complete
 */
export function claimAfterTruncation(
  claim: DurabilityClaim | null,
  mark: HistoryPosition,
  end: HistoryPosition,
  isComplete: boolean,
): DurabilityClaim | null {
  if (claim?.kind === 'written' && !isComplete) return null;
  const hasStopped = claim?.kind === 'stopped' && compareHistories(end, claim.history) >= 0;
  return hasStopped ? { kind: 'stopped', history: mark } : claim;
}

export class DurabilityClaims {
  /** The claim that the next write of the group file stores. */
  current: DurabilityClaim | null = null;
  /** The earlier claims that may still be on disk. */
  #earlier: readonly DurabilityClaim[] = [];
  #revision = 0;
  /** The AOF position since which this server has acknowledged only synced writes; null if it also acknowledges unsynced ones. */
  #syncedFromPosition: number | null = null;
  /** The history position at which the current shutdown began. */
  #stoppedAt: HistoryPosition | null = null;
  /** A stronger claim becomes possible as soon as more of the AOF is written or synced. */
  awaitsLog = false;

  constructor(private readonly saves: StateSaveTracker) {}

  get isSettled(): boolean {
    return this.saves.hasSaved(this.#revision);
  }

  /** The offset up to which this server may acknowledge writes. Called in every event loop turn. */
  limitOffset(log: LogOffsets): number {
    let limit = this.#syncedFromPosition === null ? Infinity : (log.syncedOffset ?? 0);
    if (this.#stoppedAt !== null) limit = Math.min(limit, this.#stoppedAt.offset);
    if (this.current !== null) limit = Math.min(limit, this.#limitBy(this.current, log));
    for (const claim of this.#earlier) limit = Math.min(limit, this.#limitBy(claim, log));
    return limit;
  }

  /** Updates the claim to the strongest one that the AOF can guarantee. */
  update(log: LogFacts | null, stop: GracefulStop | null): void {
    if (this.isSettled) this.#earlier = [];
    this.#stoppedAt = stop && (this.#stoppedAt ?? stop.history);
    if (log?.durability !== 'synced') this.#syncedFromPosition = null;
    else if (!log.awaitsMark) this.#syncedFromPosition ??= log.position;
    const stopped: DurabilityClaim | null = this.#stoppedAt && { kind: 'stopped', history: this.#stoppedAt };
    // A shutdown can be interrupted, so the claim `stopped` does not replace a true claim before the files have reached its position.
    const next = stop?.isSaved === true ? stopped : (this.#claimOf(log) ?? stopped);
    const isPossible =
      log !== null &&
      log.id !== null &&
      (log.durability === 'synced' || (log.durability === 'written' && log.cacheId !== null));
    this.awaitsLog = isPossible && stop === null && next?.kind !== log.durability;
    if (JSON.stringify(next) === JSON.stringify(this.current)) return;
    const { current } = this;
    if (current !== null)
      this.#earlier = [...this.#earlier.filter(({ kind }) => kind !== current.kind), current];
    this.current = next;
    this.#revision = this.saves.recordChange();
  }

  #claimOf(log: LogFacts | null): DurabilityClaim | null {
    if (log === null || log.id === null || log.durability === 'nothing') return null;
    if (log.syncedPosition >= (this.#syncedFromPosition ?? Infinity)) return { kind: 'synced', log: log.id };
    // A server that has just become intact may have the last writes only in memory.
    const hasAll = this.current !== null || log.isWritten;
    return log.cacheId === null || !hasAll ? null : { kind: 'written', log: log.id, cache: log.cacheId };
  }

  #limitBy(claim: DurabilityClaim, log: LogOffsets): number {
    if (claim.kind === 'stopped')
      return this.#stoppedAt !== null && claim === this.current ? claim.history.offset : 0;
    return claim.kind === 'written' ? log.writtenOffset : (log.syncedOffset ?? 0);
  }
}

export function serializeClaim(claim: DurabilityClaim | null): object | undefined {
  return claim?.kind === 'stopped'
    ? { ...claim, history: serializeHistory(claim.history) }
    : (claim ?? undefined);
}

/** Undefined for an invalid claim, so that the server starts as recovering. */
export const claimShape = lenient<DurabilityClaim>(
  v.union([
    v.object({ kind: v.literal('stopped'), history: historyShape }),
    v.object({ kind: v.literal('written'), log: v.string(), cache: v.string() }),
    v.object({ kind: v.literal('synced'), log: v.string() }),
  ]),
);
