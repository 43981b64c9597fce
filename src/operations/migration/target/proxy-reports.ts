/** Waits for the proxies of the target, which report to its master. */
import { delay } from '../../../base/platform/delay.js';
import { parseProxyList, type ProxyReport } from '../../../base/resp/migration-route.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { printable } from '../../../client/printable-text.js';
import { MIGRATION_COMMAND } from '../../../instance/migration/migration-record.js';
import type { TargetContext } from '../context.js';
import { refuse } from '../errors.js';
import type { TargetMigrationState } from './target-migration-state.js';

const POLL_MS = 2;
const MAX_POLL_MS = 100;

export interface ProxyCensus {
  readonly count: number;
  /** Each proxy that is not done, with the reason. */
  readonly pending: readonly string[];
}

/** @param problemIn why a proxy that has the current route is not done; null if it is */
export async function awaitProxies(
  { platform: { clock, timers } }: TargetContext,
  state: TargetMigrationState,
  limitMs: number,
  problemIn: (report: ProxyReport) => string | null,
): Promise<ProxyCensus> {
  const startMs = clock.monotonicMs();
  for (;;) {
    const { route, proxies } =
      parseProxyList(await state.call(0, [MIGRATION_COMMAND, 'PROXIES'])) ??
      refuse('The target has an unreadable list of proxies.');
    const pending = proxies.flatMap(({ address, report }) => {
      const problem = report?.route === route ? problemIn(report) : 'it does not answer';
      return problem === null ? [] : `${address} (${printable(textFromBytes(problem)).replace(/\.$/, '')})`;
    });
    const waitedMs = clock.monotonicMs() - startMs;
    if (pending.length === 0 || waitedMs >= limitMs) return { count: proxies.length, pending };
    await delay(timers, Math.min(POLL_MS + waitedMs / 10, MAX_POLL_MS));
  }
}
