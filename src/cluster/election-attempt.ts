/** This replica's current attempt to be elected, and the reason why it has not started or not won an election. */
import type { Candidacy } from '../failover/candidacy.js';
import type { HoldReason } from '../failover/events.js';
import { FastCandidacy } from '../failover/fast-candidacy.js';
import { StandardCandidacy } from '../failover/standard-candidacy.js';
import type { Randomness } from '../base/platform/platform.js';
import { describeHold } from './events.js';

export class ElectionAttempt {
  private readonly standard: StandardCandidacy;
  private readonly fast: FastCandidacy;
  private current: Candidacy;
  private hold: HoldReason | null = null;
  private publishedKind: string | null = null;

  constructor(random: Randomness) {
    const draw = (bound: number): number => random.integer(bound);
    this.standard = new StandardCandidacy(draw);
    this.fast = new FastCandidacy(draw);
    this.current = this.standard;
  }

  /** When to ask for votes, and the votes received. */
  get candidacy(): Candidacy {
    return this.current;
  }

  /** Chooses the delays of the next attempt. An attempt that has asked for votes goes on with its own. */
  useDelays(delays: 'standard' | 'fast'): void {
    if (this[delays] === this.current || this.current.epoch !== null) return;
    this.current.reset();
    this.current = this[delays];
  }

  /** For CLUSTER INFO; null: there is no reason. */
  get reason(): string | null {
    return this.hold === null ? null : describeHold(this.hold);
  }

  /** Forgets the attempt with its votes. */
  reset(): void {
    this.candidacy.reset();
    this.clearReason();
  }

  /** The master has not failed, or this node is a master: there is no election to win. */
  clearReason(): void {
    this.hold = null;
    this.publishedKind = null;
  }

  setReason(reason: HoldReason): void {
    this.hold = reason;
  }

  /**
   * Sets a reason that is to be published once. Returns false if the last published reason was of the same kind,
   * because the numbers in it change all the time.
   */
  setPublishedReason(reason: HoldReason): boolean {
    this.hold = reason;
    const kind = reason.cause === 'own-candidacy' ? reason.why : reason.cause;
    if (kind === this.publishedKind) return false;
    this.publishedKind = kind;
    return true;
  }
}
