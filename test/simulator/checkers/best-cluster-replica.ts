/**
 * Rule `best-placed`: with `cluster-election-delay fast` a replica is not elected in the first second after its master's failure if it
 * knew, when it requested votes, that another working replica has more data. The other replica would win in that time.
 */
import type { Cluster } from '../../../src/cluster/cluster.js';
import type { Scene } from '../run/scene.js';

const PRECEDENCE_MS = 1000;

export function checkBestClusterReplica(scene: Scene): void {
  const { plan } = scene;
  // With `--shards` each shard elects by itself, and durable-writes.ts checks the winner's data.
  if (plan.kind !== 'cluster' || plan.topology.electionDelay !== 'fast') return;
  // The members of a durable group compare more than their offsets.
  if (plan.durability !== undefined) return;
  /** By name of a replica: when its master was last seen working. */
  const workedMs = new Map<string, number>();
  /** By replica name: why the replica's last vote request was wrong; null if it was justified. */
  const problems = new Map<string, string | null>();
  scene.on('turn', ({ name }, { cluster }) => {
    if (cluster?.view.myself.master?.health !== 'failed') workedMs.set(name, scene.world.nowMs);
  });
  scene.on('failover-event', ({ name, dataService }, event) => {
    if (event.kind === 'attempt-started') {
      const forMs = scene.world.nowMs - (workedMs.get(name) ?? 0);
      const better = forMs < PRECEDENCE_MS ? betterReplica(dataService?.cluster ?? null) : null;
      problems.set(
        name,
        better === null ? null : `asked for votes after ${forMs} ms; ${better} has more data`,
      );
    }
    if (event.kind !== 'elected' || event.forced || event.masterIsUnable === true || !scene.isBuilt) return;
    const problem = problems.get(name) ?? null;
    if (problem !== null) scene.violate('best-placed', `${name} ${problem}`);
  });
}

/** Another replica that works and has reported more data than this one has; null: there is none. */
function betterReplica(cluster: Cluster | null): string | null {
  if (cluster === null) return null;
  const { myself } = cluster.view;
  for (const other of myself.master?.replicas ?? []) {
    const isWorking = other.health === 'alive' && other.isUsable && !other.neverFailsOver;
    if (other !== myself && isWorking && other.replicationOffset > cluster.lineage.offset) return other.id;
  }
  return null;
}
