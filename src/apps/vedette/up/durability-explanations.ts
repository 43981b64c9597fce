/** Explains what durable mode means for clients: at the start, and after each fault. Pure. */
import { ACKNOWLEDGEMENTS, isDurable } from '../../topologies/durability.js';
import type { Member } from '../../topologies/member.js';

export type MasterFault = 'killed' | 'paused' | 'resumed';

/** @param group a master and its replicas; null if they are not in durable mode */
export function meaningOf(group: readonly Member[]): string | null {
  const [first] = group;
  if (first === undefined || !isDurable(first)) return null;
  const count = acknowledgementsOf(first);
  const replicas = count === 1 ? 'a replica has' : `${count} replicas have`;
  const meaning = `a write gets OK when ${replicas} it too, so no failover loses it`;
  return group.length > 2 ? meaning : `${meaning}; writes stop while one of the two servers is down`;
}

/**
 * The errors that clients get after a fault of the group's master; null if the group is not in durable mode.
 * @param group the master and its replicas, in their current states
 */
export function effectOf(fault: MasterFault, group: readonly Member[]): string | null {
  const [first] = group;
  if (first === undefined || !isDurable(first)) return null;
  if (fault === 'resumed') {
    return 'Clients that waited here get an error if another server is master.';
  }
  const count = acknowledgementsOf(first);
  // One of these servers becomes the master. It must learn of every acknowledged write, and then needs replicas of its own.
  const needed = Math.max(group.length - count, count + 1);
  const left = group.filter(({ state }) => state === 'running').length;
  if (left < needed) {
    const repair = fault === 'killed' ? 'r restarts one' : 'p resumes it';
    return `Too few servers are left: clients get errors until ${repair}.`;
  }
  return fault === 'killed'
    ? 'Clients reconnect. Only a write without a reply may be lost.'
    : 'Clients get no reply. Only a write without a reply may be lost.';
}

function acknowledgementsOf(server: Member): number {
  return Number(server.configured(ACKNOWLEDGEMENTS));
}
