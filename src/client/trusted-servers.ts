/**
 * The servers that may get a discovery's password. Sentinels learn of each other from hellos, which an application may be able to forge.
 * So a sentinel that was only discovered cannot introduce a server: a configured sentinel or a verified master must have named it.
 */
import { formatAddress, type HostAndPort } from './address.js';
import type { Reply } from './reply.js';
import { readRole } from './role-report.js';

/** Beyond this number the address that was confirmed longest ago is forgotten. */
const MAX_SERVERS = 100;

export class TrustedServers {
  /** The confirmed addresses, as they are announced. */
  private readonly addresses = new Set<string>();

  has(announced: HostAndPort): boolean {
    return this.addresses.has(formatAddress(announced));
  }

  add(announced: HostAndPort): void {
    const { addresses } = this;
    const name = formatAddress(announced);
    addresses.delete(name);
    addresses.add(name);
    for (const oldest of addresses) if (addresses.size > MAX_SERVERS) addresses.delete(oldest);
  }

  /** @param reply the reply to ROLE from a confirmed server */
  addNamedBy(reply: Reply): void {
    const report = readRole(reply);
    if (report === null) return;
    for (const address of report.role === 'master' ? report.replicas : [report.master]) this.add(address);
  }
}
