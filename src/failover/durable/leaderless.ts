/**
 * When a replica of a durable group becomes master without an order.
 *
 * Sentinels and operators choose among the members, and a master in doubt campaigns by itself. After restarts the longest
 * history can be on a replica that has a new id, and then neither of them finds a master. So a replica without a link asks the
 * members from time to time. The rule of the election is the usual one (succession.ts).
 */
import type { GroupAnswer } from './answer.js';
import type { ServerFacts } from './steps.js';
import { compareHistories, type SuccessionManner } from './succession.js';

/** Cluster nodes need the votes of other masters, and campaign by the rules of the cluster. */
export function isAdrift({ master, isLinkUp, isClusterNode }: ServerFacts): boolean {
  return master !== null && !isLinkUp && !isClusterNode;
}

/**
 * Whether the group needs a replica that would win an election.
 * @param peers the other servers of the group that have answered
 */
export function isNeededAsMaster(
  own: GroupAnswer,
  peers: readonly GroupAnswer[],
  manner: SuccessionManner,
): boolean {
  if (peers.some(({ isMaster }) => isMaster)) return false;
  const incumbents = peers.filter(({ isIncumbent }) => isIncumbent === true);
  // Clients look for the master where it was, so that server comes first among equals.
  if (incumbents.some((peer) => peer.cannotSave !== true && compareHistories(peer, own) >= 0)) return false;
  if (manner === 'alone' || (manner === 'newcomer' && incumbents.length > 0)) return true;
  // Sentinels never choose the server that they take for the master, even if it has become a replica.
  return peers.some((peer) => peer.wasBehind === true && compareHistories(peer, own) < 0);
}
