/** What a server of a durable group does when it learns who leads. */
import { addressesOf, isSameAddress } from './addresses.js';
import { answersFor, type GroupAnswer } from './answer.js';
import type { FollowingRefusal } from './following.js';
import { allMembers, formatAddress, type GroupRecord, type MemberAddress } from './group-record.js';
import type { AddressedAnswer } from './poll.js';
import type { Step } from './steps.js';
import { compareTerms, NO_TERM, type MemberId } from './term.js';

/**
 * With `durable-election-timeout` every server follows the leading master with the greatest term.
 * @param seenHost where the master has answered or asked from. It does not know its own host before a replica has come.
 * @param awaitsWinner this server campaigns, or has just promised to a candidate
 */
export function followLeader(
  step: Step,
  own: GroupAnswer,
  record: GroupRecord,
  seenHost: string,
  awaitsWinner: boolean,
): void {
  const { electionTimeoutMs, mayAppend, isLinkUp, masterSilentMs, master: followed } = step.facts;
  if (electionTimeoutMs === 0 || !mayAppend || record.master === own.id) return;
  const isOwnGroup = own.record === null ? followed !== null : own.record.group === record.group;
  const recorded = allMembers(record).find(({ id }) => id === record.master);
  const master = recorded?.host === '' ? { ...recorded, host: seenHost } : recorded;
  if (!isOwnGroup || master === undefined || master.host === '') return;
  // After a promise to a candidate that has failed, this server's visit makes the master take a later term.
  if (compareTerms(record.term, awaitsWinner ? own.promised : (own.record?.term ?? NO_TERM)) < 0) return;
  if (isLinkUp && own.masterId === master.id && masterSilentMs < electionTimeoutMs) return;
  if (followed === null || !isSameAddress(master, followed)) follow(step, master);
  // The master's machine may have restarted, and the connection to its former process may look open.
  else step.actions.push({ do: isLinkUp ? 'reconnect' : 'hurry' });
}

/**
 * Without that setting a replica keeps the master that it was given, unless it has missed a change. Replicas in a circle find the
 * master only so, and without sentinels also those that were away during a hand-over.
 */
export function followMissedMaster(
  step: Step,
  own: GroupAnswer,
  leading: AddressedAnswer,
  refusal: FollowingRefusal | null,
): void {
  const { master } = step.facts;
  const { address, answer } = leading;
  if (master === null || isSameAddress(address, master)) return;
  // The link is also down during a full synchronisation with the right master.
  const isLost = own.masterId !== answer.promised.owner && hasMissedNewMaster(own, master, leading);
  if (refusal === 'not-leading' || isLost) follow(step, address);
}

export function follow({ actions }: Step, { host, port }: MemberAddress): void {
  const reason = `The master of this durable group is ${formatAddress({ host, port })}. Following it.`;
  actions.push({ do: 'follow', master: { host, port }, reason });
}

/**
 * Whether another member leads than the one that this member takes for its master. A former master that is gone cannot
 * tell it so. The configured address may be an alias, and then stands for the master of the record.
 */
function hasMissedNewMaster(own: GroupAnswer, configured: MemberAddress, leading: AddressedAnswer): boolean {
  const { record } = own;
  if (record === null) return false;
  const members = allMembers(record);
  if (!members.some(({ id }) => answersFor(own, id))) return false;
  const idAt = (address: MemberAddress): MemberId | undefined =>
    members.find((member) =>
      addressesOf(record, [member], configured.host).some((each) => isSameAddress(each, address)),
    )?.id;
  // The leader may have moved since the record.
  const leader = idAt(leading.address) ?? members.find(({ id }) => answersFor(leading.answer, id))?.id;
  return leader !== undefined && leader !== (idAt(configured) ?? record.master);
}
