/** The masters when all faults have ended: one with sentinels or plain replication, several in a cluster. */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from './scene.js';

export function finalMasters(
  scene: Scene,
): { readonly member: SimulatedMember; readonly service: DataService }[] {
  return scene.dataServers.filter(({ service }) => service.replication.isMaster);
}
