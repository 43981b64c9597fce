/** This replica's current attempt to be elected, and the reason why it has not started or not won an election. */
import type { Candidacy } from '../../failover/cluster/cluster-candidacy.js';
import type { HoldReason } from '../../failover/events.js';
import { FastClusterCandidacy } from '../../failover/cluster/fast-cluster-candidacy.js';
import { StandardClusterCandidacy } from '../../failover/cluster/standard-cluster-candidacy.js';
import type { Randomness } from '../../base/platform/platform.js';
import { describeHold } from '../events/failover-event-publisher.js';

export class ElectionAttempt {
  private readonly standard: StandardClusterCandidacy;
  private readonly fast: FastClusterCandidacy;
  private current: Candidacy;
  private blocker: HoldReason | null = null;
  private publishedKind: string | null = null;

  constructor(random: Randomness) {
    const draw = (bound: number): number => random.integer(bound);
    this.standard = new StandardClusterCandidacy(draw);
    this.fast = new FastClusterCandidacy(draw);
    this.current = this.standard;
  }

  /** The state machine that times the vote requests and counts the votes. */
  get candidacy(): Candidacy {
    return this.current;
  }

  /** Chooses the delays for the next attempt. An attempt that has already requested votes keeps its delays. */
  useDelays(delays: 'standard' | 'fast'): void {
    if (this[delays] === this.current || this.current.epoch !== null) return;
    this.current.reset();
    this.current = this[delays];
  }

  /** Why this replica is not failing over, for CLUSTER INFO; null if nothing blocks it. */
  get reason(): string | null {
    return this.blocker === null ? null : describeHold(this.blocker);
  }

  reset(): void {
    this.candidacy.reset();
    this.clearReason();
  }

  /** Called when no election is needed, because the master has not failed or this node is a master. */
  clearReason(): void {
    this.blocker = null;
    this.publishedKind = null;
  }

  setReason(reason: HoldReason): void {
    this.blocker = reason;
  }

  /**
   * Sets the reason for not failing over, and returns whether to publish it. Only the kind is compared with the last published reason,
   * because the numbers in a reason change constantly.
   */
  setPublishedReason(reason: HoldReason): boolean {
    this.blocker = reason;
    const kind = reason.cause === 'own-candidacy' ? reason.why : reason.cause;
    if (kind === this.publishedKind) return false;
    this.publishedKind = kind;
    return true;
  }
}
