/** The durable servers that this one refuses because of their protocol version. The log and INFO name them. */
import type { ReceivedStatus } from '../../failover/durable/voter-status.js';
import { formatAddress, type MemberAddress } from '../../failover/durable/membership-record.js';
import { versionRefusal } from '../../failover/protocol-version.js';
import type { Server } from '../../engine/server/server.js';
import { ReconnectingServerAddresses } from './reconnecting-server-addresses.js';

export class IncompatiblePeers {
  readonly #recent = new ReconnectingServerAddresses();

  constructor(private readonly server: Pick<Server, 'log' | 'platform'>) {}

  get addresses(): readonly string[] {
    return this.#recent.addresses(this.server.platform.clock.monotonicMs());
  }

  /** Returns why a peer's protocol version is unsupported, or null. */
  check(address: MemberAddress | null, { protocol }: ReceivedStatus): string | null {
    const refusal = versionRefusal(protocol);
    if (refusal === null || address === null) return refusal;
    const { log, platform } = this.server;
    const name = formatAddress(address);
    if (!this.addresses.includes(name)) log.warning(`The server ${name} ${refusal}.`);
    this.#recent.record(address, platform.clock.monotonicMs());
    return refusal;
  }
}
