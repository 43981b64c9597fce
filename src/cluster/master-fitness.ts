/**
 * Whether this replica's master is of no use although it answers. The replica then asks for votes although no majority holds
 * the master to have failed.
 */
import type { CampaignCause } from '../failover/durable/steps.js';
import type { Persistence } from '../engine/persistence/persistence.js';
import type { DurableGroup } from '../replication/group/durable-group.js';
import type { LastCopyGuard } from '../replication/last-copy/last-copy-guard.js';
import type { FailureDetector } from './failure-detector.js';
import type { NodeContext } from './node-context.js';
import type { KnownNode } from './view/node.js';

/** A master that says for longer that it does not lead its durable group is replaced. It may be asking its group. */
const NOT_LEADING_MS = 1000;
/** A replica that suspects its master gives the other masters this time to agree on the failure. */
const AGREEMENT_MS = 1000;
/** The same with the fast election in a durable shard, whose members check the suspicion themselves. */
const FAST_AGREEMENT_MS = 200;

export class MasterFitness {
  /** Since when this replica has suspected its master. */
  private suspicion: { readonly master: KnownNode; readonly sinceMs: number } | null = null;

  constructor(
    private readonly context: NodeContext,
    private readonly group: DurableGroup,
    private readonly guard: Pick<LastCopyGuard, 'isRefusing'>,
    private readonly persistence: Pick<Persistence, 'worksOnDisk'>,
    private readonly detector: Pick<FailureDetector, 'isFailureDenied'>,
  ) {}

  /** The master of this durable shard does not answer this replica, or says that it cannot acknowledge writes. */
  get hasLostMaster(): boolean {
    const { master } = this.context.view.myself;
    return master !== null && (master.health !== 'alive' || master.unwritableSinceMs !== 0);
  }

  /** The master of this durable shard does not answer this replica, and the voters have had their time to agree. */
  get isOutOfReach(): boolean {
    return this.group.record !== null && this.isAgreementOverdue;
  }

  /** Notes the health of this node's master. Called before the other methods. */
  observe(master: KnownNode | null): void {
    if (master === null || master.health === 'alive' || this.hasFailed(master)) this.suspicion = null;
    else if (this.suspicion?.master !== master) this.suspicion = { master, sinceMs: this.context.nowMs };
  }

  /** The voters hold the master to have failed. If they reach it again, the replica of a durable shard only suspects it. */
  hasFailed(master: KnownNode): boolean {
    return (
      master.health === 'failed' && (this.group.record === null || !this.detector.isFailureDenied(master))
    );
  }

  isUnable(master: KnownNode): boolean {
    return !this.hasFailed(master) && (this.isUnfit(master) || this.isCutOff(master));
  }

  /** One replica alone that is cut off from a working master must not replace it. So the group checks that cause. */
  campaignCause(master: KnownNode): CampaignCause {
    return this.hasFailed(master) || this.isUnfit(master) ? 'master-failed' : 'master-lost';
  }

  private isUnfit(master: KnownNode): boolean {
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
    // The other masters do not watch the machine, and would agree only after their timeout.
    const waitMs = this.group.silence.isMachineSilent ? 0 : isFast ? FAST_AGREEMENT_MS : AGREEMENT_MS;
    return this.suspicion !== null && nowMs - this.suspicion.sinceMs >= waitMs;
  }

  /** The other masters may still reach the master of a durable shard, although it serves nobody without its replicas. */
  private isCutOff({ unwritableSinceMs }: KnownNode): boolean {
    if (this.group.record === null) return false;
    const { nowMs, nodeTimeoutMs } = this.context;
    if (this.isAgreementOverdue) return true;
    return (
      unwritableSinceMs !== 0 && nowMs - unwritableSinceMs >= nodeTimeoutMs && this.persistence.worksOnDisk
    );
  }

  /** If no disk of the shard works, the master stays. Otherwise its replicas would replace each other for ever. */
  private isUnwritable(sinceMs: number): boolean {
    const { values, nowMs, nodeTimeoutMs } = this.context;
    if (!values['cluster-replace-unwritable-master'] || sinceMs === 0) return false;
    return nowMs - sinceMs >= nodeTimeoutMs && this.persistence.worksOnDisk;
  }
}
