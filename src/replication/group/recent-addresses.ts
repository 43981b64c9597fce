/** The addresses of servers that keep connecting and get no replication link. INFO would not list them otherwise. */
import { MOST_VISITORS } from '../../failover/durable/answer.js';
import { formatAddress, type MemberAddress } from '../../failover/durable/group-record.js';
import { REFUSAL_REPORT_MS } from '../../failover/durable/times.js';

export class RecentAddresses {
  readonly #askedAtMs = new Map<string, number>();

  note(address: MemberAddress, nowMs: number): void {
    const text = formatAddress(address);
    this.#askedAtMs.delete(text);
    this.#askedAtMs.set(text, nowMs);
    const [oldest] = this.#askedAtMs.keys();
    if (this.#askedAtMs.size > MOST_VISITORS && oldest !== undefined) this.#askedAtMs.delete(oldest);
  }

  addresses(nowMs: number): string[] {
    return [...this.#askedAtMs].filter(([, atMs]) => nowMs - atMs < REFUSAL_REPORT_MS).map(([text]) => text);
  }
}
