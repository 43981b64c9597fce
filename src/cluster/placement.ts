/**
 * How well this replica is placed to take over from its master, compared with the other candidates. Only an election
 * without a fixed delay needs that exactly (`cluster-election-delay fast`).
 */
import { NO_EPOCH, type Epoch } from '../failover/epoch.js';
import { rankByOffset } from '../failover/replica-ranking.js';
import type { Lineage } from './lineage.js';
import type { Messenger } from './messenger.js';
import type { NodeContext } from './node-context.js';
import type { KnownNode } from './view/node.js';

export interface Standing {
  /** The number of replicas of the same master that have more data. */
  readonly rank: number;
  /** The other replicas have told their offsets since the master stopped answering. */
  readonly isRankCertain: boolean;
  /** The number of candidates that ask for votes before this one, though they have no more data. */
  readonly queue: number;
}

export class Placement {
  /** The master that does not answer; null: this replica's master does. */
  private failing: KnownNode | null = null;
  private askedAtMs = 0;
  /** The last epoch in which another candidate, of any shard, asked for votes. */
  rivalEpoch = NO_EPOCH;
  /** The same for a replica of this shard that goes first. */
  betterRivalEpoch = NO_EPOCH;

  constructor(
    private readonly context: NodeContext,
    private readonly messenger: Messenger,
    private readonly lineage: Lineage,
  ) {}

  /**
   * The master does not answer. Asks the other replicas for their offsets, once. Any message has the offset, and they
   * answer a PING at once.
   */
  compare(master: KnownNode): void {
    if (this.failing === master) return;
    this.failing = master;
    this.askedAtMs = this.context.nowMs;
    for (const rival of this.rivals(master)) this.messenger.ping(rival);
  }

  /** Another replica asks for votes. */
  noteRival(rival: KnownNode, epoch: Epoch): void {
    this.rivalEpoch = epoch;
    const isAhead = rival.replicationOffset > this.lineage.offset || this.winsTie(rival);
    if (isAhead && rival.master === this.context.view.myself.master) this.betterRivalEpoch = epoch;
  }

  /** The master answers again, or there is another one. */
  forget(): void {
    this.failing = null;
  }

  /**
   * The standing by Redis's rules: replicas that do not work any more count, too. A working one with the same data in the
   * preferred zone, or with a lower handicap, comes first.
   */
  rank(master: KnownNode): number {
    const { myself } = this.context.view;
    const isOutOfPlace = this.rivals(master).some(
      (rival) => this.hasSameData(rival) && isPreferred(rival, myself),
    );
    return this.rankAmong(this.candidates(master)) + Number(isOutOfPlace);
  }

  private hasSameData({ replicationOffset }: KnownNode): boolean {
    return replicationOffset === this.lineage.offset;
  }

  private winsTie(rival: KnownNode): boolean {
    const { myself } = this.context.view;
    const isFirst = isPreferred(rival, myself) || (!isPreferred(myself, rival) && rival.id < myself.id);
    return isFirst && this.hasSameData(rival);
  }

  /** The standing among the replicas that work. */
  standing(master: KnownNode): Standing {
    const { askedAtMs } = this;
    const rivals = this.rivals(master);
    const answering = rivals.filter(({ dataReceivedMs }) => dataReceivedMs >= askedAtMs);
    const equals = answering.filter((rival) => this.winsTie(rival));
    return {
      rank: this.rankAmong(rivals),
      isRankCertain: answering.length === rivals.length,
      queue: equals.length + this.earlierElections(master),
    };
  }

  /**
   * Masters that have failed together with this one are replaced in the order of their ids. Otherwise their replicas
   * would ask for votes in the same epoch, and none would get a majority.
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

/** Whether `a` is preferred to `b` for its zone, or else for its handicap. */
function isPreferred(a: KnownNode, b: KnownNode): boolean {
  return a.isInPreferredZone === b.isInPreferredZone ? a.handicap < b.handicap : a.isInPreferredZone;
}
