/**
 * Decides whether this replica's master is unable to serve although it responds. In that case the replica requests votes even though no
 * majority has marked the master as FAIL.
 */
import type { CampaignCause } from '../../failover/durable/state-machine-types.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import type { DataLossGuard } from '../../replication/data-loss-guard/data-loss-guard.js';
import type { FailureDetector } from './failure-detector.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';

/**
 * A master that reports for longer than this that it does not lead its durable group is replaced. Until then it may still be asking its
 * group.
 */
const NOT_LEADING_MS = 1000;
/** A replica that suspects its master gives the other masters this time to agree on the failure. */
const AGREEMENT_MS = 1000;
/** Replaces `AGREEMENT_MS` for fast elections in a durable shard, whose members verify the suspicion themselves. */
const FAST_AGREEMENT_MS = 200;

export class MasterHealth {
  /** Since when this replica has suspected its master. */
  private suspicion: { readonly master: KnownNode; readonly sinceMs: number } | null = null;

  constructor(
    private readonly context: NodeContext,
    /** Not its `GroupStatus`, because the checks run after each bus message. */
    private readonly group: Pick<DurableGroup, 'masterLoss' | 'masterUnableForMs' | 'record'>,
    private readonly guard: Pick<DataLossGuard, 'isRefusing'>,
    private readonly persistence: Pick<Persistence, 'worksOnDisk'>,
    private readonly detector: Pick<FailureDetector, 'isFailureRetracted'>,
  ) {}

  /** Whether the master of this durable shard does not respond to this replica, or reports that it cannot acknowledge writes. */
  get hasLostMaster(): boolean {
    const { master } = this.context.view.myself;
    return master !== null && (master.health !== 'alive' || master.unwritableSinceMs !== 0);
  }

  /** Whether the master of this durable shard does not respond to this replica, and the voters' time to agree on FAIL has passed. */
  get isUnreachable(): boolean {
    return this.group.record !== null && this.isAgreementOverdue;
  }

  /** Must be called before the other methods. */
  observe(master: KnownNode | null): void {
    if (master === null || master.health === 'alive' || this.hasFailed(master)) this.suspicion = null;
    else if (this.suspicion?.master !== master) this.suspicion = { master, sinceMs: this.context.nowMs };
  }

  /** Whether the master is marked as FAIL. In a durable shard it counts as merely suspected once a voter reaches it again. */
  hasFailed(master: KnownNode): boolean {
    return (
      master.health === 'failed' && (this.group.record === null || !this.detector.isFailureRetracted(master))
    );
  }

  isUnableToServe(master: KnownNode): boolean {
    return !this.hasFailed(master) && (this.isUnfit(master) || this.isCutOff(master));
  }

  /**
   * The cause reported to the durable group. The group verifies `master-lost`, because a single replica that is cut off from a working
   * master must not replace it.
   */
  campaignCause(master: KnownNode): CampaignCause {
    return this.hasFailed(master) || this.isUnfit(master) ? 'master-failed' : 'master-lost';
  }

  isUnfit(master: KnownNode): boolean {
    return (
      this.guard.isRefusing ||
      // Masters that run Redis never suspect a node without an address.
      (master.isReplaced && this.isAgreementOverdue) ||
      this.group.masterUnableForMs >= NOT_LEADING_MS ||
      this.isUnwritable(master.unwritableSinceMs)
    );
  }

  private get isAgreementOverdue(): boolean {
    const { values, nowMs } = this.context;
    const isFast = this.group.record !== null && values['cluster-election-delay'] === 'fast';
    // Do not wait if the master's machine is silent: the other masters do not monitor it, and would agree only after their timeout.
    const waitMs = this.group.masterLoss.isMachineSilent ? 0 : isFast ? FAST_AGREEMENT_MS : AGREEMENT_MS;
    return this.suspicion !== null && nowMs - this.suspicion.sinceMs >= waitMs;
  }

  /**
   * Whether the master of a durable shard is cut off from its replicas. It then serves nobody, although the other masters may still reach
   * it.
   */
  private isCutOff({ unwritableSinceMs }: KnownNode): boolean {
    if (this.group.record === null) return false;
    const { nowMs, nodeTimeoutMs } = this.context;
    if (this.isAgreementOverdue) return true;
    return (
      unwritableSinceMs !== 0 && nowMs - unwritableSinceMs >= nodeTimeoutMs && this.persistence.worksOnDisk
    );
  }

  /**
   * Whether to replace a master that cannot write. That requires a working local disk, because otherwise the replicas would replace each
   * other forever.
   */
  private isUnwritable(sinceMs: number): boolean {
    const { values, nowMs, nodeTimeoutMs } = this.context;
    if (!values['cluster-replace-unwritable-master'] || sinceMs === 0) return false;
    return nowMs - sinceMs >= nodeTimeoutMs && this.persistence.worksOnDisk;
  }
}
