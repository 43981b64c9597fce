/**
 * When a replica of a durable group becomes master without an order.
 *
 * Sentinels and operators choose among the members, and a master in doubt campaigns by itself. After restarts the longest
 * history can be on a replica that has a new id, and then neither of them finds a master. So a replica without a link asks the
 * members from time to time. The rule of the election is the usual one (succession.ts).
 */
import { addressesOf, isSameAddress } from './addresses.js';
import { answersFor, type GroupAnswer } from './answer.js';
import { allMembers, type GroupRecord, type MemberAddress } from './group-record.js';
import type { ServerFacts } from './steps.js';
import { compareHistories, type SuccessionManner } from './succession.js';
import type { MemberId } from './term.js';

/** Cluster nodes need the votes of other masters, and campaign by the rules of the cluster. */
export function isAdrift({ master, isLinkUp, isClusterNode }: ServerFacts): boolean {
  return master !== null && !isLinkUp && !isClusterNode;
}

/**
 * Whether another member leads than the one that this member takes for its master. A former master that is gone cannot
 * tell it so. The configured address may be an alias, and then stands for the master of the record.
 */
export function hasMissedNewMaster(
  own: GroupAnswer,
  configured: MemberAddress,
  leading: MemberAddress,
): boolean {
  const { record } = own;
  if (record === null) return false;
  const members = allMembers(record);
  if (!members.some(({ id }) => answersFor(own, id))) return false;
  const idAt = (address: MemberAddress): MemberId | undefined =>
    members.find((member) =>
      addressesOf(record, [member], configured.host).some((each) => isSameAddress(each, address)),
    )?.id;
  const leader = idAt(leading);
  return leader !== undefined && leader !== (idAt(configured) ?? record.master);
}

/**
 * Whether the group needs a replica that would win an election.
 * @param peers the other servers of the group that have answered
 */
export function isNeededAsMaster(
  own: GroupAnswer,
  peers: readonly GroupAnswer[],
  { manner, record }: { readonly manner: SuccessionManner; readonly record: GroupRecord },
): boolean {
  if (peers.some(({ isMaster }) => isMaster)) return false;
  const incumbents = peers.filter(({ isIncumbent }) => isIncumbent === true);
  // Clients look for the master where it was, so that server comes first among equals.
  if (incumbents.some((peer) => peer.cannotSave !== true && compareHistories(peer, own) >= 0)) return false;
  if (manner === 'alone' || (manner === 'newcomer' && incumbents.length > 0)) return true;
  // Sentinels never choose the server that they take for the master, even if it has become a replica.
  if (peers.some((peer) => peer.wasBehind === true && compareHistories(peer, own) < 0)) return true;
  return haveOthersRestarted(own, peers, record);
}

/** All other members have answered under new ids. Sentinels choose none of them, so none can find out that it is behind. */
function haveOthersRestarted(own: GroupAnswer, peers: readonly GroupAnswer[], record: GroupRecord): boolean {
  const others = allMembers(record).filter(({ id }) => !answersFor(own, id));
  return (
    others.length > 0 &&
    others.every(({ id }) => peers.some((peer) => peer.id !== id && answersFor(peer, id)))
  );
}
