/**
 * Prioritizes accepting connections during a reconnect storm.
 *
 * Node accepts one connection in each turn of the event loop. If each turn also sets up a connection, the others wait in the kernel's queue
 * until their clients have timed out. All work is then wasted, and the storm never ends. So while connections arrive in every turn, few are
 * set up. The rest wait in this process, where the newest can be preferred.
 */

/** This many connections without a quiet turn count as a burst. */
const BURST_ACCEPTS = 16;
/** During a burst, some connections are set up after this many accepts, or after this time. */
const HOLD_ACCEPTS = 32;
const HOLD_MS = 20;

export class AcceptBurst {
  /** Whether the setup of connections is currently deferred. */
  isHolding = false;
  /** Callbacks that set up a few waiting connections, and return true if they want another call in a later turn. */
  readonly consumers: (() => boolean)[] = [];
  /** The accepts since the last quiet turn, counted now, at the end of the last turn, and at the last call of the consumers. */
  private accepts = 0;
  private seenAccepts = 0;
  private releasedAccepts = 0;
  private releasedAtMs = 0;
  private isScheduled = false;

  constructor(
    private readonly immediate: (callback: () => void) => void,
    readonly nowMs: () => number,
  ) {}

  recordAccept(): void {
    this.isHolding = ++this.accepts > BURST_ACCEPTS;
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.immediate(this.endTurn);
  }

  private readonly endTurn = (): void => {
    if (this.accepts === this.seenAccepts) this.accepts = 0;
    this.seenAccepts = this.accepts;
    const isBurst = this.accepts > BURST_ACCEPTS;
    const isDue =
      this.accepts - this.releasedAccepts >= HOLD_ACCEPTS || this.nowMs() - this.releasedAtMs >= HOLD_MS;
    this.isScheduled = this.accepts > 0;
    if (!isBurst || isDue) {
      this.isHolding = false;
      for (const consume of this.consumers) if (consume()) this.isScheduled = true;
      this.isHolding = isBurst;
      this.releasedAccepts = this.accepts;
      this.releasedAtMs = this.nowMs();
    }
    if (this.isScheduled) this.immediate(this.endTurn);
  };
}
