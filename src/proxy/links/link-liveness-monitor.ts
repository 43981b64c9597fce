/**
 * Checks one link each second, and closes it when it is silent without a reason (link-diagnosis.ts). Also detects that the server has closed a
 * paused link.
 */
import type { LinkStatusQuery } from './link-status-query.js';
import type { ServerLink } from './server-link.js';
import { judgeSilence, NO_SUSPICION, type Expectation } from './link-diagnosis.js';

/** A command that the server has reported as waiting is checked less often, because thousands of clients may be blocked. */
const BACKOFF_TICKS = 2;
/** A server may drop a slow client this long before the proxy reads up to the end of its link. */
const SLOW_TICKS = 3;
/** A command may wait behind the bytes of others on a shared link. The wait has a limit, because only one direction may work. */
const MAX_QUEUED_TICKS = 60;

export class LinkLivenessMonitor {
  /** The seconds without input. */
  quietTicks = 0;
  /** The server has said that the link's next command waits in its run queue. */
  isQueued = false;
  private suspicion = NO_SUSPICION;
  private backoffTicks = 0;
  private slowTicks = 0;
  private isRequestInFlight = false;

  /** @param onDead called instead of further events */
  constructor(
    private readonly link: ServerLink,
    private readonly inspector: LinkStatusQuery,
    private readonly onDead: () => void,
  ) {}

  get wasSlow(): boolean {
    return this.link.isPaused || this.slowTicks > 0;
  }

  get wasIdle(): boolean {
    return !this.link.hasHeard;
  }

  /** @param expected what the server owes the link; null if nothing */
  tick(expected: Expectation | null): void {
    const { link } = this;
    this.inspector.refresh();
    this.slowTicks = link.isPaused ? SLOW_TICKS : Math.max(0, this.slowTicks - 1);
    this.quietTicks = link.hasHeard || link.isPaused ? 0 : this.quietTicks + 1;
    if (link.isPaused && !link.hasHeard && !this.isRequestInFlight) this.checkForClose();
    link.hasHeard = false;
    if (this.quietTicks === 0 || expected === null) {
      this.suspicion = NO_SUSPICION;
      this.backoffTicks = 0;
      this.isQueued = false;
    } else if (this.backoffTicks > 0) {
      this.backoffTicks--;
    } else if (!this.isRequestInFlight) {
      this.queryStatus(expected);
    }
  }

  private get mayBeQueued(): boolean {
    return this.link.carrier?.isMoving === true && this.quietTicks < MAX_QUEUED_TICKS;
  }

  private checkForClose(): void {
    const { link } = this;
    this.isRequestInFlight = true;
    this.inspector.queryStatus(link.clientId, ({ is }) => {
      this.isRequestInFlight = false;
      if (!link.isClosed && (is === 'gone' || is === 'dismissed')) link.readRemainder();
    });
  }

  private queryStatus(expected: Expectation): void {
    const { link } = this;
    this.isRequestInFlight = true;
    this.inspector.queryStatus(link.clientId, (linkStatus) => {
      this.isRequestInFlight = false;
      if (link.isClosed || link.hasHeard || link.isPaused || this.quietTicks === 0) return;
      const judged = judgeSilence(this.suspicion, linkStatus, expected);
      if (judged === 'dead') return this.mayBeQueued ? undefined : this.onDead();
      const { input } = this.suspicion;
      if (linkStatus.is === 'open' && input !== null && linkStatus.input !== input)
        link.carrier?.onProgressReported();
      this.suspicion = judged;
      this.isQueued = linkStatus.is === 'waiting' && linkStatus.isQueued === true;
      if (linkStatus.is === 'waiting') this.backoffTicks = BACKOFF_TICKS;
    });
  }
}
