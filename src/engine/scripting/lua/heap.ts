/**
 * Limits the memory of scripts. JavaScript does not report the memory that a script holds. So the machine counts
 * tables and strings when they are created, and measures the memory that can still be reached after each fixed share
 * of the limit.
 */

const MEASUREMENT_SHARE = 0.25;

export class Heap {
  /** The bytes allocated since the last measurement. */
  allocatedBytes = 0;
  /** The bytes that could be reached at the last measurement. */
  reachableBytes = 0;
  private addresses = new WeakMap<object, number>();
  private lastAddress = 0x55d0_0000_0000;

  /** The memory that a script may hold. It is constant while a script runs, because the script's own memory is not free. */
  limitBytes: number;

  /** @param limit in bytes; a function if it depends on the free memory */
  constructor(private readonly limit: number | (() => number)) {
    this.limitBytes = typeof limit === 'number' ? limit : limit();
  }

  /** Called before a script is compiled or started. */
  beginScript(): void {
    if (typeof this.limit !== 'number') this.limitBytes = this.limit();
    // What an earlier script has allocated must not exhaust this one.
    this.allocatedBytes = Math.min(this.allocatedBytes, this.limitBytes * MEASUREMENT_SHARE);
  }

  get needsMeasurement(): boolean {
    return this.allocatedBytes > this.limitBytes * MEASUREMENT_SHARE;
  }

  /** Whether one library function or command has allocated more than the limit, without a chance for a measurement. */
  get isExhausted(): boolean {
    return this.allocatedBytes > this.limitBytes * (1 + MEASUREMENT_SHARE);
  }

  /** The result of `collectgarbage('count')`. It includes all allocations since the last measurement. */
  get shownBytes(): number {
    return this.reachableBytes + this.allocatedBytes;
  }

  /** A constant number for an object, in place of the address that `tostring` shows in Lua. */
  addressOf(object: object): string {
    const address = this.addresses.getOrInsertComputed(object, () => (this.lastAddress += 32));
    return `0x${address.toString(16)}`;
  }
}
