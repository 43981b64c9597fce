/** The copy with which a group or a shard can go on after `accept-loss`, and the reasons against that order. Pure. */
import { compareHistories } from '../../failover/durable/history.js';
import type { Report } from '../model/report.js';
import { shardOf } from './layout.js';
import { masterReachedBy } from './group-view.js';
import { historyOf } from './leadership.js';

/** The copy to go on with. A replica can seem to be ahead of its master, because their reports are from different moments. */
export function bestCopy(holders: readonly Report[]): Report | null {
  const longest = longestHistory(holders);
  const itsMaster = holders.find(({ name, server }) => name === longest?.server?.master && server?.isLeading);
  return itsMaster?.server?.term === longest?.server?.term ? (itsMaster ?? longest) : longest;
}

/**
 * Why accept-loss at a member would give up more than is lost; null if nothing shows that.
 * @param others also those that take no part yet, because a member that has just started answers before that
 */
export function objectionToLoss(own: Report, others: readonly Report[]): string | null {
  const shard = shardOf(own.group?.layout ?? null, own.name)?.members;
  const isCopy = ({ name, group, server }: Report): boolean =>
    group?.id === own.group?.id &&
    (shard?.includes(name) ?? (own.list.names.includes(name) || server !== null));
  const copies = [own, ...others.filter(isCopy)];
  const master = copies.find(({ server }) => server?.isLeading === true && server.counts);
  if (master !== undefined)
    return `the ${own.list.isCluster ? 'shard' : 'group'} is available, and ${master.name} is its master`;
  for (const report of copies) {
    const reached = masterReachedBy(report);
    if (reached !== undefined && !copies.some(({ name }) => name === reached))
      return `${report.name} still reaches the master ${reached}`;
  }
  const holders = copies.filter(({ hasData }) => hasData);
  const starting = holders.find((each) => each !== own && each.server === null && each.trouble === undefined);
  if (starting !== undefined)
    return `${starting.name} is starting, and may have more of the data; wait for it, or stop it`;
  const best = bestCopy(holders) ?? own;
  return best === own ? null : `${best.name} has more of the data; name that member`;
}

/** Null if none of these members has a running server. */
function longestHistory(reports: readonly Report[]): Report | null {
  const servers = reports.flatMap((report) =>
    report.server === null ? [] : [{ report, history: historyOf(report.server) }],
  );
  servers.sort((a, b) => compareHistories(b.history, a.history) || (a.report.name < b.report.name ? -1 : 1));
  return servers.at(0)?.report ?? null;
}
