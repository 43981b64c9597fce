/**
 * Addresses of instances: the configured or reported host, which may be a name, and the IP address that it last
 * resolved to.
 *
 * Two addresses are the same if their ports are equal and either their hosts or their IP addresses are. A replica may
 * report itself by name or by IP address.
 */
import { isNumericAddress } from '../../base/platform/ip-address.js';

export interface InstanceAddress {
  /** The host as it was given: an IP address or a name. */
  readonly host: string;
  /** The IP address; empty while the name is not resolved. */
  readonly ip: string;
  readonly port: number;
}

/** A host name is not resolved yet. */
export function addressOf(host: string, port: number): InstanceAddress {
  return { host, ip: isNumericAddress(host) ? host : '', port };
}

export function withIp(address: InstanceAddress, ip: string): InstanceAddress {
  return { ...address, ip };
}

/** The host for clients and peers: the name if names are announced or not resolved, else the IP address. */
export function announcedHost(address: InstanceAddress, announceHostnames: boolean): string {
  return announceHostnames || address.ip === '' ? address.host : address.ip;
}

export function sameAddress(a: InstanceAddress, b: InstanceAddress): boolean {
  return a.port === b.port && (a.host === b.host || (a.ip !== '' && a.ip === b.ip));
}

export function isAddress(address: InstanceAddress, host: string, port: number): boolean {
  return address.port === port && (address.host === host || (address.ip !== '' && address.ip === host));
}

/** `host:port`, with brackets around an IPv6 address. Replicas are named like this. */
export function joinHostPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export function parsePort(text: string): number | null {
  if (!/^[0-9]{1,5}$/.test(text)) return null;
  const port = Number(text);
  return port <= 65535 ? port : null;
}
