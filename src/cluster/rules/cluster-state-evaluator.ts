/**
 * `cluster_state` as this node sees it, by the rules of Redis 7.2. The caller provides the time and the timer.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { ClusterView } from '../view/cluster-view.js';
import { SLOT_COUNT } from '../../base/resp/key-slot.js';

/**
 * The time after its start during which a master serves no keys, because a replica may have replaced it.
 * (CLUSTER_WRITABLE_DELAY)
 */
const START_GRACE_MS = 2000;
/** Limits of the delay after which a master that was in a minority serves again. (CLUSTER_MIN/MAX_REJOIN_DELAY) */
const MIN_REJOIN_MS = 500;
const MAX_REJOIN_MS = 5000;

export interface ServingRules {
  readonly requiresFullCoverage: boolean;
  readonly nodeTimeoutMs: number;
  /** Whether this node's own shard lets it serve. Without it the majority of the masters decides. */
  readonly shardServes?: boolean;
}

export class ClusterStateEvaluator {
  private firstEvaluationMs: number | null = null;
  private isCutOff = false;
  private cutOffMs = -Infinity;

  /** @param isNew the node started without a nodes.conf, so no replica can have replaced it */
  constructor(private readonly isNew: boolean) {}

  /**
   * Stops serving keys, because a replica may have replaced this master. The master serves again after the same delay
   * as one that was in a minority.
   */
  countAsCutOff(view: ClusterView, nowMs: number): void {
    this.cutOffMs = nowMs;
    view.isServing = false;
  }

  /** The time by which the other nodes will have informed this master if it was replaced while it was cut off. */
  rejoinMs(nodeTimeoutMs: number): number {
    if (this.isCutOff) return Infinity;
    return this.cutOffMs + Math.min(Math.max(nodeTimeoutMs, MIN_REJOIN_MS), MAX_REJOIN_MS);
  }

  /**
   * Updates `view.size` and `view.isServing`.
   * @returns when the state can change without another event; null: never
   */
  evaluate(view: ClusterView, nowMs: number, rules: ServingRules): number | null {
    this.firstEvaluationMs ??= nowMs;
    const masters = countMasters(view);
    view.size = masters.count;
    const isCovered = !rules.requiresFullCoverage || masters.covered === SLOT_COUNT;
    if (rules.shardServes !== undefined) {
      this.isCutOff = false;
      view.isServing = rules.shardServes && isCovered && view.size > 0;
      return null;
    }
    const isMaster = view.myself.isMaster;
    const graceEndMs = this.isNew ? -Infinity : this.firstEvaluationMs + START_GRACE_MS;
    if (isMaster && !view.isServing && nowMs < graceEndMs) return graceEndMs;
    const isInMinority = masters.alive < majorityOf(view.size);
    // Without slots no master counts for the majority, so this node cannot be in a minority.
    const isCutOff = isInMinority && view.size > 0;
    if (isCutOff || this.isCutOff) this.cutOffMs = nowMs;
    this.isCutOff = isCutOff;
    const works = !isInMinority && isCovered;
    if (!works || view.isServing || !isMaster) {
      view.isServing = works;
      return null;
    }
    const rejoinMs = this.rejoinMs(rules.nodeTimeoutMs);
    if (nowMs < rejoinMs) return rejoinMs;
    view.isServing = true;
    return null;
  }
}

/** Whether so many masters are silent that no replica can get a majority. */
export function lacksVoters({ nodes, size }: ClusterView): boolean {
  let silent = 0;
  // A master that responds again keeps its FAIL mark for a while, but already votes.
  for (const { isMaster, slots, health, pingSentMs } of nodes)
    if (isMaster && slots.size > 0 && health !== 'alive' && pingSentMs !== 0) silent++;
  return silent > 0 && size - silent < majorityOf(size);
}

/** `count`: masters with slots. `alive`: those not suspected. `covered`: slots of those that have not failed. */
function countMasters(view: ClusterView): { count: number; alive: number; covered: number } {
  const masters = { count: 0, alive: 0, covered: 0 };
  for (const { isMaster, slots, health } of view.nodes) {
    if (!isMaster || slots.size === 0) continue;
    masters.count++;
    if (health === 'alive') masters.alive++;
    if (health !== 'failed') masters.covered += slots.size;
  }
  return masters;
}
