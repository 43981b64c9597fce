/**
 * With `down-when-refused` a master is suspected before its timeout only if its process has ended, or if a firewall rejects
 * connections to it and one of its replicas has lost it too.
 */
import type { Scene } from '../run/scene.js';

export function checkEarlySuspicion(scene: Scene): void {
  if (scene.plan.isDownWhenRefused !== true) return;
  const { world } = scene;
  /** The names and addresses of the members whose processes have exited at some time. */
  const ended = new Set<string>();
  /** The hosts that a replica has failed to follow since the first firewall. */
  const lostByReplica = new Set<string>();
  let hasFirewall = false;
  scene.on('ending', ({ name, address }) => ended.add(name).add(address));
  scene.on('fault', ({ kind }) => (hasFirewall ||= kind === 'firewall'));
  scene.on('turn', (_member, { replication: { asReplica } }) => {
    if (hasFirewall && asReplica !== null && !asReplica.link.isUp) lostByReplica.add(asReplica.link.host);
  });
  scene.on('failover-event', (member, event) => {
    if (event.kind !== 'found-dead' || ended.has(event.master.host)) return;
    const { name, address } = world.member(world.nameOf(event.master.host));
    if (lostByReplica.has(name) || lostByReplica.has(address)) return;
    const why = hasFirewall ? 'its replicas have their links' : 'its port has never refused a connection';
    scene.violate('early-suspicion', `${member.name} holds ${name} to be dead, but ${why}`);
  });
}
