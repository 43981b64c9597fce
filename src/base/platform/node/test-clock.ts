/**
 * The clocks of servers that run inside a test. The dataset follows the test's `Date`, which may be a fake one, so a test
 * can let keys expire. Everything else follows the machine's clock: a jump of the test's clock must cause no failover,
 * and OpenSSL checks certificates by the machine's time.
 */
import { runInNewContext } from 'node:vm';
import { NodeClock } from './clock.js';
import { uptimeMs } from './event-loop.js';

let machineDate: DateConstructor | null = null;

/**
 * Calls `now` of a test's `Date`. Jest 30 dismantles a fake `Date` when a test file has ended, while the server may keep running: it
 * deletes the properties, or replaces them with getters that warn. So this calls no getter, and returns undefined in that case.
 */
function nowOf(date: object | undefined): unknown {
  for (let owner = date ?? null; owner !== null; owner = Reflect.getPrototypeOf(owner)) {
    const descriptor = Reflect.getOwnPropertyDescriptor(owner, 'now');
    if (descriptor === undefined) continue;
    const now: unknown = descriptor.value;
    return typeof now === 'function' ? now.call(date) : undefined;
  }
  return undefined;
}

export class TestClock extends NodeClock {
  /** The `Date` of a new context is real, even if the global one was replaced before this module was loaded. */
  private readonly machineDate = (machineDate ??= runInNewContext('Date') as DateConstructor);

  /** @param testDate returns the test's `Date` */
  constructor(private readonly testDate: () => object | undefined = () => Date) {
    super();
  }

  override nowMs(): number {
    return this.machineDate.now();
  }

  override monotonicMs(): number {
    return uptimeMs();
  }

  datasetMs(): number {
    const nowMs = nowOf(this.testDate());
    // A mock of `Date.now` may return anything, for example undefined after it was reset.
    return typeof nowMs === 'number' && Number.isFinite(nowMs)
      ? Math.max(0, Math.floor(nowMs))
      : this.nowMs();
  }
}
