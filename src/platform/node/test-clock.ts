/**
 * The clocks of servers that run inside a test. The dataset follows the test's `Date`, which may be a fake one, so a test
 * can let keys expire. Everything else follows the machine's clock: a jump of the test's clock must cause no failover,
 * and OpenSSL checks certificates by the machine's time.
 */
import { runInNewContext } from 'node:vm';
import { NodeClock } from './clock.js';
import { uptimeMs } from './event-loop.js';

let machineDate: DateConstructor | null = null;

export class TestClock extends NodeClock {
  /** The `Date` of a new context is real, even if the global one was replaced before this module was loaded. */
  private readonly machineDate = (machineDate ??= runInNewContext('Date') as DateConstructor);

  /** @param testNowMs reads the test's `Date` */
  constructor(private readonly testNowMs: () => number | undefined = () => Date.now()) {
    super();
  }

  override nowMs(): number {
    return this.machineDate.now();
  }

  override monotonicMs(): number {
    return uptimeMs();
  }

  datasetMs(): number {
    const nowMs = this.testNowMs() ?? NaN;
    // A mock of `Date.now` may return anything, for example undefined after it was reset.
    return Number.isFinite(nowMs) ? Math.max(0, Math.floor(nowMs)) : this.nowMs();
  }
}
