/** Parses and formats `host:port`, and translates addresses for clients behind NAT. */
import type { Address } from '../base/platform/platform.js';

export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/**
 * Translates an announced address to one that this client can reach. A table maps `host:port` to an address or to
 * `host:port`. An address that the table or the function does not know stays as it is.
 */
export type AddressMap =
  Readonly<Record<string, HostAndPort | string>> | ((announced: HostAndPort) => HostAndPort | undefined);

/** Formats an address as `host:port`, with brackets around IPv6. A Unix socket is its path. */
export function formatAddress(address: Address): string {
  if ('path' in address) return address.path;
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

/** Parses `host:port`, `[IPv6]:port`, or a bare host if there is a default port. Returns null for any other text. */
export function parseAddress(text: string, defaultPort: number | null = null): HostAndPort | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]\s]+))(?::([0-9]{1,5}))?$/.exec(text);
  if (match === null) return null;
  const port = match[3] === undefined ? defaultPort : Number(match[3]);
  if (port === null || port > 65535) return null;
  return { host: match[1] ?? match[2]!, port };
}

export function sameAddress(a: HostAndPort, b: HostAndPort): boolean {
  return a.host === b.host && a.port === b.port;
}

/** @throws TypeError when the table has a value that is not `host:port` */
export function addressTranslation(map: AddressMap | undefined): (announced: HostAndPort) => HostAndPort {
  if (map === undefined) return (announced) => announced;
  if (typeof map === 'function') return (announced) => map(announced) ?? announced;
  const table = new Map<string, HostAndPort>();
  for (const [announced, reachable] of Object.entries(map)) {
    const address = typeof reachable === 'string' ? parseAddress(reachable) : reachable;
    if (address === null)
      throw new TypeError(`the address map has no host:port for ${announced}: "${reachable}"`);
    table.set(announced, address);
  }
  return (announced) => table.get(formatAddress(announced)) ?? announced;
}
