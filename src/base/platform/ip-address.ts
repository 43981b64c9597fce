/**
 * Distinguishes numeric IP addresses from host names without `node:net`. Accepts the addresses that inet_pton(3) accepts, and IPv6
 * addresses with a zone.
 */

const IPV4_PART = '(?:25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])';
const IPV4 = new RegExp(`^${IPV4_PART}(?:\\.${IPV4_PART}){3}$`);
/**
 * An IPv6 zone: the name or number of an interface. It is restricted, because addresses are written into files and replies without quotes.
 */
const IPV6_ZONE = /^[\w.:-]{1,32}$/;
const IPV6_GROUP = /^[0-9a-fA-F]{1,4}$/;

/** 4 or 6 for a numeric address, 0 for anything else. */
export function addressFamily(host: string): 0 | 4 | 6 {
  if (IPV4.test(host)) return 4;
  return isIpv6(host) ? 6 : 0;
}

export function isNumericAddress(host: string): boolean {
  return addressFamily(host) !== 0;
}

function isIpv6(host: string): boolean {
  const zoneAt = host.indexOf('%');
  if (zoneAt >= 0 && !IPV6_ZONE.test(host.slice(zoneAt + 1))) return false;
  const address = zoneAt < 0 ? host : host.slice(0, zoneAt);
  const halves = address.split('::');
  if (halves.length > 2) return false;
  const [head = '', tail = ''] = halves;
  const compressed = halves.length === 2;
  // Only the end of the address may be written as an IPv4 address.
  const headGroups = countGroups(head, !compressed);
  const tailGroups = countGroups(tail, true);
  if (headGroups < 0 || tailGroups < 0) return false;
  return compressed ? headGroups + tailGroups <= 7 : headGroups === 8;
}

/** The number of 16-bit groups in a colon-separated list, or -1 if it is not one. */
function countGroups(text: string, mayEndInIpv4: boolean): number {
  if (text === '') return 0;
  const parts = text.split(':');
  let groups = 0;
  for (const [index, part] of parts.entries()) {
    if (IPV6_GROUP.test(part)) groups++;
    else if (mayEndInIpv4 && index === parts.length - 1 && IPV4.test(part)) groups += 2;
    else return -1;
  }
  return groups;
}

export function isLoopbackHost(host: string): boolean {
  return /^(127(\.\d+){3}|::1|localhost)$/.test(host);
}

export function isLinkLocal(address: string): boolean {
  return /^fe[89ab][0-9a-f]:/i.test(address);
}

export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** Whether a connection to this host stays on the machine that opens it. */
export function isLocalMachineHost(host: string): boolean {
  return isLoopbackHost(host) || isWildcard(host);
}
