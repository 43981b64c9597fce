/**
 * A cluster replica without its shard's data is not elected while another replica has reported that it has them. A
 * replica has a shard's data as soon as its link to the shard's master has been up.
 */
import { NODE_PORT } from '../world/simulated-cluster.js';
import type { Scene } from '../run/scene.js';

export function checkShardData(scene: Scene): void {
  /** By name of the server: the shard whose data it has. */
  const shards = new Map<string, string>();
  scene.on('turn', ({ name }, { cluster, replication }) => {
    if (cluster === null) return;
    const { myself } = cluster.view;
    const link = replication.asReplica?.link;
    const isMasters = link?.isUp === true && link.host === myself.master?.host && link.port === NODE_PORT;
    if (myself.isMaster || isMasters) shards.set(name, myself.shardId);
  });
  scene.on('failover-event', ({ name, dataService }, event) => {
    const view = dataService?.cluster?.view;
    if (
      event.kind !== 'elected' ||
      event.forced ||
      event.masterIsUnable === true ||
      view === undefined ||
      !scene.isBuilt
    )
      return;
    const { shardId } = view.myself;
    if (shards.get(name) === shardId) return;
    for (const node of view.nodes) {
      if (node === view.myself || node.shardId !== shardId || node.isMaster || !node.isUsable) continue;
      const other = scene.world.nameOf(node.host);
      if (node.replicationOffset === 0 || shards.get(other) !== shardId) continue;
      scene.violate('shard-data', `${name} is elected without its shard's data, but ${other} has them`);
    }
  });
}
