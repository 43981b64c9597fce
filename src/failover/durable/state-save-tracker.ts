/**
 * Which changes of the persistent state are on disk. Each change has a revision. One write is under way at a time, and
 * covers all changes before it. A failed write is repeated until one succeeds.
 */
import { DiskLatency, savingDelayMs } from './disk-latency.js';
import { invariant } from './invariant.js';
import { RETRY_MS, STALL_MS } from './timeouts.js';

export class StateSaveTracker {
  readonly diskLatency = new DiskLatency();
  #revision = 0;
  #savedRevision = 0;
  #writingRevision: number | null = null;
  #writingSinceMs = 0;
  #isStalled = false;
  /** The last write of the group file, if it has failed. */
  #failure: { readonly revision: number; readonly retryAtMs: number } | null = null;

  get revision(): number {
    return this.#revision;
  }

  get isFailing(): boolean {
    return this.#failure !== null || this.#isStalled;
  }

  get wakeAtMs(): number {
    return this.#writingRevision === null ? (this.#failure?.retryAtMs ?? Infinity) : Infinity;
  }

  hasSaved(revision: number): boolean {
    return this.#savedRevision >= revision;
  }

  /** Whether `revision` is unsaved because the last write, which included it, has failed, or because the current write hangs. */
  hasFailed(revision: number): boolean {
    if (this.#isStalled) return !this.hasSaved(revision);
    return this.#failure !== null && this.#failure.revision >= revision && !this.hasSaved(revision);
  }

  /**
   * Whether to keep waiting for the save after `waitedMs`. A write that has hung, or that follows a failed one, gets its full timeout
   * again.
   */
  isWorthWaiting(waitedMs: number): boolean {
    return !this.isFailing || (this.#writingRevision !== null && waitedMs < this.#limitMs);
  }

  get #limitMs(): number {
    return STALL_MS + savingDelayMs([this.diskLatency]);
  }

  /** Returns true once, when the current write has taken so long that it is considered failed. */
  detectStall(nowMs: number): boolean {
    if (this.#isStalled || this.#writingRevision === null) return false;
    this.#isStalled = nowMs - this.#writingSinceMs >= this.#limitMs;
    return this.#isStalled;
  }

  /** Returns the revision of the change. */
  recordChange(): number {
    return ++this.#revision;
  }

  /** Returns true if a write of the present state begins. */
  beginWrite(nowMs: number): boolean {
    if (this.#writingRevision !== null || this.hasSaved(this.#revision)) return false;
    if (this.hasFailed(this.#revision) && nowMs < this.wakeAtMs) return false;
    this.#writingRevision = this.#revision;
    this.#writingSinceMs = nowMs;
    return true;
  }

  endWrite(hasSucceeded: boolean, nowMs: number): void {
    const revision = this.#writingRevision;
    invariant(revision !== null, 'a write ends only after it has begun');
    invariant(revision > this.#savedRevision, 'no write puts an older state on disk');
    this.#writingRevision = null;
    this.#isStalled = false;
    this.diskLatency.recordWrite(nowMs - this.#writingSinceMs);
    if (hasSucceeded) this.#savedRevision = revision;
    this.#failure = hasSucceeded ? null : { revision, retryAtMs: nowMs + RETRY_MS };
  }
}
