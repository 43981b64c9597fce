/** Makes a replica lose its dataset: it asks for a snapshot, discards its keys, and cannot read the file that it has stored. */
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Undo } from './fault.js';

/** Returns null for a master. */
export function failLoads({ dataService, process }: SimulatedMember): Undo | null {
  if (dataService === null || dataService.replication.role === null) return null;
  const { server, replication } = dataService;
  process.post(() => {
    server.beginTurn();
    replication.role?.requestSnapshot();
  });
  const path = `temp-${server.config.values.dbfilename}`;
  return process.host.disk.faults.add({ operation: 'read', code: 'EIO', path });
}
