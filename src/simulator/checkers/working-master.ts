/**
 * A firewall that refuses the connections of one replica does not make it campaign before the timeout, as long as no other fault
 * has happened. The other voters still have their master.
 */
import type { Scene } from '../run/scene.js';

export function checkWorkingMaster(scene: Scene): void {
  const { plan } = scene;
  if (plan.kind !== 'serve') return;
  let faultCount = 0;
  let untilMs = -Infinity;
  scene.on('fault', (fault) => {
    const isOnlyFault = ++faultCount === 1 && fault.kind === 'firewall' && fault.rejected.length === 1;
    // The replica's timeout runs from the last heartbeat before the fault.
    untilMs = isOnlyFault ? scene.nowMs + plan.topology.downAfterMs / 2 : -Infinity;
  });
  scene.on('turn', ({ name }, { replication }) => {
    if (scene.nowMs < untilMs && replication.group.stateName === 'standing')
      scene.violate('working-master', `${name} campaigns, although only one replica has lost the master`);
  });
}
