/**
 * The delays of `rdb-key-save-delay` and `key-load-delay`, which tests use: a number of microseconds per key, or, when
 * negative, one microsecond per that number of keys. Timers are not that precise, so delays are added up.
 */

const MIN_DELAY_MS = 1;

export class PerKeyTestDelay {
  private owedMs = 0;

  constructor(private microseconds: number) {}

  get isSet(): boolean {
    return this.microseconds !== 0;
  }

  /** The time that is still owed from the old delay is dropped. */
  change(microseconds: number): void {
    this.microseconds = microseconds;
    this.owedMs = 0;
  }

  add(): void {
    const { microseconds } = this;
    this.owedMs += microseconds >= 0 ? microseconds / 1000 : 1 / (-microseconds * 1000);
  }

  get isDue(): boolean {
    return this.owedMs >= MIN_DELAY_MS;
  }

  /** Returns the time to wait now, in whole milliseconds, and subtracts it from the owed time. */
  take(): number {
    const ms = Math.floor(this.owedMs);
    this.owedMs -= ms;
    return ms;
  }
}
