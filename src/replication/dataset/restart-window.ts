/**
 * When older data may replace those of a restarted master. Masters, replicas and sentinels share this rule. Pure.
 *
 * Once a master that has lost writes acknowledges new ones, both sides have something to lose. Within the window the older data win, and
 * afterwards the new writes do, as in Redis.
 */
import { isWithinWindow, WINDOW_MS } from '../../failover/restart-window.js';
import { compareServers } from './dataset-comparison.js';
import type { DatasetFacts } from './identity.js';
import type { ServerFacts } from './server-facts.js';

/**
 * Whether a failover to older data would discard no write of this master from after the window.
 * @param elapsedMs the time since its report
 */
export function isReplaceable(master: ServerFacts, elapsedMs = 0): boolean {
  return isWithinWindow(master.ageMs + elapsedMs, master.hasWritten);
}

/**
 * Presumes that a copy of unknown source is from another process than the master, for a master that is too young to have forgotten a
 * history, or that lists all of them. A stock AOF has no history, and may be from any process.
 */
export function ofEarlierProcess(copy: DatasetFacts): DatasetFacts {
  const hasHistory = copy.histories.some(({ end }) => end > 1);
  return copy.runId === undefined && hasHistory ? { ...copy, runId: '' } : copy;
}

/** What a master has lost by its restart, if `copy` has that and also all that the master has loaded. Otherwise null. */
export function lossByRestart(master: ServerFacts, copy: DatasetFacts): string | null {
  const [current, ...loaded] = master.histories;
  const isYoung = isReplaceable(master);
  if (!master.isMaster || master.isLoading || (master.isPromoted ?? (loaded.length > 0 && !isYoung)))
    return null;
  // A server that has followed this process has gone on from it, and not from its predecessor.
  if (copy.keyCount === 0 || copy.histories.some(({ replid }) => replid === current?.replid)) return null;
  const { relation, reason } = compareServers(master, isYoung ? ofEarlierProcess(copy) : copy);
  if (relation !== 'lacks-writes') return null;
  if (loaded.length === 0 || master.keyCount === 0) return reason;
  const atStart = { histories: loaded, writesEnd: loaded[0], slots: null };
  return compareServers(copy, atStart).relation === 'contains' ? reason : null;
}

/**
 * Adds what an earlier report from the same address has shown, and a stock server's INFO no longer does.
 * @param elapsedMs the time between the two reports
 */
export function withEarlierReport(
  facts: ServerFacts,
  earlier: ServerFacts | null,
  elapsedMs: number,
): ServerFacts {
  if (earlier === null || facts.isPromoted !== null) return facts;
  // A process that has replaced a master between two reports was started as one.
  if (earlier.runId !== facts.runId)
    return earlier.isMaster && facts.isMaster && facts.ageMs < WINDOW_MS
      ? { ...facts, isPromoted: false }
      : facts;
  return {
    ...facts,
    loaded: earlier.isLoading ? facts.loaded : earlier.loaded,
    // The uptime includes the load.
    ageMs: Math.min(facts.ageMs, elapsedMs + (earlier.isLoading ? 0 : earlier.ageMs)),
    isPromoted: facts.isMaster && !earlier.isMaster ? true : earlier.isPromoted,
  };
}
