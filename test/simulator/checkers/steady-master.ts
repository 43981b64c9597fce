/**
 * The members of `vedette serve` never pass the role of master back and forth. After all faults have ended, no server is ordered to lead
 * that has led before, unless a process has ended since then. A cluster is exempt, because it takes shards back to spread its masters.
 */
import type { Scene } from '../run/scene.js';

export function checkSteadyMaster(scene: Scene): void {
  if (scene.served === null) return;
  let masters: string[] = [];
  let latestTerm = 0;
  const forget = (): void => {
    masters = [];
  };
  scene.on('fault', forget);
  scene.on('ending', forget);
  scene.on('composed', forget);
  scene.on('turn', ({ name }, { server, replication: { group } }) => {
    if (!scene.isHealed || server.mode === 'cluster' || !group.isLeading) return;
    if (masters.at(-1) === name || group.promised.number < latestTerm) return;
    latestTerm = group.promised.number;
    if (group.wasOrdered && masters.includes(name))
      scene.violate('steady-master', `the role has gone from ${masters.join(' to ')} and back to ${name}`);
    masters.push(name);
  });
}
