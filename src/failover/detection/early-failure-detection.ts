/**
 * `down-when-refused`: whether a master whose port refuses connections (refused-connections.ts) is suspected before its timeout. Sentinels
 * and cluster nodes keep one object for each master with its replicas.
 *
 * - The replicas must corroborate the failure: at least one has lost its link to the master, and none still has one.
 * - A request or a file may crash each new master in turn. The full timeout applies to such a chain of failovers.
 *
 * Only the suspicion comes sooner. Agreement, votes and replica selection are unaffected. Pure.
 */

/** A replica's report on its link to the master. Only reports made after the refused connections marked the master as dead are used. */
export type ReplicaLinkReport =
  | 'linked'
  | 'lost'
  /** The replica is reachable and has not answered yet. */
  | 'awaited'
  /** The replica is out of reach, or it has had no link to this master. */
  | 'none';

export type Verdict =
  | { readonly kind: 'dead'; readonly fromMs: number }
  | { readonly kind: 'unproven' }
  /** The master is dead, but the full timeout applies because too many failovers came just before. */
  | { readonly kind: 'chain'; readonly failovers: number };

export const UNPROVEN: Verdict = { kind: 'unproven' };

/** How long an unresponsive replica delays the verdict that the master is dead. */
export const LINK_REPORT_TIMEOUT_MS = 200;
/** This many early failovers within {@link CHAIN_WINDOW_MS} count as a chain of failovers. */
export const CHAIN_LENGTH = 3;
export const CHAIN_WINDOW_MS = 10_000;
/**
 * The last replica does not replace, before the timeout, a master that died this soon after its promotion. A small group has too few
 * replicas to reach {@link CHAIN_LENGTH}.
 */
export const YOUNG_MASTER_MS = 1000;
const MIN_PROBE_INTERVAL_MS = 2;
const MAX_PROBE_INTERVAL_MS = 1000;

/**
 * When to probe a replica again after its response at `respondedAtMs`. The first intervals are short, because the replica may have
 * responded just before it saw its link break.
 */
export function nextProbeMs(evidenceSinceMs: number, respondedAtMs: number): number {
  const gapMs = Math.max((respondedAtMs - evidenceSinceMs) / 2, MIN_PROBE_INTERVAL_MS);
  return respondedAtMs + Math.min(gapMs, MAX_PROBE_INTERVAL_MS);
}

export class EarlyFailureDetection {
  /** The times of the last early failovers, the latest last. */
  #failoversMs: readonly number[] = [];
  #reportedEvidenceMs: number | null = null;

  /** A master that refused connections was replaced before its timeout. */
  recordFailover(nowMs: number): void {
    this.#failoversMs = [...this.#failoversMs, nowMs].slice(-CHAIN_LENGTH);
  }

  /**
   * @param isSuspected the master is already suspected. Only a replica with a link to it ends the suspicion, because the failover redirects
   * the replicas that reported the loss
   */
  evaluate(
    evidenceSinceMs: number,
    linkReports: readonly ReplicaLinkReport[],
    isSuspected: boolean,
  ): Verdict {
    if (linkReports.includes('linked')) return UNPROVEN;
    if (isSuspected) return { kind: 'dead', fromMs: evidenceSinceMs };
    const [lost, awaited] = [count(linkReports, 'lost'), count(linkReports, 'awaited')];
    if (lost === 0) return UNPROVEN;
    const recent = this.#failoversMs.filter((atMs) => evidenceSinceMs - atMs < CHAIN_WINDOW_MS);
    const isYoung = recent.some((atMs) => evidenceSinceMs - atMs < YOUNG_MASTER_MS);
    if (recent.length >= CHAIN_LENGTH || (isYoung && lost + awaited === 1))
      return { kind: 'chain', failovers: recent.length };
    return { kind: 'dead', fromMs: evidenceSinceMs + (awaited > 0 ? LINK_REPORT_TIMEOUT_MS : 0) };
  }

  /** Whether to emit an event for the verdict `chain`. True only once for each series of refused connections. */
  shouldReportChain(evidenceSinceMs: number): boolean {
    if (this.#reportedEvidenceMs === evidenceSinceMs) return false;
    this.#reportedEvidenceMs = evidenceSinceMs;
    return true;
  }
}

export function describeChain(failovers: number): string {
  const cause =
    failovers >= CHAIN_LENGTH
      ? `${failovers} masters before it have died within ${CHAIN_WINDOW_MS / 1000} seconds`
      : 'it has died right after its promotion, and only one replica is left';
  return `the timeout applies, because ${cause}`;
}

function count(linkReports: readonly ReplicaLinkReport[], wanted: ReplicaLinkReport): number {
  return linkReports.filter((linkReport) => linkReport === wanted).length;
}
