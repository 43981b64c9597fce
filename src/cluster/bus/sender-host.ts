/** The address of a node that has sent a message. Pure. */
import { isLoopbackHost } from '../../base/platform/ip-address.js';
import type { BusLink } from './link.js';
import type { MessageHeader } from './message.js';

/** The source address of Istio's sidecar, which adds it because IPv6 has only one loopback address. */
const SIDECAR_IPV6 = '::6';

/**
 * The sender's host; empty if the link does not reveal it. A service mesh's sidecar forwards connections from an address of the receiver's
 * machine, and that address with the receiver's own port cannot be another node.
 */
export function senderHost(
  { direction, remoteAddress, localAddress }: Pick<BusLink, 'direction' | 'remoteAddress' | 'localAddress'>,
  header: Pick<MessageHeader, 'host' | 'busPort'>,
  localBusPort: number,
): string {
  if (header.host !== '') return header.host;
  const isFromHere =
    remoteAddress === localAddress ||
    remoteAddress === SIDECAR_IPV6 ||
    (isLoopbackHost(remoteAddress) && !isLoopbackHost(localAddress));
  return direction === 'from' && isFromHere && header.busPort === localBusPort ? '' : remoteAddress;
}
