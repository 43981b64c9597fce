/**
 * The configuration epoch of a monitored master only grows within a process. An epoch belongs to one master. At the end
 * all sentinels have the greatest epoch.
 *
 * A failover that an operator forces takes its epoch without votes, so in such runs two masters may have the same
 * epoch. There only the end is checked.
 */
import { otherMasterNames } from '../world/other-masters.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';
import type { Scene } from '../run/scene.js';

export function checkConfigEpochs(scene: Scene): void {
  const { plan } = scene;
  if (plan.kind !== 'sentinel') return;
  for (const name of [MASTER_NAME, ...otherMasterNames(plan.topology.otherMasters ?? 0)])
    checkMaster(scene, name);
}

function checkMaster(scene: Scene, masterName: string): void {
  const hasForced = scene.plan.faults.some(({ kind }) => kind === 'manual-failover');
  const latest = new Map<string, bigint>();
  const masters = new Map<bigint, string>();
  scene.on('composed', (member) => latest.delete(member.name));
  scene.on('epochs-restarted', () => masters.clear());
  scene.on('failover-event', (member, event) => {
    if (event.kind !== 'switched' || event.master.name !== masterName) return;
    const { configEpoch, to } = event;
    const former = latest.get(member.name);
    if (former !== undefined && configEpoch < former) {
      scene.violate(
        'config-epochs',
        `${member.name} went back from configuration epoch ${former} to ${configEpoch}`,
      );
    }
    latest.set(member.name, configEpoch);
    const other = masters.get(configEpoch);
    masters.set(configEpoch, to.host);
    if (other !== undefined && other !== to.host && !hasForced) {
      const names = `${scene.world.nameOf(other)} and ${scene.world.nameOf(to.host)}`;
      scene.violate('config-epochs', `configuration epoch ${configEpoch} has two masters: ${names}`);
    }
  });
  scene.on('settled', () => {
    const maxEpoch = [...masters.keys()].reduce((a, b) => (a > b ? a : b), 0n);
    for (const member of scene.world.members) {
      const held = member.sentinelService?.sentinel.masters.get(masterName)?.configEpoch;
      if (held === undefined || held >= maxEpoch) continue;
      scene.violate(
        'config-epochs',
        `${member.name} has configuration epoch ${held}; the greatest is ${maxEpoch}`,
      );
    }
  });
}
