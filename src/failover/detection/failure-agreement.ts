/**
 * Agreement that a peer has failed: the failure reports of other nodes, and the threshold that confirms the failure.
 *
 * A report is valid until it is withdrawn or expires. The caller gives the threshold: the quorum in Sentinel, the majority of the masters
 * in Cluster. The agreement is not consensus; it only permits an election.
 */
import type { NodeId } from '../node-ids.js';

export class FailureReports {
  readonly #reportedMs = new Map<NodeId, number>();
  readonly #validityMs: () => number;

  /** @param validityMs how long a report counts; read at each use, because it can be reconfigured */
  constructor(validityMs: () => number) {
    this.#validityMs = validityMs;
  }

  /** A repeated report restarts its validity period. */
  report(reporter: NodeId, nowMs: number): void {
    this.#reportedMs.set(reporter, nowMs);
  }

  /** Called when `reporter` has retracted its report or is no longer known. */
  withdraw(reporter: NodeId): void {
    this.#reportedMs.delete(reporter);
  }

  withdrawAll(): void {
    this.#reportedMs.clear();
  }

  has(reporter: NodeId, nowMs: number): boolean {
    const reportedMs = this.#reportedMs.get(reporter);
    return reportedMs !== undefined && nowMs <= reportedMs + this.#validityMs();
  }

  /** Also removes the expired reports. */
  count(nowMs: number): number {
    for (const [reporter, reportedMs] of this.#reportedMs) {
      if (nowMs > reportedMs + this.#validityMs()) this.#reportedMs.delete(reporter);
    }
    return this.#reportedMs.size;
  }

  /** When the oldest report expires; null without reports. */
  get nextExpiryMs(): number | null {
    let oldestMs: number | null = null;
    for (const reportedMs of this.#reportedMs.values()) {
      if (oldestMs === null || reportedMs < oldestMs) oldestMs = reportedMs;
    }
    return oldestMs === null ? null : oldestMs + this.#validityMs();
  }
}

/** `lapses`: ends when too few reports are left (ODOWN). `sticks`: holds until it is cleared (FAIL). */
export type AgreementKind = 'lapses' | 'sticks';

export class FailureAgreement {
  readonly #kind: AgreementKind;
  #sinceMs: number | null = null;

  constructor(kind: AgreementKind) {
    this.#kind = kind;
  }

  get sinceMs(): number | null {
    return this.#sinceMs;
  }

  get holds(): boolean {
    return this.#sinceMs !== null;
  }

  /**
   * Compares the number of agreeing nodes with the threshold.
   * @param suspected whether this node itself suspects the peer; reports of others do not count without that
   * @param agreeing the number of agreeing nodes, this one included
   * @returns what changed; null if nothing did
   */
  evaluate(
    nowMs: number,
    suspected: boolean,
    agreeing: number,
    threshold: number,
  ): 'reached' | 'lapsed' | null {
    const enough = suspected && agreeing >= threshold;
    if (enough && this.#sinceMs === null) {
      this.#sinceMs = nowMs;
      return 'reached';
    }
    if (!enough && this.#sinceMs !== null && this.#kind === 'lapses') {
      this.#sinceMs = null;
      return 'lapsed';
    }
    return null;
  }

  /** Adopts a failure that another node has confirmed (a FAIL message). True if there was no agreement yet. */
  adopt(nowMs: number): boolean {
    if (this.#sinceMs !== null) return false;
    this.#sinceMs = nowMs;
    return true;
  }

  /** Ends the agreement. True if there was one. */
  clear(): boolean {
    const held = this.#sinceMs !== null;
    this.#sinceMs = null;
    return held;
  }
}
