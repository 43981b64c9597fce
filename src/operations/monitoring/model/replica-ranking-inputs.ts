/** The facts for the ranking of replicas, from the INFO of a replica and of its master. Pure. */
import { addressIn, listedReplicas, numberIn, type Fields } from '../../../client/printable-text.js';
import type { ReplicaFacts } from '../../../failover/replica-ranking.js';
import { parseDurableReport } from '../../../sentinel/instances/durable-mode-info.js';
import { numberSetting, type Candidate, type Server } from './topology.js';

export interface Preferences {
  readonly priority: number;
  readonly preferredZone: string;
}

/** A replica acknowledges its position each second, and the master sends PING every ten seconds by default. */
const SILENT_SECONDS = 4;

export function candidateOf(replica: Server, group: readonly Server[], preferences: Preferences): Candidate {
  const isLinked = linkOf(replica, group);
  const isHolder = replica.info.get('empty_master') === 'refused';
  return { ...replica, isLinked, isHolder, facts: replicaFacts(replica, group[0], isLinked, preferences) };
}

/**
 * A link that has been cut stays `up` until `repl-timeout`, so the times of the last messages count too.
 * @param group the master, then its replicas
 */
function linkOf(replica: Server, group: readonly Server[]): boolean | null {
  const { info, address } = replica;
  const [master] = group;
  if (info.get('role') === 'master') return false;
  if (!info.has('master_link_status')) return null;
  if (info.get('master_link_status') !== 'up' || !hasDataOf(info, master)) return false;
  const followed = addressIn(info, 'master_host', 'master_port');
  const others = group.filter((server) => server !== replica);
  const source = others.find((server) => server.address === followed) ?? master;
  if (source !== master && linkOf(source, others) === false) return false;
  const lagSeconds = numberIn(listedReplicas(source.info).get(address), 'lag');
  if (lagSeconds !== null) return lagSeconds < SILENT_SECONDS;
  if (source.info.get('connected_slaves') === '0') return false;
  const pingSeconds = numberSetting(master, 'repl-ping-replica-period') ?? Infinity;
  return (numberIn(info, 'master_last_io_seconds_ago') ?? 0) < pingSeconds + SILENT_SECONDS;
}

function replicaFacts(
  replica: Server,
  master: Server,
  isLinked: boolean | null,
  preferences: Preferences,
): ReplicaFacts {
  const { info } = replica;
  const isReplica = info.get('role') !== 'master';
  const zone = info.get('availability_zone') ?? '';
  // The offset that a sentinel knows of a linked replica is up to ten seconds old.
  const isOutdated = replica.response === null && master.response !== null && isLinked === true;
  const replicaOffset =
    numberIn(isOutdated ? master.info : info, isOutdated ? 'master_repl_offset' : 'slave_repl_offset') ?? 0;
  const produced = master.response === null ? null : numberIn(master.info, 'master_repl_offset');
  // The servers were not queried at the same time, so a replica may be ahead of its master's response. The next write leaves a replica
  // without a link behind.
  const offset =
    produced === null ? replicaOffset : Math.min(replicaOffset, isLinked === true ? produced : produced - 1);
  return {
    name: replica.address,
    runId: (info.get('run_id') ?? '').toLowerCase(),
    priority: preferences.priority,
    isUnsynchronized: info.get('replica_dataset') === 'unsynchronised',
    isInPreferredZone: zone !== '' && zone === preferences.preferredZone,
    offset: BigInt(Math.trunc(offset)),
    suspected: !replica.isAlive || replica.isSuspected,
    connected: true,
    silentMs: 0,
    infoAgeMs: 0,
    masterLinkDownMs: (numberIn(info, 'master_link_down_since_seconds') ?? 0) * 1000,
    dataGeneration: hasDataOf(info, master) ? 1 : 0,
    promotionRefused: isReplica ? null : 'it acts as a master',
    durable: parseDurableReport(info),
  };
}

/** Whether a replica has the master's dataset. That is assumed if one of them does not report it. */
function hasDataOf(info: Fields, master: Server): boolean {
  if (info.get('empty_master') === 'refused') return true;
  const id = info.get('master_replid');
  if (master.response === null || id === undefined)
    return info.get('master_link_down_since_seconds') !== '-1';
  return id === master.info.get('master_replid') || id === master.info.get('master_replid2');
}

/** Whether a replica loads its files, or copies the dataset of its master. Meanwhile it may report the priority 0. */
export function isGettingData({ response }: Server): boolean {
  return ['loading', 'master_sync_in_progress'].some((field) => response?.info.get(field) === '1');
}

export interface Lag {
  readonly lagBytes: number | null;
  readonly lagSeconds: number | null;
}

/** Unknown unless the master responds and the replica is linked to it. */
export function lagOf(replica: Server, master: Server): Lag {
  const produced = master.response === null ? null : numberIn(master.info, 'master_repl_offset');
  const isLinked = replica.info.get('master_link_status') === 'up' && hasDataOf(replica.info, master);
  if (produced === null || !isLinked || !replica.isAlive) return { lagBytes: null, lagSeconds: null };
  const line = listedReplicas(master.info).get(replica.address);
  // Both offsets are from the past, so the higher one is closer to the truth.
  const received = Math.max(numberIn(line, 'offset') ?? 0, numberIn(replica.info, 'slave_repl_offset') ?? 0);
  return {
    lagBytes: Math.max(0, produced - received),
    lagSeconds: numberIn(line, 'lag') ?? numberIn(replica.info, 'master_last_io_seconds_ago'),
  };
}
