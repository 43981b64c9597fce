/** Reads from this server the facts that the state machine of its durable group decides by. */
import { replicationPort } from '../../base/config/client-port.js';
import { announcedReplicationPort } from '../announced-port.js';
import type { ReplicaLink, ServerFacts } from '../../failover/durable/server-facts.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../stream/history.js';
import type { ReplicaSession } from '../master/replica-session.js';
import type { MasterLink } from '../replica/master-link.js';
import { RESPONSE_TIMEOUT_MS } from '../../failover/durable/timeouts.js';

export interface FactSources {
  readonly server: Server;
  readonly history: History;
  readonly sessions: () => readonly ReplicaSession[];
  readonly link: () => MasterLink | null;
  readonly offset: () => number;
  readonly acknowledgedOffset: () => number;
  readonly priority: () => number;
  readonly isOutvoted: () => boolean;
  readonly mayAppend: () => boolean;
}

interface Silence {
  readonly masterSilentMs: number;
  /** Whether the replica's machine is silent. */
  includes(replica: ReplicaSession): boolean;
  excusedUntilMs(replica: ReplicaSession): number;
}

export function readFacts(
  sources: FactSources,
  silence: Silence,
  groupFacts: Pick<
    ServerFacts,
    | 'boundForMs'
    | 'machineSilentInMs'
    | 'hasLostMaster'
    | 'shardAddresses'
    | 'isOnlyClusterNode'
    | 'electsInShard'
    | 'log'
    | 'stop'
  >,
): ServerFacts {
  const { server } = sources;
  const { values } = server.config;
  const sessions = sources.sessions();
  const link = sources.link();
  const nowMs = server.steadyClock.nowMs();
  const zone = values['availability-zone'];
  const localAddress = { host: sessions.at(0)?.connection.localAddress ?? '', port: replicationPort(values) };
  return {
    acknowledgements: values['min-replicas-to-acknowledge'],
    master: link,
    isLinkUp: link?.isUp === true,
    isMasterRefusing: link?.isRefused === true && values['durable-down-when-refused'],
    isSynchronizing: link?.stateName === 'sync',
    masterSilentMs: silence.masterSilentMs,
    offset: sources.offset(),
    term: sources.history.term,
    acknowledgedOffset: sources.acknowledgedOffset(),
    isEmpty: server.keyspace.size === 0,
    changeCount: server.ports.administration.policy.isSupervised ? undefined : server.keyspace.dirty,
    address: {
      host: values['replica-announce-ip'] || localAddress.host,
      port: announcedReplicationPort(values),
    },
    localAddress,
    replicas: sessions.flatMap((session) => replicaLink(session, nowMs, silence) ?? []),
    isClusterNode: server.mode === 'cluster',
    mayAppend: sources.mayAppend(),
    isLogStalled: server.fsyncStall.isStalled,
    isFsyncOverdue: server.fsyncStall.isOverdue,
    usualFsyncMs: server.fsyncStall.usualFsyncMs(nowMs),
    // A server that is stopping or switching over, or whose AOF fails, does not campaign. Priority 0 tells the other candidates not to wait
    // for it.
    priority:
      server.shutdown.isInProgress || groupFacts.log.isFailing || !sources.mayAppend()
        ? 0
        : priorityOf(sources),
    isInPreferredZone:
      zone !== '' &&
      zone === values[groupFacts.electsInShard ? 'cluster-preferred-zone' : 'durable-preferred-zone'],
    electionPenalty: values['durable-handicap'],
    isOutvoted: sources.isOutvoted(),
    electionTimeoutMs: groupFacts.electsInShard
      ? Math.max(values['cluster-node-timeout'], RESPONSE_TIMEOUT_MS)
      : values['durable-election-timeout'],
    leaseMs: values['durable-lease'],
    peers: values['durable-peers'],
    witness: values['durable-witness'],
    declaration: declarationOf(server),
    ...groupFacts,
  };
}

function declarationOf({ config }: Server): ServerFacts['declaration'] {
  const { 'durable-name': name, 'durable-wish': names, 'durable-wish-version': version } = config.values;
  return name === '' ? undefined : { name, wish: { names: names.split(',').sort(), version } };
}

/** Null for a replica that is not in durable mode. */
function replicaLink(session: ReplicaSession, nowMs: number, silence: Silence): ReplicaLink | null {
  const { introduction, memberId } = session.options;
  if (introduction === null) return null;
  const countedOffset = session.confirmedOffset(false);
  return {
    link: session.client.id,
    introduction,
    hasCheckedMaster: memberId !== null,
    address: { host: session.address, port: session.port },
    isOnline: session.isOnline,
    ackOffset: countedOffset < 0 ? -1 : session.ackOffset,
    receivedOffset: countedOffset < 0 ? -1 : Math.max(session.ackOffset, session.receivedOffset),
    countedOffset,
    hasSavedRecords: session.hasSavedRecords,
    resumedOffset: session.resumedOffset,
    silentMs: silence.includes(session) ? Infinity : nowMs - session.lastHeardMs,
    sinceSlowCommandMs: nowMs - silence.excusedUntilMs(session),
  };
}

/** `replica-priority 0` does not keep a master from leading again, because no other server could fetch its last writes. */
function priorityOf({ link, priority }: FactSources): number {
  return link() === null && priority() === 0 ? Number.MAX_SAFE_INTEGER : priority();
}
