/**
 * The range of ephemeral ports, which the system assigns to outgoing connections. Any process may get such a port at any time, so a server
 * that must listen on one occasionally fails to start.
 */
import type { Disk } from '../../../base/platform/platform.js';

export interface PortRange {
  readonly first: number;
  readonly last: number;
}

const LINUX_SETTING = '/proc/sys/net/ipv4/ip_local_port_range';
/** Contains the default ranges of Linux, macOS and Windows. */
const USUAL_RANGE: PortRange = { first: 32_768, last: 65_535 };

export function ephemeralPorts(disk: Pick<Disk, 'statusSync' | 'readFileSync'>): PortRange {
  if (disk.statusSync(LINUX_SETTING) === null) return USUAL_RANGE;
  const match = /^(\d+)\s+(\d+)/.exec(disk.readFileSync(LINUX_SETTING).toString('latin1'));
  return match === null ? USUAL_RANGE : { first: Number(match[1]), last: Number(match[2]) };
}

export function isInRange({ first, last }: PortRange, port: number): boolean {
  return port >= first && port <= last;
}
