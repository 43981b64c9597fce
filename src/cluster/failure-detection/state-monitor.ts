/** Keeps `cluster_state` up to date and logs its changes. The rules are in rules/cluster-state-evaluator.ts. */
import type { NodeContext } from '../node-context.js';
import type { ClusterStateEvaluator } from '../rules/cluster-state-evaluator.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';

export class StateMonitor {
  constructor(
    private readonly context: NodeContext,
    private readonly serving: ClusterStateEvaluator,
    private readonly group: DurableGroup,
  ) {}

  /** A replica may have replaced this master without its knowledge. */
  get mayBeReplaced(): boolean {
    const { nowMs, nodeTimeoutMs } = this.context;
    return nowMs < this.serving.rejoinMs(nodeTimeoutMs);
  }

  /** Recomputes the cluster state. Returns the next time at which it can change without an event. */
  update(): number {
    const { view, values, nodeTimeoutMs, nowMs, log } = this.context;
    const wasServing = view.isServing;
    const againMs = this.serving.evaluate(view, nowMs, {
      requiresFullCoverage: values['cluster-require-full-coverage'],
      shardServes: this.shardServes,
      nodeTimeoutMs,
    });
    if (view.isServing !== wasServing) log.notice(`Cluster state changed: ${view.isServing ? 'ok' : 'fail'}`);
    return againMs ?? Infinity;
  }

  /** Stops serving keys, as after a partition, until the other nodes have had time to report whether a replica has replaced this master. */
  treatAsPartitioned(): void {
    const { view, nowMs, log } = this.context;
    if (view.isServing) log.notice('Cluster state changed: fail');
    this.serving.countAsCutOff(view, nowMs);
  }

  /**
   * Whether this node serves, if its shard alone decides that; otherwise undefined. With shard elections the lease protects each reply, so
   * the other masters do not matter.
   */
  private get shardServes(): boolean | undefined {
    const { view, values } = this.context;
    const { myself } = view;
    if (!view.usesShardElections) {
      const isSpare = myself.isMaster && myself.slots.size + myself.replicas.size === 0;
      return values['cluster-shard-elections'] && isSpare ? true : undefined;
    }
    const { stateName } = this.group;
    // A replica that has lost its master goes on redirecting clients, unless it is cut off from most masters too.
    if (!myself.isMaster) return stateName === 'following' ? true : undefined;
    return stateName !== 'not-leading' || view.isPausedForFailover;
  }
}
