/** The facts for the ranking of replicas, from the INFO of a replica and of its master. Pure. */
import { fieldsOfValue } from '../../client/info.js';
import type { ReplicaFacts } from '../../failover/replica-ranking.js';
import { parseDurableReport } from '../../sentinel/instances/durable-report.js';
import { addressIn, numberIn, type Fields } from '../reading/member-text.js';
import type { Server } from './topology.js';

export interface Preferences {
  readonly priority: number;
  readonly preferredZone: string;
}

export function replicaFacts(replica: Server, master: Server, preferences: Preferences): ReplicaFacts {
  const { info } = replica;
  const isReplica = info.get('role') !== 'master';
  const zone = info.get('availability_zone') ?? '';
  // The servers were not asked at the same moment. A replica that is ahead of its master's answer has everything.
  const masterOffset = master.answer === null ? null : numberIn(master.info, 'master_repl_offset');
  const offset = Math.min(numberIn(info, 'slave_repl_offset') ?? 0, masterOffset ?? Infinity);
  return {
    name: replica.address,
    runId: (info.get('run_id') ?? '').toLowerCase(),
    priority: preferences.priority,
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

/** Whether a replica has the master's dataset. That is assumed if one of them does not tell. */
function hasDataOf(info: Fields, master: Server): boolean {
  if (info.get('empty_master') === 'refused') return true;
  const id = info.get('master_replid');
  if (master.answer === null || id === undefined) return info.get('master_link_down_since_seconds') !== '-1';
  return id === master.info.get('master_replid') || id === master.info.get('master_replid2');
}

/** The lines that a master's INFO has for its replicas, by their addresses. */
export function listedReplicas(info: Fields): Map<string, Fields> {
  const listed = new Map<string, Fields>();
  for (let index = 0; info.has(`slave${index}`); index++) {
    const fields = fieldsOfValue(info.get(`slave${index}`)!);
    listed.set(addressIn(fields), fields);
  }
  return listed;
}

export interface Lag {
  readonly lagBytes: number | null;
  readonly lagSeconds: number | null;
}

/** Unknown unless the master answers and the replica is linked to it. */
export function lagOf(replica: Server, master: Server): Lag {
  const produced = master.answer === null ? null : numberIn(master.info, 'master_repl_offset');
  const isLinked = replica.info.get('master_link_status') === 'up' && hasDataOf(replica.info, master);
  if (produced === null || !isLinked || !replica.isAlive) return { lagBytes: null, lagSeconds: null };
  const line = listedReplicas(master.info).get(replica.address);
  // Both offsets are from the past, so the greater one is nearer to the truth.
  const received = Math.max(numberIn(line, 'offset') ?? 0, numberIn(replica.info, 'slave_repl_offset') ?? 0);
  return {
    lagBytes: Math.max(0, produced - received),
    lagSeconds: numberIn(line, 'lag') ?? numberIn(replica.info, 'master_last_io_seconds_ago'),
  };
}
