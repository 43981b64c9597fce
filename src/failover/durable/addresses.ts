/** The addresses at which the members of a durable group poll each other. A response is attributed to the id in it, not to the address. */
import {
  allMembers,
  formatAddress,
  type GroupMember,
  type GroupRecord,
  type MemberAddress,
} from './membership-record.js';
import type { ServerFacts } from './server-facts.js';

export function isSameAddress(a: MemberAddress, b: MemberAddress): boolean {
  return a.host === b.host && a.port === b.port;
}

export function hasAddress(list: readonly MemberAddress[], address: MemberAddress): boolean {
  return list.some((each) => isSameAddress(each, address));
}

/** The addresses of the other voters as configured: `durable-peers` and `durable-witness`. */
export function listedAddresses({
  peers,
  witness,
}: Pick<ServerFacts, 'peers' | 'witness'>): readonly MemberAddress[] {
  return witness === null ? peers : [...peers, witness];
}

export function isSameLocation(a: GroupMember, b: GroupMember): boolean {
  return countSameAddresses(a, b) === 2;
}

/** Compares both addresses of a member: the one that the master sees, and the local one. */
export function countSameAddresses(a: GroupMember, b: GroupMember): number {
  return Number(isSameAddress(a, b)) + Number(isSameAddress(a.local ?? a, b.local ?? b));
}

/** The address that most likely leads to a member. An address that two members share is that of a proxy. */
export function bestAddress(record: GroupRecord, member: GroupMember): MemberAddress {
  return bestAddressAmong(allMembers(record), member);
}

export function shareBestAddress(members: readonly GroupMember[], a: GroupMember, b: GroupMember): boolean {
  return isSameAddress(bestAddressAmong(members, a), bestAddressAmong(members, b));
}

function bestAddressAmong(members: readonly GroupMember[], member: GroupMember): MemberAddress {
  const isShared = members.some((other) => isSameAddress(other, member) && !isSameLocation(other, member));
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

/**
 * The local addresses of these members. A local address can also lead to a server of another group, which must not be sent a vote request.
 */
export function localAddressesOf(members: readonly GroupMember[]): readonly MemberAddress[] {
  return members.flatMap(({ local }) => local ?? []);
}

/**
 * Whether a server has replaced a member, so that the member cannot be alive any more.
 *
 * The same address in the master's view proves nothing, because two live servers behind a proxy have that too.
 * @param polledAddress an address at which the server has responded
 * @param peerHost the IP address behind that address
 */
export function hasReplacedMember(
  record: GroupRecord,
  old: GroupMember,
  server: GroupMember,
  polledAddress: MemberAddress,
  peerHost: string | undefined,
): boolean {
  const localAddress = server.local ?? server;
  const sharesAddress = isSameAddress(server, old);
  if (isSameAddress(localAddress, old.local ?? old)) {
    if (isSameAddress(polledAddress, bestAddress(record, old))) return true;
    return sharesAddress && (isSameAddress(polledAddress, old) || isSameAddress(polledAddress, localAddress));
  }
  if (!sharesAddress || !isSameAddress(polledAddress, old)) return false;
  if (old.local === undefined) return true;
  // The announced name has moved to another machine. A name that leads to a proxy may stand for several servers.
  const isName = peerHost !== old.host;
  return isName && peerHost === localAddress.host && localAddress.port === old.local.port;
}

/** A candidate can poll all members only if their addresses are distinct. */
export function haveDistinctAddresses(record: GroupRecord): boolean {
  const addresses = record.members.map((member) => formatAddress(bestAddress(record, member)));
  return new Set(addresses).size === addresses.length;
}
