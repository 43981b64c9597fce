/**
 * The REPLCONF messages of durable groups: introductions (the statuses exchanged in the handshake), membership records, and vote requests.
 */
import { replicationPort } from '../../base/config/client-port.js';
import { listedAddresses } from '../../failover/durable/addresses.js';
import { formatVoterStatus, parseVoterStatus } from '../../failover/durable/voter-status.js';
import { describeFollowingRefusal, hasDissolved } from '../../failover/durable/master-acceptance-rules.js';
import { parseRecord } from '../../failover/durable/membership-record.js';
import { parseVoteRequest } from '../../failover/durable/voter.js';
import { versionRefusal } from '../../failover/protocol-version.js';
import { LOADING } from '../../engine/persistence/loading.js';
import type { Client } from '../../engine/server/clients/client.js';
import { DeferredReply } from '../../engine/server/clients/deferred-reply.js';
import type { Server } from '../../engine/server/server.js';
import type { ReplconfOptions } from '../master/replica-session.js';
import type { GroupIntroduction } from '../replica/handshake.js';
import type { DurableGroup } from './durable-group.js';

/**
 * This replica's introduction for a handshake that begins; null without durable mode.
 * @param localHost this server's address in the connection to the master
 * @param isSwitchingOver the other server leads only after this one has told it to, so its status before that is no reason to refuse it
 */
export function groupIntroduction(
  group: DurableGroup,
  server: Pick<Server, 'config'>,
  localHost: string,
  isSwitchingOver: boolean,
): GroupIntroduction | null {
  // Read first, because the step may change the status after it has recorded what the master is told.
  const status = group.introduction;
  group.onHandshake();
  if (!group.isEnabled) return null;
  const local = { host: localHost, port: replicationPort(server.config.values) };
  const { replicaof, 'durable-peers': peers, 'durable-witness': witness } = server.config.values;
  const listed = peers.length === 0 ? undefined : listedAddresses({ peers, witness });
  return {
    text: formatVoterStatus({ ...status, local, masterAddress: replicaof ?? undefined, listed }),
    refusal: (reply) => {
      const master = reply === null ? null : parseVoterStatus(reply);
      const unsupported = master && group.incompatiblePeers.check(replicaof, master);
      if (unsupported !== null) return `it ${unsupported}`;
      if (isSwitchingOver) {
        if (master !== null) group.onSuccessorIntroduced(master);
        return null;
      }
      const refusal = group.onMasterIntroduced(master);
      return refusal === null ? null : describeFollowingRefusal(refusal);
    },
  };
}

/** REPLCONF GROUP-MEMBER: a replica in durable mode introduces itself. */
export function introduceMember(
  group: DurableGroup,
  { connection, reply, server }: Client,
  options: ReplconfOptions,
  text: string,
): void {
  const replica = parseVoterStatus(text);
  if (replica === null) return reply.error('ERR Invalid description of a group member');
  if (group.isEnabled && (!group.hasStarted || server.persistenceStatus.loading !== null))
    return reply.error(LOADING);
  const address = { host: options.addressOn(connection), port: options.listeningPort };
  const unsupported = group.isEnabled ? group.incompatiblePeers.check(address, replica) : null;
  if (unsupported !== null) {
    // The earliest releases log the text of a LOADING error only. After any other error they mistake this server for a non-durable master.
    return reply.error(`LOADING Refused: the replica ${unsupported}.`);
  }
  options.introduction = replica;
  if (group.isEnabled) {
    options.memberId = replica.id;
    group.onReplicaIntroduced(replica, address);
  }
  const status = group.introduction;
  if (group.isEnabled || hasDissolved(status, replica)) reply.simple(`GROUP ${formatVoterStatus(status)}`);
  else reply.ok();
}

/** REPLCONF GROUP: a record in the master's stream. */
export function applyRecord(group: DurableGroup, text: string): void {
  const record = parseRecord(text);
  if (record !== null) group.onRecord(record);
}

/** REPLCONF PREPARE: the reply comes when the promise is on disk. */
export function handleVoteRequest(group: DurableGroup, client: Client, args: readonly string[]): void {
  const { reply } = client;
  const request = parseVoteRequest(args);
  if (request === null) return reply.error('ERR Invalid term');
  if (!group.isEnabled) return reply.error('ERR This server is not in durable mode');
  if (!group.hasStarted) return reply.error(LOADING);
  const unsupported = versionRefusal(request.protocol);
  if (unsupported !== null) return reply.error(`OLDRELEASE The candidate ${unsupported}`);
  const late = new DeferredReply(client);
  group.requestVote(request, client.connection?.remoteAddress ?? '', (status) =>
    late.send(() => {
      if (status === null) reply.error('MISCONF This server cannot write its durable-group-file');
      else reply.bulk(formatVoterStatus(status));
    }),
  );
  late.wait();
}
