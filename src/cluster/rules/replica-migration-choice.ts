/** Whether this replica moves to a master that has lost all its replicas, as in Redis Cluster 7.2. */
import { maxOf, minOf } from '../../base/platform/arrays.js';
import type { KnownNode } from '../view/node.js';
import type { ClusterView } from '../view/cluster-view.js';

/** A master must have been without a replica for this long. (CLUSTER_SLAVE_MIGRATION_DELAY) */
const MIGRATION_DELAY_MS = 5000;

export interface MigrationRules {
  readonly isAllowed: boolean;
  /** `cluster-migration-barrier`: how many working replicas a master keeps. */
  readonly barrier: number;
}

export interface ReplicaMigrationChoice {
  readonly target: KnownNode | null;
  /** When the choice can change without another event; null: never. */
  readonly againMs: number | null;
}

const STAY: ReplicaMigrationChoice = { target: null, againMs: null };

/**
 * Whether the shard provably keeps its data without this replica: its master, and as many replicas with data as the barrier requires, have
 * responded since they were pinged. Their health flags are not enough, because a dead node is suspected only after the node timeout.
 */
export function keepsDataWithoutMe(view: ClusterView, requestedAtMs: number, barrier: number): boolean {
  const { myself } = view;
  const { master } = myself;
  const isHeard = ({ dataReceivedMs }: KnownNode): boolean => dataReceivedMs > requestedAtMs;
  if (master === null || !isHeard(master)) return false;
  const staying = [...master.replicas].filter(
    (replica) => replica !== myself && isHeard(replica) && replica.replicationOffset > 0,
  );
  return staying.length >= Math.max(1, barrier);
}

/** Updates `orphanedAtMs` of all masters, then chooses. */
export function chooseMigration(
  view: ClusterView,
  nowMs: number,
  rules: MigrationRules,
): ReplicaMigrationChoice {
  const orphans = updateOrphans(view, nowMs);
  const { myself } = view;
  const { master } = myself;
  if (!rules.isAllowed || myself.isMaster || master === null || orphans.length === 0) return STAY;
  // A migration discards the data, and this replica may be the only one that can replace its master.
  if (master.health !== 'alive') return STAY;
  if (!view.isServing || usableReplicas(master) < 2) return STAY;
  const trusted = [...master.replicas].filter(({ health }) => health === 'alive').length;
  if (trusted <= rules.barrier) return STAY;
  const maxReplicas = maxOf([...view.nodes].map(usableReplicas));
  if (usableReplicas(master) !== maxReplicas || !hasSmallestId(view, maxReplicas)) return STAY;
  const dueOrphan = orphans.find(({ orphanedAtMs }) => nowMs - orphanedAtMs > MIGRATION_DELAY_MS);
  if (dueOrphan !== undefined) return { target: dueOrphan, againMs: null };
  return {
    target: null,
    againMs: minOf(orphans.map((orphan) => orphan.orphanedAtMs)) + MIGRATION_DELAY_MS + 1,
  };
}

/** Masters with slots that accept replicas of other masters and have no working replica. */
function updateOrphans(view: ClusterView, nowMs: number): KnownNode[] {
  const orphans: KnownNode[] = [];
  for (const node of view.nodes) {
    const isOrphan =
      node !== view.myself &&
      node.isMaster &&
      node.membership === 'member' &&
      !node.hasNoAddress &&
      node.health !== 'failed' &&
      node.slots.size > 0 &&
      node.acceptsMigration &&
      usableReplicas(node) === 0;
    if (!isOrphan) node.orphanedAtMs = 0;
    else {
      if (node.orphanedAtMs === 0) node.orphanedAtMs = nowMs;
      orphans.push(node);
    }
  }
  return orphans;
}

/** Only the replica with the smallest id moves, so that one moves at a time. */
function hasSmallestId(view: ClusterView, maxReplicas: number): boolean {
  return [...view.nodes]
    .filter((node) => node.isMaster && usableReplicas(node) === maxReplicas)
    .flatMap((master) => [...master.replicas])
    .every(({ health, id }) => health === 'failed' || id >= view.myself.id);
}

/**
 * Counts a master's replicas that have not failed. A failed master counts as having none, because its replicas stay, and other shards must
 * not wait for them to move.
 */
function usableReplicas(node: KnownNode): number {
  if (!node.isMaster || node.health === 'failed') return 0;
  return [...node.replicas].filter(({ health }) => health !== 'failed').length;
}
