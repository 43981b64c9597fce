/** The faults of a topology's links: partitions, delays and lost replies. */
import { OPEN_LINKS, type LinkRule, type Party } from '../../../base/platform/embedded/index.js';

interface Partition {
  readonly left: ReadonlySet<Party>;
  readonly right: ReadonlySet<Party>;
}

export interface FaultyNetwork {
  apply(rule: LinkRule): void;
}

export class LinkFaults implements LinkRule {
  private partitions: Partition[] = [];
  private readonly delays = new Map<Party, number>();
  private readonly mute = new Set<Party>();
  private randomDelayMs: (() => number) | null = null;

  constructor(private readonly network: FaultyNetwork) {}

  /** Cuts every link from one side to the other. Partitions add up. */
  partition(left: readonly Party[], right: readonly Party[]): void {
    this.partitions.push({ left: new Set(left), right: new Set(right) });
    this.network.apply(this);
  }

  /** Delays all data to and from a party. 0 ends the delay. */
  slow(party: Party, delayMs: number): void {
    if (delayMs === 0) this.delays.delete(party);
    else this.delays.set(party, delayMs);
    this.network.apply(this);
  }

  dropReplies(of: Party): void {
    this.mute.add(of);
    this.network.apply(this);
  }

  /** Delays each chunk of data on every link by an individual time. */
  jitter(delayMs: () => number): void {
    this.randomDelayMs = delayMs;
    this.network.apply(this);
  }

  /** Whether a fault was applied to this party. A partition is applied to its left side. */
  hasFault(party: Party): boolean {
    return (
      this.partitions.some(({ left }) => left.has(party)) || this.delays.has(party) || this.mute.has(party)
    );
  }

  healParty(party: Party): void {
    this.partitions = this.partitions.filter(({ left }) => !left.has(party));
    this.delays.delete(party);
    this.mute.delete(party);
    this.network.apply(this);
  }

  heal(): void {
    this.randomDelayMs = null;
    this.partitions = [];
    this.delays.clear();
    this.mute.clear();
    this.network.apply(OPEN_LINKS);
  }

  isCut(from: Party, to: Party): boolean {
    return this.partitions.some(
      ({ left, right }) => (left.has(from) && right.has(to)) || (left.has(to) && right.has(from)),
    );
  }

  delayMs(from: Party, to: Party): number {
    return (this.delays.get(from) ?? 0) + (this.delays.get(to) ?? 0) + (this.randomDelayMs?.() ?? 0);
  }

  losesReplies(of: Party): boolean {
    return this.mute.has(of);
  }
}
