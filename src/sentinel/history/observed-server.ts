/** A sentinel's knowledge of a server, as facts for dataset-history-verdict.ts. */
import type { ServerFacts } from '../../replication/dataset/server-facts.js';
import { addressOf } from '../instances/address.js';
import { isFormed } from '../instances/durable-mode-info.js';
import { groupOf } from '../instances/instance.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Replica } from '../instances/replica.js';
import type { ObservedServer } from './dataset-history-verdict.js';
import type { KeySampler } from './key-sampler.js';

type Server = MonitoredMaster | Replica;

export function observe(server: Server, dataset: ServerFacts, sampler: KeySampler): ObservedServer {
  const master = groupOf(server);
  const { durable, reportedRole, masterLinkUp } = server;
  // The monitored master has a link as soon as it names a master, because the group's replicas would copy that server's data.
  const hadLink = server.role === 'master' || server.masterLinkDownMs >= 0;
  return {
    dataset,
    record: master.history.records.get(server.recordName),
    follows: followedBy(server),
    link: reportedRole === 'master' ? 'none' : masterLinkUp ? 'up' : hadLink ? 'lost' : 'none',
    isMasterItself: isSameProcess(server, master.promotedReplica ?? master),
    hasOwnReplicas: server.listedReplicas.some(
      ({ host, port }) => master.findServer(addressOf(host, port)) === null,
    ),
    isInDurableGroup: isFormed(durable) && durable?.group === master.durable?.group,
    keySample: () => (server === master ? 'unavailable' : sampler.resultFor(server, referenceIn(master))),
  };
}

/** A running server that has the group's keys. */
function referenceIn(master: MonitoredMaster): Server | null {
  const hasKeys = ({ link, suspected, identifiedSinceMs, dataset }: Server): boolean =>
    link.isUp &&
    !suspected &&
    identifiedSinceMs !== null &&
    master.history.generationOf(dataset?.histories ?? []) > 0;
  return master.servers.find(hasKeys) ?? null;
}

/** Only a current report counts, because a process can have moved from one address to the other. */
function isSameProcess(server: Server, target: Server): boolean {
  const isCurrent =
    target.identifiedSinceMs !== null &&
    !target.link.suspicion.isOverdue(server.infoAtMs ?? 0, target.downAfterMs);
  return server !== target && isCurrent && server.runId !== '' && server.runId === target.runId;
}

function followedBy(server: Server): ObservedServer['follows'] {
  if (server.reportedRole === 'master') return 'nobody';
  const followed = groupOf(server).servers.find(({ address }) => server.follows(address));
  if (followed === undefined)
    return server.role === 'replica' && server.followsMasterUnderAlias ? 'group' : 'outsider';
  return followed.role === 'replica' && followed.isOutsider ? 'foreign' : 'group';
}
