/**
 * Neither of these faults makes a replica campaign before the timeout, as long as it is the only fault so far: a single replica loses its
 * master, or a server stalls while the members still get heartbeats from its machine.
 */
import type { Fault } from '../faults/fault.js';
import type { Scene } from '../run/scene.js';

export function checkWorkingMaster(scene: Scene): void {
  const { plan } = scene;
  if (plan.kind !== 'serve') return;
  let faultCount = 0;
  let untilMs = -Infinity;
  const isHarmless = (fault: Fault): boolean =>
    (fault.kind === 'firewall' && fault.rejected.length === 1) ||
    (plan.topology.watchesMachines === true &&
      (fault.kind === 'part-pause' ||
        (fault.kind === 'partition' && fault.left.length === 1 && fault.right?.length === 1)));
  scene.on('fault', (fault) => {
    const isOnlyFault = ++faultCount === 1 && isHarmless(fault);
    // The replica's timeout runs from the last heartbeat before the fault.
    untilMs = isOnlyFault ? scene.nowMs + plan.topology.downAfterMs / 2 : -Infinity;
  });
  scene.on('turn', ({ name }, { replication }) => {
    if (scene.nowMs < untilMs && replication.group.stateName === 'standing')
      scene.violate('working-master', `${name} campaigns, although most voters hear the master's machine`);
  });
}
