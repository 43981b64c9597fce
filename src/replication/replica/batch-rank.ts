/**
 * Whether batches (master/stream-batches.ts) would harm this replica. The longest copy wins an election, so a replica may fall behind
 * only beside one that is at least as good a successor.
 */
import { GREATEST_HANDICAP } from '../../base/config/directives/replication.js';
import { LONG_ABSENCE_MS } from '../../failover/durable/times.js';
import type { Server } from '../../engine/server/server.js';

/** The replica gets each write at once, and no other one falls behind because of it. */
export const NO_RANK = -1;

/** Lower is better, in the order of an election: priority, zone, handicap. */
export function batchRank({ config: { values }, dispatcher, steadyNowMs, mode }: Server): number {
  const priority = values['replica-priority'];
  const zone = values['availability-zone'];
  const isNode = mode === 'cluster';
  const hasReaders = steadyNowMs - dispatcher.dataUsedAtMs < LONG_ABSENCE_MS;
  const mayLead = isNode ? !values['cluster-replica-no-failover'] : priority > 0;
  // Only sentinels know which zone they prefer.
  const isZoneUnclear = zone !== '' && !isNode && values['durable-election-timeout'] === 0;
  if (hasReaders || !mayLead || isZoneUnclear) return NO_RANK;
  const isPreferred =
    zone !== '' && zone === (isNode ? values['cluster-preferred-zone'] : values['durable-preferred-zone']);
  const place = 2 * (isNode ? 0 : priority) + (isPreferred ? 0 : 1);
  return place * (GREATEST_HANDICAP + 1) + values['durable-handicap'];
}
