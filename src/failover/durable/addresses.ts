/** The addresses at which the members of a durable group ask each other. An answer counts for the id in it. */
import {
  allMembers,
  formatAddress,
  type GroupMember,
  type GroupRecord,
  type MemberAddress,
} from './group-record.js';

export function isSameAddress(a: MemberAddress, b: MemberAddress): boolean {
  return a.host === b.host && a.port === b.port;
}

/** Whether both the address that the master sees and the local address are the same. */
export function isSameLocation(a: GroupMember, b: GroupMember): boolean {
  return isSameAddress(a, b) && isSameAddress(a.local ?? a, b.local ?? b);
}

/** The address that most likely leads to a member. An address that two members share is that of a proxy. */
export function bestAddress(record: GroupRecord, member: GroupMember): MemberAddress {
  const isShared = allMembers(record).some(
    (other) => isSameAddress(other, member) && !isSameLocation(other, member),
  );
  const { host, port } = isShared ? (member.local ?? member) : member;
  return { host, port };
}

/**
 * All addresses that may lead to these members, each one once.
 * @param masterHost stands in for the empty host of a master; null if this server is the master
 */
export function addressesOf(
  record: GroupRecord,
  members: readonly GroupMember[],
  masterHost: string | null,
): readonly MemberAddress[] {
  const addresses = new Map<string, MemberAddress>();
  for (const { host, port } of members.flatMap((member) => [member, bestAddress(record, member)])) {
    const address = { host: host === '' ? (masterHost ?? '') : host, port };
    if (address.host !== '') addresses.set(formatAddress(address), address);
  }
  return [...addresses.values()];
}

/** Whether each member has an address of its own, so that a candidate can ask all of them. */
export function haveOwnAddresses(record: GroupRecord): boolean {
  const addresses = record.members.map((member) => formatAddress(bestAddress(record, member)));
  return new Set(addresses).size === addresses.length;
}
