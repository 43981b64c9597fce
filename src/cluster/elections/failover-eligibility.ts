/** Decides whether this replica may run for election, based on its settings, its links and its data. */
import type { Shutdown } from '../../engine/server/shutdown.js';
import type { HoldReason } from '../../failover/events.js';
import type { ReplicaRefusal } from '../../failover/replica-ranking.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import type { DataLossGuard } from '../../replication/data-loss-guard/data-loss-guard.js';
import type { DatasetLineage } from './dataset-lineage.js';
import type { NodeContext } from '../node-context.js';
import { lacksVoters } from '../rules/cluster-state-evaluator.js';
import { hasElectingPeers } from '../shard-elections/election-mode-switch.js';
import type { KnownNode } from '../view/node.js';

export class FailoverEligibility {
  constructor(
    private readonly context: NodeContext,
    private readonly lineage: DatasetLineage,
    private readonly group: DurableGroup,
    private readonly guard: Pick<DataLossGuard, 'isRefusing'>,
    private readonly shutdown: Pick<Shutdown, 'isInProgress'>,
    /** Whether the shard holds keys of slots that it is about to own. */
    private readonly isImporting: () => boolean,
  ) {}

  /** Why this replica may not run for election; null if it may. A manual failover ignores the settings and the age of the data. */
  blocker(master: KnownNode, isManual: boolean): HoldReason | null {
    if (master.slots.size === 0 && !this.isImporting())
      return { cause: 'own-candidacy', why: 'master-without-slots' };
    if (isManual) return null;
    const { myself } = this.context.view;
    if (myself.neverFailsOver) return { cause: 'own-candidacy', why: 'disabled' };
    if (this.shutdown.isInProgress) return { cause: 'own-candidacy', why: 'stopping' };
    if (!this.group.isEnabled && hasElectingPeers(this.context.view))
      return { cause: 'own-candidacy', why: 'non-durable' };
    if (this.wouldSpoilElection(master)) return { cause: 'own-candidacy', why: 'cut-off' };
    // A durable group knows exactly which replica has all data.
    if (this.group.record !== null) return null;
    // The master has lost data, so data of any age are better.
    if (this.guard.isRefusing || (master.isReplaced && this.lineage.offset > 0)) return null;
    const refusal = this.dataRefusal(master);
    if (refusal === null) return null;
    const { host, port } = myself;
    return { cause: 'no-good-replica', refusals: [{ replica: `${host}:${port}`, refusal }] };
  }

  /**
   * Whether this replica cannot reach a majority while another replica might. A master that has voted refuses the shard's other replicas
   * for twice the node timeout, so each hopeless attempt would cost them a vote.
   */
  private wouldSpoilElection(master: KnownNode): boolean {
    const { myself } = this.context.view;
    const hasRival = [...master.replicas].some((node) => node !== myself && !node.neverFailsOver);
    return hasRival && lacksVoters(this.context.view);
  }

  private dataRefusal(master: KnownNode): ReplicaRefusal | null {
    const { context, lineage } = this;
    const { values, nodeTimeoutMs } = context;
    const factor = values['cluster-replica-validity-factor'];
    const hasData = lineage.offset > 0;
    const needsData = values['cluster-replica-no-failover'] === 'if-empty' || this.isDataElsewhere(master);
    if (factor === 0) return hasData || !needsData ? null : { kind: 'without-data' };
    const { ageMs } = lineage;
    if (!hasData || ageMs === null) return { kind: 'never-synchronised' };
    const limitMs = values['repl-ping-replica-period'] * 1000 + nodeTimeoutMs * factor;
    const beyondMs = ageMs > nodeTimeoutMs ? ageMs - nodeTimeoutMs : ageMs;
    return beyondMs > limitMs ? { kind: 'master-link-down', forMs: beyondMs, limitMs } : null;
  }

  /** Whether another working replica has data of this shard, or has not been heard from since this process started. */
  private isDataElsewhere(master: KnownNode): boolean {
    const others = [...master.replicas].filter((node) => node !== this.context.view.myself && node.isUsable);
    return others.some((node) => node.replicationOffset > 0 || node.dataReceivedMs === 0);
  }
}
