/**
 * Rule `own-master`: a cluster replica replicates only from its master, whichever node has that master's address now. A candidate that
 * catches up replicates from a member of its own durable group.
 */
import type { Scene } from '../run/scene.js';

export function checkReplicationSource(scene: Scene): void {
  const judged = new WeakSet<object>();
  scene.on('turn', ({ name }, { cluster, replication }) => {
    const applier = replication.asReplica?.link.applier ?? null;
    const master = cluster?.view.myself.master ?? null;
    if (applier === null || master === null || judged.has(applier)) return;
    judged.add(applier);
    const isCatchingUp = replication.asReplica?.link.isCatchingUp === true;
    // The link of a replica whose new master has no address stays with the former one.
    if (!isCatchingUp && replication.asReplica?.link.host !== master.host && master.host !== '') return;
    const address = applier.client.connection?.remoteAddress;
    const source = scene.dataServers.find(({ member }) => member.address === address);
    // The server at that address may have been replaced since it answered.
    if (source?.service.replication.history.identity.replid !== replication.history.identity.replid) return;
    const isRightSource = isCatchingUp
      ? source.service.replication.group.record?.group === replication.group.record?.group
      : source.service.cluster?.view.myself.id === master.id;
    if (isRightSource) return;
    scene.violate(
      'own-master',
      `${name} has taken the data of ${source.member.name}, which is not ${isCatchingUp ? 'in its group' : 'its master'}`,
    );
  });
}
