/**
 * The replicas that ask for a master which does not lead. They get no link, so INFO would not list them, and no record names one that
 * has joined lately. Yet it may have the most data, and sentinels can promote only the servers that they know.
 */
import { MOST_VISITORS } from '../../failover/durable/answer.js';
import { formatAddress, type MemberAddress } from '../../failover/durable/group-record.js';

/** A refused replica asks again every second. */
const LISTED_MS = 5000;

export class WaitingReplicas {
  readonly #askedAtMs = new Map<string, number>();

  note(address: MemberAddress, nowMs: number): void {
    const text = formatAddress(address);
    this.#askedAtMs.delete(text);
    this.#askedAtMs.set(text, nowMs);
    const [oldest] = this.#askedAtMs.keys();
    if (this.#askedAtMs.size > MOST_VISITORS && oldest !== undefined) this.#askedAtMs.delete(oldest);
  }

  addresses(nowMs: number): string[] {
    return [...this.#askedAtMs].filter(([, atMs]) => nowMs - atMs < LISTED_MS).map(([text]) => text);
  }
}
