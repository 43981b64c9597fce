/** The timestamps by which a server's policy decides when to campaign. They survive a change of policy. */
import type { Moment } from './steps.js';
import type { SuccessionRefusal } from './succession.js';
import { CANDIDATE_MS, DEFERRAL_MS, HEARTBEAT_MS } from './times.js';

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
    return nowMs - this.promisedAtMs < CANDIDATE_MS + savingDelayMs;
  }

  noteStream({ nowMs, facts: { masterSilentMs } }: Moment): void {
    this.#contactAtMs = Math.max(this.#contactAtMs, nowMs - masterSilentMs);
    if (masterSilentMs < HEARTBEAT_MS) this.#deferredSinceMs = Infinity;
  }

  /** This server has found a leading master, or was told to follow one. */
  noteMaster(nowMs: number): void {
    this.#contactAtMs = nowMs;
    this.#deferredSinceMs = Infinity;
  }

  /** A poll has shown that this server would not win. The refusal `behind` starts or continues the wait for a rival; any other ends it. */
  noteRefusal(nowMs: number, { kind }: SuccessionRefusal): void {
    this.#deferredSinceMs = kind === 'behind' ? Math.min(this.#deferredSinceMs, nowMs) : Infinity;
  }

  /** This master has stepped down. Its rivals get their full time to win, however long it waited for them before it led. */
  noteStepDown(): void {
    this.#deferredSinceMs = Infinity;
  }

  haveRivalsFailed(nowMs: number): boolean {
    return nowMs - this.#deferredSinceMs >= DEFERRAL_MS;
  }
}
