/**
 * Runs the end-of-turn callbacks of Node's event loop.
 *
 * Output waits for the end of the turn, so that the replies to many reads share their writes. But most servers are far from saturated, and
 * have one read in each turn. There the second call from Node into JavaScript gains nothing, and costs a tenth of a request. Node does not
 * report whether more reads are ready. So after a turn with only one read, the next few turns end early, right after their read. Then
 * another turn is observed.
 */
import type { TurnEnd } from '../platform.js';
import { eventLoop } from './event-loop.js';

/** The maximum number of early ends in a row. A sudden burst gets at most this many separate writes. */
const MAX_EARLY_ENDS = 31;
/** After a read longer than this, more input is probably ready. */
const SHORT_READ_BYTES = 4096;

export class EndOfTurnScheduler {
  /** The early ends that the last observed turn has allowed, and how many of them are left. */
  private allowed = 0;
  private left = 0;
  private mayEndWithRead = false;
  private early: TurnEnd | null = null;
  /** The callbacks of the observed turn that have not run yet, and the number of its reads after the first. */
  private waiting = 0;
  private extraReads = 0;
  /** Whether another callback may still be waiting, which no early callback may overtake. */
  private hasOtherWork = false;

  constructor(private readonly immediate: (callback: () => void) => void) {}

  add(callback: TurnEnd, mayBeEarly: boolean): void {
    if (mayBeEarly && this.mayEndWithRead && this.early === null) {
      this.early = callback;
      return;
    }
    this.endLate();
    if (mayBeEarly) return this.observe(callback);
    this.hasOtherWork = true;
    this.immediate(callback);
  }

  beginRead(sizeBytes: number): void {
    if (this.waiting > 0) this.extraReads++;
    this.mayEndWithRead = this.left > 0 && sizeBytes <= SHORT_READ_BYTES;
  }

  endRead(): void {
    const { early } = this;
    this.mayEndWithRead = false;
    if (early === null) return;
    this.early = null;
    this.left--;
    early(true);
  }

  /** Prevents the current turn from ending early. */
  endLate(): void {
    const { early } = this;
    this.early = null;
    this.mayEndWithRead = false;
    this.left = 0;
    if (early !== null) this.observe(early);
  }

  private observe(callback: TurnEnd): void {
    this.waiting++;
    this.hasOtherWork = false;
    this.immediate(() => {
      try {
        callback();
      } finally {
        if (--this.waiting === 0) this.updateAllowance();
      }
    });
  }

  /** Updates the allowance of early ends. Two reads can share a turn by chance, so they only halve it. */
  private updateAllowance(): void {
    const { allowed, extraReads } = this;
    if (extraReads === 0) this.allowed = Math.min(2 * allowed + 1, MAX_EARLY_ENDS);
    else this.allowed = extraReads === 1 ? allowed >> 1 : 0;
    this.extraReads = 0;
    this.left = this.hasOtherWork ? 0 : this.allowed;
  }
}

/** All platforms of a thread share its event loop. */
export const turnEnds = new EndOfTurnScheduler(eventLoop.immediate);
