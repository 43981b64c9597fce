/**
 * `down-when-refused`: whether a master whose port refuses connections (refused-connections.ts) is suspected before its
 * timeout. Sentinels and cluster nodes keep one object for each group of a master and its replicas.
 *
 * - The replicas are the second witness. One of them must have lost the master, and none may still have a link to it.
 * - A request or a file may kill each new master in turn. The timeout applies to such a chain of failovers.
 *
 * Only the suspicion comes sooner. Agreement, votes and the choice of the replica do not know of this rule. Pure.
 */

/** A replica's report on its link to the master. Only reports made after the evidence was complete count. */
export type Testimony =
  | 'linked'
  | 'lost'
  /** The replica is reachable and has not answered yet. */
  | 'awaited'
  /** The replica is out of reach, or it has had no link to this master. */
  | 'none';

export type Verdict =
  | { readonly kind: 'dead'; readonly fromMs: number }
  | { readonly kind: 'unproven' }
  /** The master is dead, but the timeout applies because so many failovers came just before. */
  | { readonly kind: 'chain'; readonly failovers: number };

export const UNPROVEN: Verdict = { kind: 'unproven' };

/** How long a silent replica delays the verdict. */
export const TESTIMONY_TIMEOUT_MS = 200;
/** So many early failovers within {@link CHAIN_WINDOW_MS} are a chain. */
export const CHAIN_LENGTH = 3;
export const CHAIN_WINDOW_MS = 10_000;
/** A small group has no replicas for so long a chain. Its last replica does not replace a master that has died this young. */
export const YOUNG_MASTER_MS = 1000;
const SHORTEST_QUESTION_GAP_MS = 2;
const LONGEST_QUESTION_GAP_MS = 1000;

/**
 * When to ask a replica again that has answered at `answeredMs`. It may have answered just before it saw its link break, so
 * the first gaps are short.
 */
export function nextQuestionMs(evidenceSinceMs: number, answeredMs: number): number {
  const gapMs = Math.max((answeredMs - evidenceSinceMs) / 2, SHORTEST_QUESTION_GAP_MS);
  return answeredMs + Math.min(gapMs, LONGEST_QUESTION_GAP_MS);
}

export class EarlySuspicion {
  /** The times of the last early failovers, the latest last. */
  #failoversMs: readonly number[] = [];
  #reportedEvidenceMs: number | null = null;

  /** A master that refused connections was replaced before its timeout. */
  noteFailover(nowMs: number): void {
    this.#failoversMs = [...this.#failoversMs, nowMs].slice(-CHAIN_LENGTH);
  }

  /** @param isSuspected only a link to the master ends a suspicion, because the failover takes the witnesses away */
  judge(evidenceSinceMs: number, testimonies: readonly Testimony[], isSuspected: boolean): Verdict {
    if (testimonies.includes('linked')) return UNPROVEN;
    if (isSuspected) return { kind: 'dead', fromMs: evidenceSinceMs };
    const [lost, awaited] = [count(testimonies, 'lost'), count(testimonies, 'awaited')];
    if (lost === 0) return UNPROVEN;
    const recent = this.#failoversMs.filter((atMs) => evidenceSinceMs - atMs < CHAIN_WINDOW_MS);
    const isYoung = recent.some((atMs) => evidenceSinceMs - atMs < YOUNG_MASTER_MS);
    if (recent.length >= CHAIN_LENGTH || (isYoung && lost + awaited === 1))
      return { kind: 'chain', failovers: recent.length };
    return { kind: 'dead', fromMs: evidenceSinceMs + (awaited > 0 ? TESTIMONY_TIMEOUT_MS : 0) };
  }

  /** Whether the verdict `chain` needs an event. True once for the same evidence. */
  shouldReportChain(evidenceSinceMs: number): boolean {
    if (this.#reportedEvidenceMs === evidenceSinceMs) return false;
    this.#reportedEvidenceMs = evidenceSinceMs;
    return true;
  }
}

/** Why the timeout applies to a dead master, in words. */
export function describeChain(failovers: number): string {
  const cause =
    failovers >= CHAIN_LENGTH
      ? `${failovers} masters before it have died within ${CHAIN_WINDOW_MS / 1000} seconds`
      : 'it has died right after its promotion, and only one replica is left';
  return `the timeout applies, because ${cause}`;
}

function count(testimonies: readonly Testimony[], wanted: Testimony): number {
  return testimonies.filter((testimony) => testimony === wanted).length;
}
