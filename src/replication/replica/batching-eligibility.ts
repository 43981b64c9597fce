/**
 * Whether receiving the stream in batches (master/replication-batcher.ts) would harm this replica. The longest history wins an election, so a
 * replica may fall behind only while another one is at least as good a successor.
 */
import { MAX_ELECTION_PENALTY } from '../../base/config/directives/replication.js';
import { LONG_ABSENCE_MS } from '../../failover/durable/timeouts.js';
import type { Server } from '../../engine/server/server.js';

/** The rank of a replica that gets each write immediately, and because of which no other one falls behind. */
export const NO_RANK = -1;

/** This replica's rank as a successor. Lower is better, in the order of an election: priority, zone, election penalty. */
export function batchRank(server: Pick<Server, 'config' | 'dispatcher' | 'mode' | 'steadyNowMs'>): number {
  const { values } = server.config;
  const priority = values['replica-priority'];
  const zone = values['availability-zone'];
  const isNode = server.mode === 'cluster';
  const mayLead = isNode ? values['cluster-replica-no-failover'] !== 'yes' : priority > 0;
  // Only sentinels know which zone they prefer.
  const isZoneUnclear = zone !== '' && !isNode && values['durable-election-timeout'] === 0;
  const hasReaders = server.steadyNowMs - server.dispatcher.dataUsedAtMs < LONG_ABSENCE_MS;
  if (hasReaders || !mayLead || isZoneUnclear) return NO_RANK;
  const isPreferred =
    zone !== '' && zone === (isNode ? values['cluster-preferred-zone'] : values['durable-preferred-zone']);
  const position = 2 * (isNode ? 0 : priority) + (isPreferred ? 0 : 1);
  return position * (MAX_ELECTION_PENALTY + 1) + values['durable-handicap'];
}
