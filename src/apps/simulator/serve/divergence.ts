/** The data of a replica change in its memory alone. An operator verifies the group, and resynchronizes the members that it names. */
import { namesIn, type CheckReport } from '../../../replication/consistency/protocol.js';
import type { ServedWorld } from './served-world.js';

export const STRAY_KEY = 'stray';
const LIMIT_MS = 30_000;

/** If the check misses the change or the repair fails, the rule `stream-prefix` finds the difference at the end of the run. */
export function divergeAndRepair(world: ServedWorld, preferred: string): void {
  const { parts } = world;
  const [master] = world.masters;
  const victim = [preferred, ...world.machine(master).options.members].find((host) => host !== master)!;
  const { server, replication } = parts.service(victim);
  const [database] = server.keyspace.databases;
  parts.call(master, 'SET', STRAY_KEY, 'balance=1000');
  world.until(() => database.exists(STRAY_KEY), LIMIT_MS);
  const entry = database.named(STRAY_KEY).forWrite();
  entry.bytes[entry.end - 1] ^= 1;

  const reports: CheckReport[] = [];
  parts.service(master).replication.consistency.listeners.push((report) => reports.push(report));
  // The first check may have begun before the change.
  for (const count of [1, 2]) {
    parts.call(master, 'REPLCONF', 'VERIFY', 'START');
    world.until(() => reports.length >= count, LIMIT_MS);
  }
  if (!namesIn(reports[1]).differing.includes(server.config.values['durable-name'])) return;
  parts.call(victim, 'REPLCONF', 'VERIFY', 'RESYNC');
  world.until(() => replication.role?.link.isUp === true && replication.group.counts, LIMIT_MS);
}
