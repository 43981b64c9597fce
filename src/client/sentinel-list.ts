/**
 * The sentinels to ask, in order.
 *
 * Configured sentinels are never removed, even if no other sentinel reports them. The discovered sentinels are those in
 * the newest reply. A sentinel whose answer was followed moves to the front, where it decides a tie and gets a subscription.
 */
import { formatAddress, sameAddress, type HostAndPort } from './address.js';

export interface ListedSentinel {
  readonly address: HostAndPort;
  readonly isConfigured: boolean;
  /** Known after the sentinel's first response, or from another sentinel's report. */
  runId: string | null;
}

export interface ReportedSentinel {
  readonly address: HostAndPort;
  readonly runId: string;
}

export class SentinelList {
  private entries: ListedSentinel[];

  constructor(
    configured: readonly HostAndPort[],
    readonly ignoresPeers = false,
  ) {
    const unique = new Map(configured.map((address) => [formatAddress(address), address]));
    this.entries = [...unique.values()].map((address) => ({ address, isConfigured: true, runId: null }));
  }

  /** Returns a copy. */
  inOrder(): readonly ListedSentinel[] {
    return [...this.entries];
  }

  moveToFront(sentinel: ListedSentinel): void {
    const rest = this.entries.filter((entry) => entry !== sentinel);
    if (rest.length < this.entries.length) this.entries = [sentinel, ...rest];
  }

  /** A sentinel with two addresses (a name and a number, or inside and outside of a NAT) is listed once, with the configured address. */
  learn(responder: ListedSentinel, runId: string | null, reported: readonly ReportedSentinel[]): void {
    responder.runId = runId;
    const kept = this.entries.filter(
      (entry) => entry.isConfigured || entry === responder || isReported(entry),
    );
    const known = (other: ReportedSentinel): boolean =>
      kept.some((entry) => sameAddress(entry.address, other.address) || entry.runId === other.runId);
    const added = reported
      .filter((other) => !this.ignoresPeers && !known(other))
      .map((other) => ({ address: other.address, isConfigured: false, runId: other.runId }));
    this.entries = [...kept, ...added].filter((entry) => !this.isDouble(entry, kept));

    function isReported(entry: ListedSentinel): boolean {
      return reported.some((other) => sameAddress(entry.address, other.address));
    }
  }

  private isDouble(entry: ListedSentinel, among: readonly ListedSentinel[]): boolean {
    if (entry.isConfigured || entry.runId === null) return false;
    return among.some((other) => other.isConfigured && other.runId === entry.runId);
  }
}
