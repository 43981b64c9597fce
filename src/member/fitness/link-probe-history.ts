/** The recent probes of one link. Pure. */
import { CONCLUSIVE_STALLS } from '../decisions/link-health.js';
import { LINK_LATE_MS, LINK_WINDOW_MS } from '../timeouts.js';

const KEPT_ROUND_TRIPS = 10;
/** The minimum divisor for the mean delay, because a mean over fewer probes would overrate the first stall. */
const MIN_PROBES = 100;
/** A link is considered repaired when it has gone without a stall for this many times its usual gap between stalls. */
const GAPS_UNTIL_REPAIRED = 10;

export class LinkProbeHistory {
  stalls = 0;
  /** The fastest recent round trip. */
  roundTripMs = 0;
  private stalledMs = 0;
  private readonly probes: {
    readonly atMs: number;
    readonly elapsedMs: number;
    readonly stalledMs: number;
  }[] = [];

  /** The time that stalls add to the average probe. */
  get delayMs(): number {
    return this.stalledMs / Math.max(MIN_PROBES, this.probes.length);
  }

  add(atMs: number, elapsedMs: number, isStall: boolean): void {
    const { probes } = this;
    // Each stall is capped, so that one long outage does not outweigh many short ones.
    const stalledMs = isStall ? Math.ceil(Math.min(LINK_LATE_MS, elapsedMs - this.roundTripMs)) : 0;
    probes.push({ atMs, elapsedMs, stalledMs });
    this.count(stalledMs);
    for (; probes[0].atMs < atMs - LINK_WINDOW_MS; probes.shift()) this.count(-probes[0].stalledMs);
    if (this.stalls >= CONCLUSIVE_STALLS) this.forgetRepairedFault();
    this.roundTripMs = probes
      .slice(-KEPT_ROUND_TRIPS)
      .reduce((minMs, each) => Math.min(minMs, each.elapsedMs), LINK_LATE_MS);
  }

  private forgetRepairedFault(): void {
    const { probes } = this;
    const first = probes.findIndex(({ stalledMs }) => stalledMs > 0);
    const last = probes.findLastIndex(({ stalledMs }) => stalledMs > 0);
    const usualGap = (last - first) / (this.stalls - 1);
    if (probes.length - last <= Math.max(MIN_PROBES, GAPS_UNTIL_REPAIRED * usualGap)) return;
    probes.splice(0, last + 1);
    this.stalls = this.stalledMs = 0;
  }

  private count(stalledMs: number): void {
    this.stalls += Math.sign(stalledMs);
    this.stalledMs += stalledMs;
  }
}
