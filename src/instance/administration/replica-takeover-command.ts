/**
 * `MEMBER TAKEOVER`: this replica starts an election, because a majority of the members has bad links to its master. The usual election
 * rules apply.
 */
import * as v from 'valibot';
import { count } from '../../base/platform/json-schemas.js';
import type { Cluster } from '../../cluster/cluster.js';
import type { Server } from '../../engine/server/server.js';
import { CANDIDATE_TIMEOUT_MS, REPLICA_SILENCE_MS } from '../../failover/durable/timeouts.js';
import { saveRole } from '../../replication/group/save-role.js';
import type { Replication } from '../../replication/replication.js';

export const takeoverShape = v.object({
  /**
   * The term of the master whose links are bad. The request is ignored in a later term, so that it cannot depose that master's successor.
   */
  term: count,
  /**
   * Whether the master is known to be running. If not, this replica campaigns only while it hears the master, because the usual election
   * replaces a silent one.
   */
  isMasterAlive: v.boolean(),
});

export type Takeover = v.InferOutput<typeof takeoverShape>;

/**
 * Starts the election as soon as this replica's promise to an earlier candidate allows. That candidate loses if it lacks the last writes,
 * but has already stopped the master.
 */
export function takeOver(
  server: Server,
  replication: Replication,
  cluster: Cluster | null,
  takeover: Takeover,
): void {
  const waitMs = CANDIDATE_TIMEOUT_MS - replication.group.status().promisedOtherForMs;
  if (waitMs <= 0) return campaign(server, replication, cluster, takeover);
  // A timer may fire up to a millisecond early.
  server.platform.timers.after(waitMs + 1, () => {
    server.beginTurn();
    campaign(server, replication, cluster, takeover);
  });
}

function campaign(
  server: Server,
  replication: Replication,
  cluster: Cluster | null,
  { term, isMasterAlive }: Takeover,
): void {
  const { group } = replication;
  const { record, isCampaigning, promisedOtherForMs } = group.status();
  const isElecting = isCampaigning || promisedOtherForMs < CANDIDATE_TIMEOUT_MS;
  if (server.role === 'master' || record?.term.number !== term || isElecting) return;
  const pingSentMs = cluster?.view.myself.master?.pingSentMs || server.steadyNowMs;
  const silentMs =
    cluster === null || cluster.view.usesShardElections
      ? group.masterLoss.masterSilentMs
      : server.steadyNowMs - pingSentMs;
  const isOccupied = server.shutdown.isInProgress || server.suspension.isActive;
  if (isOccupied || (!isMasterAlive && silentMs > REPLICA_SILENCE_MS)) return;
  server.log.warning(
    'A majority of the members have unreliable links to the master. This server is starting a failover.',
  );
  if (cluster !== null) return cluster.actions.failOver('force');
  group.campaign('ordered', (refusal) => {
    if (refusal !== null) return server.log.notice(`This server does not take over: ${refusal}.`);
    replication.promote();
    saveRole(server);
  });
}
