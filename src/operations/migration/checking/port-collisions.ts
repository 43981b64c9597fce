/** Finds the ports that a member needs, and that a server or sentinel of the source has on the same machine. */
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { requiredPorts, shortName, addressOf, type MemberName } from '../../../member/model/member-list.js';
import type { MigrationSide } from '../migration-side.js';
import type { Inventory } from '../source/server-inventory.js';

const LOOPBACK = /^(?:localhost$|127\.|::1$)/;

export function isLoopbackHost(host: string): boolean {
  return LOOPBACK.test(host);
}

/** Resolves to a sentence for each member with a collision. */
export async function portCollisions(
  source: MigrationSide,
  { servers, unreachable }: Inventory,
  members: readonly MemberName[],
  shardCount?: number,
): Promise<string[]> {
  const resolved = ({ host, port }: HostAndPort): Promise<string> =>
    new Promise((resolve) => {
      // A name that does not resolve is compared as it is.
      source.platform.network.resolve(host, (_error, address) =>
        resolve(formatAddress({ host: address ?? host, port })),
      );
    });
  const addresses = [...source.access.seeds, ...[...servers, ...unreachable].map(({ address }) => address)];
  const taken = new Set(await Promise.all(addresses.map(resolved)));
  const sentences = members.map(async (member) => {
    const { host } = addressOf(member, 'clients');
    const ports = requiredPorts(member, shardCount);
    const needed = await Promise.all(ports.map((port) => resolved({ host, port })));
    const shared = ports.filter((_, index) => taken.has(needed[index]));
    return shared.length === 0
      ? []
      : `The member ${shortName(member)} needs the port ${shared.join(' and ')}, which the source has on that machine. Give the members another port, as HOST:PORT in --members and in --to.`;
  });
  return (await Promise.all(sentences)).flat();
}
