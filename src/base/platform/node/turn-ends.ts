/**
 * Ends the turns of Node's event loop.
 *
 * Output waits for the end of the turn, so that the replies to many reads share their writes. But most servers are far from
 * saturated, and have one read in each turn. There the second call from Node into JavaScript gains nothing, and costs a tenth of
 * a request. Node does not tell whether further reads are ready. So a turn that has had only one lets the next few end with their
 * read, and then one is observed again.
 */
import type { TurnEnd } from '../platform.js';
import { eventLoop } from './event-loop.js';

/** A sudden burst gets at most so many separate writes. */
const MOST_EARLY_ENDS = 31;
/** More of a longer input is probably ready. */
const SHORT_READ_BYTES = 4096;

export class TurnEnds {
  /** The early ends that the last observed turn has allowed, and how many of them are left. */
  private allowed = 0;
  private left = 0;
  private mayEndWithRead = false;
  private early: TurnEnd | null = null;
  /** The callbacks of the observed turn that have not run, and its reads after the first. */
  private waiting = 0;
  private furtherReads = 0;
  /** Another callback may still be waiting, and no early one may pass it. */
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
    if (this.waiting > 0) this.furtherReads++;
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

  /** This turn does not end with its read. */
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
        if (--this.waiting === 0) this.judge();
      }
    });
  }

  /** Two reads also meet by chance, so they only halve the allowance. */
  private judge(): void {
    const { allowed, furtherReads } = this;
    if (furtherReads === 0) this.allowed = Math.min(2 * allowed + 1, MOST_EARLY_ENDS);
    else this.allowed = furtherReads === 1 ? allowed >> 1 : 0;
    this.furtherReads = 0;
    this.left = this.hasOtherWork ? 0 : this.allowed;
  }
}

/** All platforms of a thread share its event loop. */
export const turnEnds = new TurnEnds(eventLoop.immediate);
