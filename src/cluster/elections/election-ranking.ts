/**
 * Ranks this replica against the other candidates to replace its master. Only an election without a fixed delay
 * (`cluster-election-delay fast`) needs the exact rank.
 */
import { NO_EPOCH, type Epoch } from '../../failover/epoch.js';
import { rankByOffset } from '../../failover/replica-ranking.js';
import type { DatasetLineage } from './dataset-lineage.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { KnownNode } from '../view/node.js';

export interface CandidateRank {
  /** The number of replicas of the same master that have more data. */
  readonly rank: number;
  /** Whether all other replicas have reported their offsets since the master stopped responding. */
  readonly isRankCertain: boolean;
  /** The number of candidates that request votes before this one, although they do not have more data. */
  readonly queuePosition: number;
}

export class ElectionRanking {
  /** The unresponsive master for which offsets were requested; null while this replica's master responds. */
  private failingMaster: KnownNode | null = null;
  private requestedAtMs = 0;
  /** The last epoch in which another candidate, of any shard, requested votes. */
  rivalEpoch = NO_EPOCH;
  /** The last epoch in which a better-ranked replica of this shard requested votes. */
  betterRivalEpoch = NO_EPOCH;

  constructor(
    private readonly context: NodeContext,
    private readonly messenger: BusMessageSender,
    private readonly lineage: DatasetLineage,
  ) {}

  /** Pings the other replicas once when the master stops responding. Their PONGs carry their current offsets. */
  requestOffsets(master: KnownNode): void {
    if (this.failingMaster === master) return;
    this.failingMaster = master;
    this.requestedAtMs = this.context.nowMs;
    for (const rival of this.rivals(master)) this.messenger.ping(rival);
  }

  onRivalRequest(rival: KnownNode, epoch: Epoch): void {
    this.rivalEpoch = epoch;
    const isAhead = rival.replicationOffset > this.lineage.offset || this.winsTie(rival);
    if (isAhead && rival.master === this.context.view.myself.master) this.betterRivalEpoch = epoch;
  }

  /** Called when the master responds again or has been replaced. */
  forget(): void {
    this.failingMaster = null;
  }

  /**
   * This replica's rank by Redis's rules, which also count failed replicas. A working replica with the same data ranks first if it is in
   * the preferred zone or has a lower election penalty.
   */
  rank(master: KnownNode): number {
    const { myself } = this.context.view;
    const hasPreferredRival = this.rivals(master).some(
      (rival) => this.hasSameData(rival) && isPreferred(rival, myself),
    );
    return this.rankAmong(this.candidates(master)) + Number(hasPreferredRival);
  }

  private hasSameData({ replicationOffset }: KnownNode): boolean {
    return replicationOffset === this.lineage.offset;
  }

  private winsTie(rival: KnownNode): boolean {
    const { myself } = this.context.view;
    const isFirst = isPreferred(rival, myself) || (!isPreferred(myself, rival) && rival.id < myself.id);
    return isFirst && this.hasSameData(rival);
  }

  /** This replica's rank among the working replicas. */
  exactRank(master: KnownNode): CandidateRank {
    const { requestedAtMs } = this;
    const rivals = this.rivals(master);
    const responding = rivals.filter(({ dataReceivedMs }) => dataReceivedMs >= requestedAtMs);
    const equals = responding.filter((rival) => this.winsTie(rival));
    return {
      rank: this.rankAmong(rivals),
      isRankCertain: responding.length === rivals.length,
      queuePosition: equals.length + this.earlierElections(master),
    };
  }

  /**
   * Counts the failed masters that are replaced before this replica's. Masters that fail together are replaced in the order of their ids,
   * because otherwise their replicas would split the votes of one epoch.
   */
  private earlierElections(master: KnownNode): number {
    let count = 0;
    for (const node of this.context.view.nodes) {
      const isReplaced = !node.isMaster || node.slots.size === 0;
      if (node.health === 'alive' || isReplaced || node.id >= master.id) continue;
      if (this.rivals(node).length > 0) count++;
    }
    return count;
  }

  private rankAmong(others: readonly KnownNode[]): number {
    return rankByOffset(
      this.lineage.offset,
      others.map(({ replicationOffset }) => replicationOffset),
    );
  }

  /** The other replicas of a master that may replace it. */
  private candidates(master: KnownNode): KnownNode[] {
    const { myself } = this.context.view;
    return [...master.replicas].filter((node) => node !== myself && !node.neverFailsOver);
  }

  private rivals(master: KnownNode): KnownNode[] {
    return this.candidates(master).filter((node) => node.isUsable && node.health === 'alive');
  }
}

/** The zone decides first, then the election penalty. */
function isPreferred(a: KnownNode, b: KnownNode): boolean {
  return a.isInPreferredZone === b.isInPreferredZone
    ? a.electionPenalty < b.electionPenalty
    : a.isInPreferredZone;
}
