/** The timestamps by which a server's policy decides when to campaign. They survive a change of policy. */
import type { TimedFacts } from './server-facts.js';
import type { ElectionRefusal } from './election-rule.js';
import { CANDIDATE_TIMEOUT_MS, DEFERRAL_MS, HEARTBEAT_MS } from './timeouts.js';

export class ElectionTimer {
  /** When this replica sends its next pre-vote. */
  pollAtMs = Infinity;
  /** When this server last gave its promise to another candidate. */
  promisedAtMs = -Infinity;
  /** When this replica last refused a requested promotion because another server has a longer history; null if that was long ago. */
  behindAtMs: number | null = null;
  #contactAtMs = -Infinity;
  #deferredSinceMs = Infinity;

  /** The last contact with a master; -Infinity if there was none since the start. */
  get contactAtMs(): number {
    return this.#contactAtMs;
  }

  awaitsCandidate(nowMs: number, savingDelayMs = 0): boolean {
    return nowMs - this.promisedAtMs < CANDIDATE_TIMEOUT_MS + savingDelayMs;
  }

  onStream({ nowMs, facts: { masterSilentMs } }: TimedFacts): void {
    this.#contactAtMs = Math.max(this.#contactAtMs, nowMs - masterSilentMs);
    if (masterSilentMs < HEARTBEAT_MS) this.#deferredSinceMs = Infinity;
  }

  /** This server has found a leading master, or was told to follow one. */
  onMasterFound(nowMs: number): void {
    this.#contactAtMs = nowMs;
    this.#deferredSinceMs = Infinity;
  }

  /** The refusal `behind` starts or continues the wait for a rival; any other refusal ends it. */
  onRefusal(nowMs: number, { kind }: ElectionRefusal): void {
    this.#deferredSinceMs = kind === 'behind' ? Math.min(this.#deferredSinceMs, nowMs) : Infinity;
  }

  /** The rivals get their full time to win, however long this server waited for them before it led. */
  onStepDown(): void {
    this.#deferredSinceMs = Infinity;
  }

  haveRivalsFailed(nowMs: number): boolean {
    return nowMs - this.#deferredSinceMs >= DEFERRAL_MS;
  }
}
