/**
 * Sentinels and clusters never promote a replica that has discarded its keys for a snapshot and has not loaded one since. Only an
 * operator may force that.
 */
import type { Scene } from '../run/scene.js';

export function checkLostReplica(scene: Scene): void {
  const { kind, faults, durability } = scene.plan;
  if (kind === 'replication' || durability?.exceedsPromise === true) return;
  const forced = faults.flatMap((fault) =>
    fault.kind === 'manual-failover' && fault.how !== '' ? [fault.target] : [],
  );
  /** The servers whose present process has lost its keys. */
  const lost = new Set<string>();
  scene.on('composed', ({ name, dataService }) => {
    lost.delete(name);
    if (dataService === null || forced.includes(name)) return;
    const { server, replication } = dataService;
    // With this setting a cluster prefers an empty replica to none. The rule `shard-data` covers it.
    if (kind === 'cluster' && server.config.values['cluster-replica-validity-factor'] === 0) return;
    replication.datasetListeners.push((event) => {
      if (event !== 'given-up') lost.delete(name);
      else if (server.keyspace.size > 0) lost.add(name);
    });
  });
  scene.on('turn', ({ name }, { replication }) => {
    if (!replication.isMaster || !lost.delete(name)) return;
    scene.violate('lost-replica', `${name} is promoted although it has lost its dataset`);
  });
}
