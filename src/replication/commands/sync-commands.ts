/** REPLCONF, PSYNC and SYNC: the commands that a replica sends to its master. */
import { integerArgument, integerInRange } from '../../engine/commands/arguments.js';
import { SYNTAX_ERROR } from '../../engine/commands/error-texts.js';
import { LOADING } from '../../engine/persistence/loading.js';
import type { SnapshotContents } from '../../engine/persistence/replica-snapshots.js';
import { isWord, splitArgs, toLowerAscii } from '../../base/resp/ascii.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandFlag, CommandSpec } from '../../engine/server/dispatch/command.js';
import { handleVoteRequest, applyRecord, introduceMember } from '../group/replconf-handlers.js';
import { saveRole } from '../group/save-role.js';
import { toOffset } from '../ids-and-offsets.js';
import { INTERLEAVING_CAPABILITY } from '../interleaved-full-sync.js';
import {
  ALL_DIALECTS_CAPABILITY,
  REDIS_8_CAPABILITY,
  valkeyVersionOf,
} from '../master/replica-capabilities.js';
import type { ReplconfOptions } from '../master/replica-session.js';
import type { Replication } from '../replication.js';
import { offerHistory } from '../rewind/master-history-reply.js';
import {
  isRecord,
  MESSAGE_RECORD_PREFIX,
  MIGRATION_RECORD_PREFIX,
  SESSION_RECORD_PREFIX,
  SLOT_RECORD_PREFIX,
} from '../replconf-records.js';
import { VERIFY_RECORD_PREFIX } from '../consistency/protocol.js';

/** The longest host name, as in Redis. */
const MAX_HOST_LENGTH = 256;
const NODE_ID = /^[0-9a-f]{40}$/;
const SYNC_COMMAND_FLAGS: readonly CommandFlag[] = ['admin', 'noscript', 'no_async_loading', 'no_multi'];

export function syncCommands(replication: Replication): CommandSpec[] {
  return [
    {
      name: 'replconf',
      summary: 'Tells a master about a replica, and how far it is.',
      since: '3.0.0',
      group: 'server',
      complexity: 'O(1)',
      arity: -1,
      flags: ['admin', 'noscript', 'loading', 'stale', 'allow_busy'],
      handler: (client, request) => doReplconf(replication, client, request),
    },
    {
      name: 'psync',
      syntax: 'replicationid offset:integer',
      summary: 'Begins or resumes the stream to a replica.',
      since: '2.8.0',
      group: 'server',
      arity: -3,
      flags: SYNC_COMMAND_FLAGS,
      handler: (client, request) => doPsync(replication, client, request.texts()),
    },
    {
      name: 'sync',
      summary: 'Begins the stream to a replica of the oldest protocol.',
      since: '1.0.0',
      group: 'server',
      arity: 1,
      flags: SYNC_COMMAND_FLAGS,
      handler: (client) => {
        if (replication.sync.mayServe(client)) replication.sync.beginFullResync(client, true);
      },
    },
  ];
}

function doReplconf(replication: Replication, client: Client, request: Request): void {
  // The first forms arrive with every write, so they are matched without allocating strings.
  if (client.isTrusted && isRecord(request, SESSION_RECORD_PREFIX))
    replication.ports.sessions?.onRecord(request, client.kind === 'master');
  else if (client.kind === 'master' && isRecord(request, MESSAGE_RECORD_PREFIX))
    replication.ports.sessions?.onMessageRecord(request);
  else if (client.kind === 'master' && isRecord(request, VERIFY_RECORD_PREFIX))
    replication.consistency.onRecord(request.text(2).slice(VERIFY_RECORD_PREFIX.length));
  else if (client.isTrusted && isRecord(request, MIGRATION_RECORD_PREFIX))
    replication.ports.migration?.onRecord(request, client.kind === 'master');
  else if (request.count % 2 === 0) client.reply.error(SYNTAX_ERROR);
  else if (request.count > 1 && request.isWord(1, 'ack')) acknowledge(replication, client, request, 1);
  else handleOptions(replication, client, request);
}

function handleOptions(replication: Replication, client: Client, request: Request): void {
  const { reply } = client;
  const args = request.texts();
  const options = replication.sync.replconfOptionsOf(client);
  for (let i = 1; i < args.length; i += 2) {
    const option = toLowerAscii(args[i]);
    if (option === 'ack') {
      acknowledge(replication, client, request, i);
      return;
    }
    if (option === 'getack') {
      // A member of a durable group acknowledges at the end of the turn.
      if (replication.quorumWait.group.isEnabled) replication.turnEnd.onAckRequest();
      else replication.asReplica?.acknowledge();
      return;
    }
    if (option === 'group-member') {
      introduceMember(replication.group, client, options, args[i + 1]);
      return;
    }
    if (option === 'history') {
      offerHistory(replication, client, args[i + 1]);
      return;
    }
    if (option === 'verify') return replication.consistency.handleVerifyCommand(client, args[i + 1]);
    if (option === 'fingerprint')
      return reply.bulk(JSON.stringify(replication.consistency.participation(args[i + 1])));
    if (option === 'dataset') return describeDataset(client, options, args[i + 1]);
    if (option === 'dataset-verdict') return takeVerdict(replication, client, options, args[i + 1]);
    if (option === 'catch-up') {
      options.catchUpPosition = args[i + 1];
      options.isFollower = true;
      replication.adoptGroupPosition();
      const refusal = replication.syncRefusal(options);
      if (refusal === null) reply.ok();
      else reply.error(refusal);
      return;
    }
    if (option === 'node-id') {
      if (NODE_ID.test(args[i + 1])) options.nodeId = args[i + 1];
      reply.simple(`NODE ${replication.ports.cluster?.id() ?? 'none'}`);
      return;
    }
    if (option === 'replica-priority') {
      reply.integer(replication.priority);
      return;
    }
    if (option === 'handicap') {
      reply.integer(replication.group.status().electionPenalty);
      return;
    }
    if (option === 'prepare') {
      handleVoteRequest(replication.group, client, args.slice(i + 1));
      return;
    }
    if (option === 'group' && client.isTrusted) {
      applyRecord(replication.group, args[i + 1]);
      return;
    }
    const record = client.isTrusted ? slotRecordIn(option, args[i + 1]) : null;
    if (record !== null) {
      replication.ports.cluster?.onRecord(record, client.kind === 'master');
      return;
    }
    if (!setOption(options, client, option, args[i], args[i + 1])) return;
  }
  reply.ok();
}

/** REPLCONF DATASET runid: replies as INFO does, because the user of a replica needs no permission for that command. */
function describeDataset({ reply, server }: Client, options: ReplconfOptions, runId: string): void {
  if (!NODE_ID.test(runId)) return reply.error('ERR Invalid run id');
  // Before the end of the load this server does not know what it has.
  if (server.persistenceStatus.loading !== null) return reply.error(LOADING);
  options.runId = runId;
  reply.bulk(server.info.render([]));
}

/** REPLCONF DATASET-VERDICT confirm|refuse: what a replica has concluded from REPLCONF DATASET. */
function takeVerdict(
  { guard }: Replication,
  client: Client,
  options: ReplconfOptions,
  verdict: string,
): void {
  const { runId, listeningPort: port } = options;
  if (runId === null || (verdict !== 'confirm' && verdict !== 'refuse'))
    return client.reply.error(SYNTAX_ERROR);
  guard.master.onVerdict(verdict, { runId, address: options.addressOn(client.connection), port });
  client.reply.ok();
}

/** The two forms of a record about a slot move (cluster/slots/slot-move-records.ts); null for any other option. */
function slotRecordIn(option: string, value: string): string | null {
  if (option === 'slot-import') return value;
  return option === 'capa' && value.startsWith(SLOT_RECORD_PREFIX)
    ? value.slice(SLOT_RECORD_PREFIX.length)
    : null;
}

/**
 * REPLCONF ACK offset [FACK offset] [LIMIT|UNSAVED offset] [RECEIVED offset] [RANK rank] [COUNT MEMORY]: gets no reply, and is ignored if
 * the client is not a replica. A durable group counts the replica's acknowledgement only up to the limit. UNSAVED also says that its last
 * membership record is not on disk yet. RECEIVED shows progress within a command that takes seconds to arrive, so that the replica is not
 * considered lost. RANK (batching-eligibility.ts) holds until it is sent again.
 */
function acknowledge(replication: Replication, client: Client, request: Request, at: number): void {
  const session = replication.replicas.of(client);
  if (session === undefined) return;
  const offset = request.safeInteger(at + 1);
  if (Number.isNaN(offset)) return;
  const hasDiskOffset = request.count > at + 3 && request.isWord(at + 2, 'fack');
  const diskOffset = hasDiskOffset ? request.safeInteger(at + 3) : NaN;
  const limitAt = at + (hasDiskOffset ? 4 : 2);
  session.hasSavedRecords = request.count <= limitAt || !request.isWord(limitAt, 'unsaved');
  const hasLimit = !session.hasSavedRecords || (request.count > limitAt && request.isWord(limitAt, 'limit'));
  session.limitOffset = hasLimit ? Math.max(0, request.safeInteger(limitAt + 1) || 0) : Infinity;
  const receivedAt = limitAt + (hasLimit ? 2 : 0);
  const hasReceived = request.count > receivedAt && request.isWord(receivedAt, 'received');
  session.receivedOffset = hasReceived ? request.safeInteger(receivedAt + 1) || 0 : 0;
  const rankAt = receivedAt + (hasReceived ? 2 : 0);
  if (request.count > rankAt && request.isWord(rankAt, 'rank')) {
    const rank = request.safeInteger(rankAt + 1);
    session.batchRank = rank >= 0 ? rank : null;
  }
  session.countsInMemory = request.isWord(request.count - 1, 'memory');
  replication.replicas.acknowledge(
    session,
    toOffset(offset),
    Number.isNaN(diskOffset) ? null : toOffset(diskOffset),
  );
}

/** Returns false if the option was refused with an error. */
function setOption(
  options: ReplconfOptions,
  client: Client,
  option: string,
  asWritten: string,
  value: string,
): boolean {
  const { reply } = client;
  switch (option) {
    case 'listening-port': {
      const port = integerArgument(client, value);
      if (Number.isNaN(port)) return false;
      options.listeningPort = port;
      return true;
    }
    case 'ip-address':
      if (value.length >= MAX_HOST_LENGTH) {
        reply.error(
          `ERR REPLCONF ip-address provided by replica instance is too long: ${value.length} bytes`,
        );
        return false;
      }
      options.announcedAddress = value;
      return true;
    case 'capa':
      // Unknown capabilities are ignored, as in Redis.
      if (isWord(value, 'eof')) options.supportsEof = true;
      else if (isWord(value, 'psync2')) options.supportsPsync2 = true;
      else if (isWord(value, ALL_DIALECTS_CAPABILITY)) options.readsAllDialects = true;
      else if (isWord(value, INTERLEAVING_CAPABILITY)) options.supportsInterleaving = true;
      else if (isWord(value, REDIS_8_CAPABILITY)) options.isRedis8 = true;
      return true;
    // Redis 8 announces with these options that it would also accept a snapshot without compression or checksum.
    case 'rdb-no-compress':
    case 'rdb-no-checksum':
      options.isRedis8 = true;
      return true;
    case 'version': {
      const numbers = /^([0-9]{1,3})\.([0-9]{1,3})\.[0-9]{1,3}$/.exec(value);
      if (numbers === null) {
        reply.error(`ERR Unrecognized version format: ${value}`);
        return false;
      }
      options.valkeyVersion = valkeyVersionOf(Number(numbers[1]), Number(numbers[2]));
      return true;
    }
    case 'rdb-only': {
      const flag = integerInRange(client, value, 0, 1);
      if (Number.isNaN(flag)) return false;
      options.snapshotOnly = flag === 1;
      return true;
    }
    case 'follower': {
      const flag = integerInRange(client, value, 0, 1);
      if (Number.isNaN(flag)) return false;
      options.isFollower = flag === 1;
      return true;
    }
    case 'rdb-filter-only': {
      const filter = parseFilter(value);
      if (typeof filter === 'string') {
        reply.error(filter);
        return false;
      }
      options.filter = filter;
      return true;
    }
    default:
      reply.error(`ERR Unrecognized REPLCONF option: ${asWritten}`);
      return false;
  }
}

/** Returns an error text for an unknown part of the dataset. */
function parseFilter(text: string): SnapshotContents | string {
  const filters = splitArgs(text);
  if (filters === null) return 'ERR Missing rdb-filter-only values';
  let functions = false;
  for (const filterName of filters) {
    if (!isWord(filterName, 'functions')) return `ERR Unsupported rdb-filter-only option: ${filterName}`;
    functions = true;
  }
  return { data: false, functions };
}

function doPsync(replication: Replication, client: Client, args: string[]): void {
  const { reply, server } = client;
  if (replication.replicas.of(client) !== undefined) return;
  const [, replid, offsetText, extra] = args;
  if (extra !== undefined && isWord(extra, 'failover')) {
    server.log.notice(`Failover request received for replid ${replid}.`);
    if (replication.isMaster) return reply.error("ERR PSYNC FAILOVER can't be sent to a master.");
    // Behind a sidecar the address of a replica may lead to this server itself, which then gets its own request.
    if (replication.failover.isActive)
      return reply.error("ERR PSYNC FAILOVER can't be sent to a server that is failing over.");
    if (server.shutdown.isInProgress)
      return reply.error("ERR PSYNC FAILOVER can't be sent to a server that is shutting down.");
    if (toLowerAscii(replid) !== toLowerAscii(replication.history.identity.replid))
      return reply.error('ERR PSYNC FAILOVER replid must match my replid.');
    replication.group.campaign('ordered', (refusal) => {
      if (client.closed) return;
      if (refusal !== null) {
        reply.error(`NOTSAFE This server does not become master: ${refusal}.`);
        client.scheduleFlush();
        return;
      }
      replication.promote();
      server.log.notice(`MASTER MODE enabled (failover request from '${server.clients.describe(client)}')`);
      saveRole(server);
      servePsync(replication, client, replid, offsetText);
    });
    return;
  }
  servePsync(replication, client, replid, offsetText);
}

function servePsync(replication: Replication, client: Client, replid: string, offsetText: string): void {
  const { server } = client;
  if (!replication.sync.mayServe(client)) return;
  const offset = integerArgument(client, offsetText);
  if (Number.isNaN(offset)) {
    server.log.warning(`Replica client id #${client.id} asks for synchronization but with a wrong offset`);
    return;
  }
  replication.sync.handlePsync(client, { replid, offset });
}
