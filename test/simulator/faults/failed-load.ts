/**
 * Makes a replica lose its dataset: it asks for a snapshot, discards its keys, and cannot read the file that it has stored. An empty
 * replica would not read the next file, so it cannot write that one.
 */
import type { Scene } from '../run/scene.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Undo } from './fault.js';

/** Returns null for a master. */
export function failLoads({ losses }: Scene, member: SimulatedMember): Undo | null {
  const { dataService, process } = member;
  if (dataService === null || dataService.replication.isMaster) return null;
  const { server, replication } = dataService;
  let isActive = true;
  losses?.expectEnd(member, () => isActive);
  const path = `temp-${server.config.values.dbfilename}`;
  const { faults } = process.host.disk;
  const removals = [faults.add({ operation: 'read', code: 'EIO', path })];
  replication.datasetListeners.push((event) => {
    if (!isActive || event !== 'given-up') return;
    losses?.add(member);
    removals.push(faults.add({ operation: 'write', code: 'EIO', path }));
  });
  process.post(() => {
    server.beginTurn();
    replication.asReplica?.requestSnapshot();
  });
  return () => {
    isActive = false;
    for (const remove of removals) remove();
  };
}
