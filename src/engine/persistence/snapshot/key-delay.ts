/**
 * The delays of `rdb-key-save-delay` and `key-load-delay`, which tests use: a number of microseconds per key, or, when
 * negative, one microsecond per that number of keys. Timers are not that precise, so delays are added up.
 */

/** Shorter delays are added up until they reach this value. */
const MIN_DELAY_MS = 1;

export class KeyDelay {
  private owedMs = 0;

  constructor(private microseconds: number) {}

  /** Whether a delay is configured. */
  get isSet(): boolean {
    return this.microseconds !== 0;
  }

  /** Changes the delay. The time that is owed from the old delay is dropped. */
  change(microseconds: number): void {
    this.microseconds = microseconds;
    this.owedMs = 0;
  }

  /** Adds the delay for one key. */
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
