/**
 * Distinguishes the members' servers from external replicas. Any user who may replicate can announce an address, so only the former get the
 * password. Pure.
 */
import { formatAddress } from '../../../client/address.js';
import { addressOf, isMemberName, nameAt } from '../../../member/model/member-list.js';
import { addressIn, splitAddress } from '../../../client/printable-text.js';
import type { InstanceResponse } from './instance-responses.js';

/**
 * The members' servers that a server or a port for Sentinel clients names.
 * @param address the address of the responding instance
 */
export function layoutServersIn(address: string, { info, masters }: InstanceResponse): string[] {
  const followed =
    info.get('durable_state') === 'following' ? [addressIn(info, 'master_host', 'master_port')] : [];
  const voters = info.get('durable_replicas')?.match(/[^,]+/g) ?? [];
  const ofPorts = masters.flatMap(({ master, fields, sentinels }) => {
    const ofMembers = [address, ...sentinels.map((each) => addressIn(each))]
      .map((port) => nameAt(splitAddress(port), 'sentinel'))
      .filter(isMemberName)
      .map((name) => formatAddress(addressOf(name, 'server')));
    return [master, addressIn(fields), ...ofMembers];
  });
  return [...followed, ...voters, ...ofPorts];
}
