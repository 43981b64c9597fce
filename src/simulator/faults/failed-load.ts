/** Makes a replica lose its dataset: it asks for a snapshot, discards its keys, and cannot read the file that it has stored. */
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Undo } from './fault.js';

/** Returns null for a master. */
export function failLoads({ losses }: Scene, member: SimulatedMember): Undo | null {
  const { dataService, process } = member;
  if (dataService === null || dataService.replication.role === null) return null;
  const { server, replication } = dataService;
  let isActive = true;
  losses?.expectEnd(member, () => isActive);
  replication.datasetListeners.push((event) => {
    if (isActive && event === 'given-up') losses?.add(member);
  });
  process.post(() => {
    server.beginTurn();
    replication.role?.requestSnapshot();
  });
  const path = `temp-${server.config.values.dbfilename}`;
  const remove = process.host.disk.faults.add({ operation: 'read', code: 'EIO', path });
  return () => {
    isActive = false;
    remove();
  };
}
