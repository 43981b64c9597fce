/** Rule `hand-over`: a master that shuts down switches over only to a replica that has all of its writes. */
import type { Scene } from '../run/scene.js';

export function checkSwitchover(scene: Scene): void {
  const judged = new WeakSet<object>();
  scene.on('turn', ({ name }, { server, replication }) => {
    const { asReplica, failover, history } = replication;
    if (
      asReplica === null ||
      !failover.isSwitchingOver ||
      !server.shutdown.isInProgress ||
      judged.has(asReplica)
    )
      return;
    judged.add(asReplica);
    const target = scene.dataServers.find(
      ({ member }) => member.name === scene.world.nameOf(asReplica.link.host),
    );
    const theirs = target?.service.replication;
    // A target that has restarted since its acknowledgement has no link.
    if (theirs?.asReplica?.link.isUp !== true || theirs.history.identity.replid !== history.identity.replid)
      return;
    const missing = history.stream.lastWriteOffset - theirs.processedOffset;
    if (missing > 0)
      scene.violate('hand-over', `${name} hands over to a replica that lacks ${missing} bytes`);
  });
}
