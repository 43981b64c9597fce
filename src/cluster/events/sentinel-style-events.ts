/**
 * The steps of a failover under the names and in the form of Redis Sentinel, so that a client can follow a cluster and a
 * Sentinel group in the same way. Each node publishes what it sees to its own subscribers.
 *
 * The name of a group is the shard's id, because it stays the same when the master changes.
 */
import { describeChain } from '../../failover/detection/early-failure-detection.js';
import type { FailoverOccurrence } from '../../failover/events.js';
import type { PeerReference } from '../../failover/node-ids.js';

export interface SentinelMessage {
  readonly channel: string;
  readonly payload: string;
}

/** @param shard the id of the shard whose master the event is about */
export function sentinelMessages(event: FailoverOccurrence, shard: string): readonly SentinelMessage[] {
  const { host, port } = 'master' in event ? event.master : { host: '', port: 0 };
  const master = `master ${shard} ${host} ${port}`;
  const nameOf = (peer: PeerReference): string => {
    const address = `${peer.host}:${peer.port} ${peer.host} ${peer.port}`;
    return peer.role === 'master' ? master : `slave ${address} @ ${shard} ${host} ${port}`;
  };
  switch (event.kind) {
    case 'suspected':
      return [{ channel: '+sdown', payload: nameOf(event.peer) }];
    case 'cleared':
      return [{ channel: '-sdown', payload: nameOf(event.peer) }];
    case 'confirmed':
      if (event.master.role !== 'master') return [];
      return [{ channel: '+odown', payload: `${master} #quorum ${event.agreeing}/${event.quorum}` }];
    case 'found-dead':
      return [{ channel: '+down-when-refused', payload: master }];
    case 'chain-stopped':
      return [{ channel: '-down-when-refused', payload: `${master} #${describeChain(event.failovers)}` }];
    case 'master-refused':
      return [{ channel: '+empty-master', payload: nameOf(event.peer) }];
    case 'node-forgotten':
      return [{ channel: event.peer.role === 'master' ? '-master' : '-slave', payload: nameOf(event.peer) }];
    case 'attempt-started':
      return [{ channel: '+try-failover', payload: master }];
    case 'vote-cast':
      return [{ channel: '+vote-for-leader', payload: `${event.candidate} ${event.votedEpoch}` }];
    case 'elected':
      return [{ channel: '+elected-leader', payload: master }];
    case 'promoted':
      return [
        { channel: '+promoted-slave', payload: nameOf(event.peer) },
        { channel: '+failover-end', payload: master },
      ];
    case 'switched':
      return [
        { channel: '+switch-master', payload: `${shard} ${host} ${port} ${event.to.host} ${event.to.port}` },
      ];
    default:
      return [];
  }
}
