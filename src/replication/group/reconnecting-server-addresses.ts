/** The addresses of servers that keep connecting and get no replication link. INFO would not list them otherwise. */
import { MAX_ADDRESS_HINTS } from '../../failover/durable/voter-status.js';
import { formatAddress, type MemberAddress } from '../../failover/durable/membership-record.js';
import { REFUSAL_REPORT_MS } from '../../failover/durable/timeouts.js';

export class ReconnectingServerAddresses {
  readonly #seenAtMs = new Map<string, number>();

  record(address: MemberAddress, nowMs: number): void {
    const text = formatAddress(address);
    this.#seenAtMs.delete(text);
    this.#seenAtMs.set(text, nowMs);
    const [oldest] = this.#seenAtMs.keys();
    if (this.#seenAtMs.size > MAX_ADDRESS_HINTS && oldest !== undefined) this.#seenAtMs.delete(oldest);
  }

  addresses(nowMs: number): string[] {
    return [...this.#seenAtMs].filter(([, atMs]) => nowMs - atMs < REFUSAL_REPORT_MS).map(([text]) => text);
  }
}
