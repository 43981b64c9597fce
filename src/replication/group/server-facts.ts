/** Reads from this server the facts that the state machine of its durable group decides by. */
import { replicationPort } from '../../config/client-port.js';
import type { MemberAddress } from '../../failover/durable/group-record.js';
import type { ReplicaLink, ServerFacts } from '../../failover/durable/steps.js';
import type { Server } from '../../server/server.js';
import type { ReplicaSession } from '../master/replica-session.js';

export interface FactSources {
  readonly server: Server;
  readonly sessions: () => readonly ReplicaSession[];
  /** The master that this server follows; null for a master. */
  readonly master: () => MemberAddress | null;
  readonly isLinkUp: () => boolean;
  readonly offset: () => number;
  readonly replicationId: () => string;
  readonly hasDatasetDefect: () => boolean;
  readonly syncedLogPosition: () => number;
  readonly mayAppend: () => boolean;
  /** A restart would load the append-only log that is being written. */
  readonly hasLog: () => boolean;
}

export function readFacts(
  sources: FactSources,
  own: Pick<ServerFacts, 'boundForMs' | 'hasLostMaster' | 'shardAddresses'>,
): ServerFacts {
  const { server } = sources;
  const { values } = server.config;
  const sessions = sources.sessions();
  const nowMs = server.steadyClock.nowMs();
  const localAddress = { host: sessions.at(0)?.connection.localAddress ?? '', port: replicationPort(values) };
  return {
    ...own,
    acknowledgements: values['min-replicas-to-acknowledge'],
    master: sources.master(),
    isLinkUp: sources.isLinkUp(),
    offset: sources.offset(),
    replicationId: sources.replicationId(),
    isEmpty: server.keyspace.size === 0,
    address: {
      host: values['replica-announce-ip'] || localAddress.host,
      port: values['replica-announce-port'] || localAddress.port,
    },
    localAddress,
    replicas: sessions.flatMap((session) => replicaLink(session, nowMs) ?? []),
    isClusterNode: server.mode === 'cluster',
    mayAppend: sources.mayAppend(),
    logPosition: server.logPosition,
    syncedLogPosition: sources.syncedLogPosition(),
    isLogStalled: server.logStall.isStalled,
    isPromotable: values['replica-priority'] !== 0 && !sources.hasDatasetDefect(),
    logsEveryWrite:
      values.appendfsync === 'always' && !values['no-appendfsync-on-rewrite'] && sources.hasLog(),
  };
}

/** Null for a replica that is not in durable mode. */
function replicaLink(session: ReplicaSession, nowMs: number): ReplicaLink | null {
  const { introduction, memberId } = session.options;
  if (introduction === null) return null;
  return {
    link: session.client.id,
    introduction,
    hasCheckedMaster: memberId !== null,
    address: { host: session.address, port: session.port },
    isOnline: session.isOnline,
    ackOffset: session.confirmedOffset(false),
    resumedOffset: session.resumedOffset,
    silentMs: nowMs - session.lastHeardMs,
  };
}
