/**
 * The durable servers that this one refuses because of their release. The log and INFO name them.
 *
 * They get the reason as `LOADING`, the only error that they log.
 */
import { OLD_RELEASE } from '../../base/config/version.js';
import { formatAddress, type MemberAddress } from '../../failover/durable/group-record.js';
import type { Server } from '../../engine/server/server.js';
import { RecentAddresses } from './recent-addresses.js';

export class OldReleases {
  readonly #recent = new RecentAddresses();

  constructor(private readonly server: Server) {}

  get addresses(): readonly string[] {
    return this.#recent.addresses(this.server.platform.clock.monotonicMs());
  }

  note(address: MemberAddress): void {
    const { log, platform } = this.server;
    const name = formatAddress(address);
    if (!this.addresses.includes(name)) log.warning(`The server ${name} ${OLD_RELEASE}.`);
    this.#recent.note(address, platform.clock.monotonicMs());
  }
}
