/**
 * A DNS outage causes no outage of the servers. While the only faults are failed lookups and reset connections, no master is agreed to have
 * failed, and replicas reconnect.
 */
import type { Fault } from '../faults/fault.js';
import type { Scene } from '../run/scene.js';

/** A replica tries to connect at least once a second, and waits a moment for a look-up. */
const RECONNECT_MS = 3000;

function isHarmless(fault: Fault): boolean {
  return (
    fault.kind === 'look-ups' ||
    fault.kind === 'cut' ||
    (fault.kind === 'command' && fault.args[1] === 'KILL')
  );
}

export function checkNameOutage(scene: Scene): void {
  if (scene.plan.hasNames !== true) return;
  let isDisturbed = false;
  let lastFaultMs: number | null = null;
  scene.on('fault', (fault) => {
    isDisturbed ||= !isHarmless(fault);
    if (fault.kind !== 'look-ups') lastFaultMs = scene.nowMs;
  });
  scene.on('failover-event', (member, event) => {
    if (event.kind !== 'confirmed' || isDisturbed || lastFaultMs === null) return;
    scene.violate('name-outage', `${member.name} confirms that ${event.master.host} is down, which runs`);
  });
  /** By replica: when it was last seen as a master, with a connection to its master, or waiting for a snapshot. */
  const connectedMs = new Map<string, number>();
  scene.on('turn', ({ name }, { replication: { asReplica } }) => {
    if (asReplica === null || asReplica.link.isUp) connectedMs.set(name, scene.nowMs);
    if (asReplica === null || asReplica.link.isUp || isDisturbed || lastFaultMs === null) return;
    const master = scene.world.nameOf(asReplica.link.host);
    const { replication } = scene.world.service(master);
    const { address } = scene.world.member(name);
    const isServed = [...replication.replicas.all()].some(
      (session) => session.client.connection?.remoteAddress === address,
    );
    // A replica serves no replicas while its own link is down.
    if (isServed || replication.asReplica?.link.isUp === false) connectedMs.set(name, scene.nowMs);
    if (scene.nowMs - Math.max(lastFaultMs, connectedMs.get(name) ?? 0) <= RECONNECT_MS) return;
    scene.violate('name-outage', `${name} does not connect to ${master}, which runs`);
    isDisturbed = true;
  });
}
