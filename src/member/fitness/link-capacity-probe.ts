/**
 * Tests whether a link has spare capacity while an ordinary probe is overdue, with a burst on a second connection.
 *
 * In a congested link the burst queues behind that probe, or is dropped too. If it returns promptly, the probe was lost for another reason.
 */
import type { Platform } from '../../base/platform/platform.js';
import type { ClientConnection } from '../../client/connection.js';
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import { LINK_PROBE_TIMEOUT_MS } from '../timeouts.js';

/** The burst fits into TCP's initial window, so it takes one round trip. */
const BURST = 'x'.repeat(12_000);
/** A round trip that exceeds the link's minimum by more than this indicates queueing. */
const QUEUEING_DELAY_MS = 5;

export class LinkCapacityProbe {
  private connection: ClientConnection | null = null;
  private baseRoundTripMs = Infinity;
  private lastRoundTripMs = Infinity;
  private promptBurstAtMs = -Infinity;

  constructor(
    private readonly clock: Platform['clock'],
    private readonly connect: () => ClientConnection,
  ) {}

  /** @param roundTripMs the round trip of an ordinary probe */
  add(roundTripMs: number): void {
    this.lastRoundTripMs = roundTripMs;
    this.baseRoundTripMs = Math.min(this.baseRoundTripMs, roundTripMs);
  }

  send(): void {
    if (!this.isPrompt(this.lastRoundTripMs)) return;
    if (this.connection?.isClosed !== false) this.connection = this.connect();
    const sentAtMs = this.clock.monotonicMs();
    this.connection.ask(
      [MEMBER_COMMAND, 'PROBE', BURST],
      (error) => {
        if (error === null && this.isPrompt(this.clock.monotonicMs() - sentAtMs))
          this.promptBurstAtMs = sentAtMs;
      },
      LINK_PROBE_TIMEOUT_MS,
    );
  }

  hasFoundCapacity(sinceMs: number): boolean {
    return this.promptBurstAtMs >= sinceMs;
  }

  close(): void {
    this.connection?.close();
    this.connection = null;
  }

  private isPrompt(roundTripMs: number): boolean {
    return roundTripMs <= this.baseRoundTripMs + QUEUEING_DELAY_MS;
  }
}
