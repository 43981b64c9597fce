/** A cluster replica takes data only from its master, whichever node has that master's address now. */
import type { Scene } from '../run/scene.js';

export function checkOwnMaster(scene: Scene): void {
  const judged = new WeakSet<object>();
  scene.on('turn', ({ name }, { cluster, replication }) => {
    const applier = replication.role?.link.applier ?? null;
    const master = cluster?.view.myself.master ?? null;
    if (applier === null || master === null || judged.has(applier)) return;
    judged.add(applier);
    // Another replica has confirmed the group and the place of its dataset. `durable-writes` checks the outcome.
    if (replication.role?.link.isCatchingUp === true) return;
    // The link of a replica whose new master has no address stays with the former one.
    if (replication.role?.link.host !== master.host && master.host !== '') return;
    const address = applier.client.connection?.remoteAddress;
    const source = scene.dataServers.find(({ member }) => member.address === address);
    // The server at that address may have been replaced since it answered.
    if (source?.service.replication.history.identity.replid !== replication.history.identity.replid) return;
    if (source.service.cluster?.view.myself.id === master.id) return;
    scene.violate(
      'own-master',
      `${name} has taken the data of ${source.member.name}, which is not its master`,
    );
  });
}
