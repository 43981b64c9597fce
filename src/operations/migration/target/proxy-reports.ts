/** Waits for the proxies of the target, which report to its master. */
import { delay } from '../../../base/platform/delay.js';
import { parseProxyList, type ProxyReport } from '../../../base/resp/migration-route.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { printable } from '../../../client/printable-text.js';
import { MIGRATION_COMMAND } from '../../../instance/migration/migration-record.js';
import { retrying, type TargetContext } from '../context.js';
import { asMigrationError, refuse } from '../errors.js';
import { TargetMigrationState } from './target-migration-state.js';

const POLL_MS = 2;
const MAX_POLL_MS = 100;
/** A proxy that has not confirmed a route by then is frozen or cut off. It meets the fence or the gate instead. */
export const ANSWER_LIMIT_MS = 500;

export interface ProxyCensus {
  /** The number of proxies that are connected to the target's master. */
  readonly count: number;
  /** Each proxy that is not done, with the reason. */
  readonly pending: readonly string[];
  /** Those of them that have the route, and report a problem. */
  readonly failed: readonly string[];
}

/**
 * @param limitMs the wait for proxies that report a problem
 * @param problemIn why a proxy that has the current route is not done; null if it is
 */
export async function awaitProxies(
  { platform: { clock, timers } }: TargetContext,
  state: TargetMigrationState,
  limitMs: number,
  problemIn: (report: ProxyReport) => string | null,
  answerLimitMs = limitMs,
): Promise<ProxyCensus> {
  const startMs = clock.monotonicMs();
  for (;;) {
    const { route, proxies } =
      parseProxyList(await state.call(0, [MIGRATION_COMMAND, 'PROXIES'])) ??
      refuse('The target has an unreadable list of proxies.');
    const pending: string[] = [];
    const failed: string[] = [];
    for (const { address, report } of proxies) {
      const hasRoute = report?.route === route;
      const problem = hasRoute ? problemIn(report) : 'it does not answer';
      if (problem === null) continue;
      const text = `${address} (${printable(textFromBytes(problem)).replace(/\.$/, '')})`;
      pending.push(text);
      if (hasRoute) failed.push(text);
    }
    const waitedMs = clock.monotonicMs() - startMs;
    if (pending.length === 0 || waitedMs >= (failed.length > 0 ? limitMs : answerLimitMs))
      return { count: proxies.length, pending, failed };
    await delay(timers, Math.min(POLL_MS + waitedMs / 10, MAX_POLL_MS));
  }
}

/** Waits briefly until the proxies have moved their clients to a side. */
export function awaitClientsAt(
  context: TargetContext,
  state: TargetMigrationState,
  side: 'source' | 'target',
): Promise<ProxyCensus> {
  return awaitProxies(context, state, ANSWER_LIMIT_MS, ({ usesSource, sourceRunId, problem }) => {
    if (side === 'source') return sourceRunId === null ? problem : null;
    return usesSource ? 'it waits for replies of the source' : null;
  });
}

/** Where the proxies are after a committed step. Null, with a warning, if the target does not tell. */
export async function censusAfterSwitch(
  context: TargetContext,
  side: 'source' | 'target',
): Promise<ProxyCensus | null> {
  try {
    return await retrying(context, async () =>
      awaitClientsAt(context, await TargetMigrationState.read(context.target), side),
    );
  } catch (error) {
    const text = `It is unknown whether the proxies have moved their clients: ${asMigrationError(error).message}`;
    context.onEvent({ event: 'warning', text });
    return null;
  }
}
