/** The address of a node that has sent a message. Pure. */
import { isLoopbackHost } from '../../base/platform/numeric-address.js';
import type { BusLink } from './link.js';
import type { MessageHeader } from './message.js';

/** IPv6 has only one address for loopback, so Istio adds this one. */
const SIDECAR_IPV6 = '::6';

/**
 * Empty if the link does not tell it. The sidecar of a service mesh passes connections on from an address of the receiver's own
 * machine, and that address with the receiver's own port leads to no other node.
 */
export function senderHost(
  { direction, remoteAddress, localAddress }: Pick<BusLink, 'direction' | 'remoteAddress' | 'localAddress'>,
  header: Pick<MessageHeader, 'host' | 'busPort'>,
  ownBusPort: number,
): string {
  if (header.host !== '') return header.host;
  const isFromHere =
    remoteAddress === localAddress ||
    remoteAddress === SIDECAR_IPV6 ||
    (isLoopbackHost(remoteAddress) && !isLoopbackHost(localAddress));
  return direction === 'from' && isFromHere && header.busPort === ownBusPort ? '' : remoteAddress;
}
