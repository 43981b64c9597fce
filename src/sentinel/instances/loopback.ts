/** A loopback address leads to another server on each machine, so a sentinel must not give one to a remote replica. */
import { isLocalMachineHost } from '../../base/platform/ip-address.js';
import type { InstanceAddress } from './address.js';
import type { Instance } from './instance.js';

export function isLoopback({ host, ip }: InstanceAddress): boolean {
  return isLocalMachineHost(ip === '' ? host : ip);
}

/**
 * Whether an instance is on another machine: a connection within one machine has the same address at both ends. False while there is no
 * connection.
 */
export function isRemote({ address, link }: Pick<Instance, 'address' | 'link'>): boolean {
  return link.isUp && !isLoopback(address) && link.localAddress !== address.ip;
}

/** @param byName the server would get the host name, which may resolve to a loopback address only on this machine */
export function isUnreachableFrom(
  server: Pick<Instance, 'address' | 'link'>,
  target: InstanceAddress,
  byName: boolean,
): boolean {
  return (byName ? isLocalMachineHost(target.host) : isLoopback(target)) && isRemote(server);
}
