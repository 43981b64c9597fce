/**
 * Measures how many writes a second the clients get acknowledged at full speed: each client sends the next write as soon as it
 * has a reply. A trial itself sends at a fixed rate, which shows latencies but not this limit.
 */
import type { Platform } from '../../../../base/platform/platform.js';
import type { WorkloadClient } from '../../../topologies/clients/client-connection.js';

/** The number of writes that each client keeps in flight, like a service with many concurrent requests. */
const WRITES_IN_FLIGHT = 10;
const WARM_UP_MS = 500;
const MEASURED_MS = 1000;
const RETRY_DELAY_MS = 10;
/** The writes repeat these keys, so that they need little memory. */
const KEY_COUNT = 1000;

/** Resolves when all writes have their outcome, so that none disturbs what follows. */
export function measurePeakThroughput(
  { clock, timers }: Pick<Platform, 'clock' | 'timers'>,
  clients: readonly WorkloadClient[],
): Promise<number> {
  return new Promise((resolve) => {
    const fromMs = clock.monotonicMs() + WARM_UP_MS;
    const endMs = fromMs + MEASURED_MS;
    let sent = 0;
    let acknowledged = 0;
    let inFlight = clients.length * WRITES_IN_FLIGHT;
    const next = (client: WorkloadClient): void => {
      if (clock.monotonicMs() < endMs) write(client);
      else if (--inFlight === 0) resolve((acknowledged * 1000) / MEASURED_MS);
    };
    const write = (client: WorkloadClient): void => {
      client.command(['SET', `load:${sent++ % KEY_COUNT}`, 'value'], (result) => {
        const nowMs = clock.monotonicMs();
        if (result.kind === 'error') {
          timers.after(RETRY_DELAY_MS, () => next(client));
          return;
        }
        if (nowMs >= fromMs && nowMs < endMs) acknowledged++;
        next(client);
      });
    };
    for (const client of clients) {
      for (let index = 0; index < WRITES_IN_FLIGHT; index++) write(client);
    }
  });
}
