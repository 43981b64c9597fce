/** A sentinel's knowledge of a server, as facts for dataset-history-verdict.ts. */
import { isFormed } from '../instances/durable-mode-info.js';
import { addressOf, isAddress, sameAddress } from '../instances/address.js';
import { groupOf } from '../instances/instance.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';
import type { DatasetReport } from './dataset-report.js';
import type { GroupRecord, ServerFacts } from './dataset-history-verdict.js';

/** How long a hello from outside the group claims a server. Sentinels publish a hello at least every six seconds. */
const CLAIM_MS = 15_000;

type Server = MonitoredMaster | Replica;

export function groupRecordOf({ history, downAfterMs, isDurable, record }: MonitoredMaster): GroupRecord {
  return {
    lineage: history.lineage,
    progress: history.progress,
    downAfterMs,
    isDurable,
    masterConfigFile: record?.configFile ?? null,
  };
}

/** @param masters all masters of the sentinel */
export function serverFactsOf(
  server: Server,
  dataset: DatasetReport,
  masters: Iterable<MonitoredMaster>,
  nowMs: number,
): ServerFacts {
  const master = groupOf(server);
  const claim = server.claim !== null && nowMs < server.claim.atMs + CLAIM_MS ? server.claim : null;
  const isClaimedByName = claim !== null && claim.name !== master.name;
  const { durable } = server;
  return {
    dataset,
    record: server.record,
    follows: followedBy(server),
    link: server.role === 'master' ? 'none' : linkOf(server),
    isOutdated: (server.infoAsOfMs ?? 0) < (master.history.progress.latest?.atMs ?? 0),
    isMasterItself: isSameProcess(server, master.promotedReplica ?? master),
    otherName: isClaimedByName ? claim.name : otherNameOf(server, masters),
    hasOutsiders:
      claim !== null ||
      server.listedReplicas.some(({ host, port }) => master.findServer(addressOf(host, port)) === null),
    isInDurableGroup: isFormed(durable) && durable?.group === master.durable?.group,
    watchedMs: nowMs - (server.identifiedSinceMs ?? nowMs),
  };
}

/** Only a current report counts, because a process can have moved from one address to the other. */
function isSameProcess(server: Server, target: Server): boolean {
  const isCurrent =
    target.identifiedSinceMs !== null &&
    !target.link.suspicion.isOverdue(server.infoAtMs ?? 0, target.downAfterMs);
  return server !== target && isCurrent && server.runId !== '' && server.runId === target.runId;
}

function linkOf({ reportedRole, masterLinkUp, masterLinkDownMs }: Replica): ServerFacts['link'] {
  if (reportedRole === 'master' || masterLinkDownMs < 0) return 'none';
  return masterLinkUp ? 'up' : 'lost';
}

function followedBy(server: Server): ServerFacts['follows'] {
  if (server.reportedRole === 'master') return 'nobody';
  const followed = groupOf(server).servers.find(({ address }) => server.follows(address));
  if (followed === undefined)
    return server.role === 'replica' && server.followsMasterUnderAlias ? 'group' : 'outsider';
  return followed.role === 'replica' && followed.isOutsider ? 'foreign' : 'group';
}

/**
 * The name of another monitored master whose group the server belongs to; null without one. Two names can also stand for one group, and
 * then neither excludes the other.
 */
function otherNameOf(server: Server, masters: Iterable<MonitoredMaster>): string | null {
  if (server.role === 'master' || server.follows(server.master.address)) return null;
  const { master, masterHost, masterPort, reportedRole } = server;
  for (const other of masters) {
    if (sameAddress(other.address, master.address)) continue;
    const isOthers =
      reportedRole === 'master'
        ? sameAddress(other.address, server.address)
        : isAddress(other.address, masterHost, masterPort);
    if (isOthers && server !== master.promotedReplica && !server.follows(master.currentAddress))
      return other.name;
  }
  return null;
}
