/** The master's side of a rewind: its reply to REPLCONF HISTORY (failover/durable/rewind-points.ts). */
import { RewindPoints, NOT_LEADING } from '../../failover/durable/rewind-points.js';
import { RESPONSE_TIMEOUT_MS, STALL_MS } from '../../failover/durable/timeouts.js';
import { LOADING } from '../../engine/persistence/loading.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Replication } from '../replication.js';

export function offerHistory(
  { group, history, quorumWait, aof }: Replication,
  { reply, server }: Client,
  memberId: string,
): void {
  const { hasStarted, leadership: leader, connectedMembers } = group.status();
  if (!hasStarted) return reply.error(LOADING);
  if (leader === null) return reply.simple(NOT_LEADING);
  const { record, committed, start } = leader;
  const ageMs = server.platform.clock.monotonicMs() - start.atMs;
  const isConfirmed = quorumWait.hasReached(start.offset + 1);
  // The rewinding server may have synced the writes that it drops, so this master's AOF gets the time for its next fsync first.
  const mayDropAll = isConfirmed && ((aof.syncedOffset ?? Infinity) >= start.offset || ageMs >= STALL_MS);
  const expectsOthers = isConfirmed || group.awaitsWitness || connectedMembers >= record.acknowledgements;
  const offer = new RewindPoints({
    group: record.group,
    term: record.term,
    keptOffset: mayDropAll ? 0 : history.stream.beforeHeartbeats(start.offset),
    isSettling: !mayDropAll && ageMs < (expectsOthers ? STALL_MS : RESPONSE_TIMEOUT_MS),
    isAway: isConfirmed && [record, committed].every((each) => each?.away.some((id) => id === memberId)),
    ranges: history.resumableRanges(),
  });
  reply.simple(offer.text);
}
