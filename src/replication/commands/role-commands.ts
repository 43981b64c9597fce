/** REPLICAOF, SLAVEOF and ROLE: change and show the role of this server. */
import { integerInRange } from '../../engine/commands/arguments.js';
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import { DeferredReply } from '../../engine/server/clients/deferred-reply.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import { isSentinel } from '../group/write-quorum-gate.js';
import type { Replication } from '../replication.js';

const PORT_MAX = 65535;

export function roleCommands(replication: Replication): CommandSpec[] {
  const replicaof = (client: Client, request: Request): void =>
    doReplicaOf(replication, client, request.texts());
  return [
    {
      name: 'replicaof',
      syntax: 'args<host-port{host port:integer}|no-one{NO ONE}>',
      summary: 'Makes this server a replica of another, or a master.',
      since: '5.0.0',
      group: 'server',
      complexity: 'O(1)',
      arity: 3,
      flags: ['admin', 'noscript', 'stale', 'no_async_loading'],
      handler: replicaof,
    },
    {
      name: 'slaveof',
      syntax: 'args<host-port{host port:integer}|no-one{NO ONE}>',
      summary: 'Makes this server a replica of another, or a master.',
      since: '1.0.0',
      group: 'server',
      complexity: 'O(1)',
      arity: 3,
      flags: ['admin', 'noscript', 'stale', 'no_async_loading'],
      deprecatedSince: '5.0.0',
      replacedBy: '`REPLICAOF`',
      handler: replicaof,
    },
    {
      name: 'role',
      summary: 'Tells the role in replication: master or replica, with offsets.',
      since: '2.8.12',
      group: 'server',
      complexity: 'O(1)',
      arity: 1,
      flags: ['noscript', 'loading', 'stale', 'fast'],
      categories: ['admin', 'dangerous'],
      handler: (client) => doRole(replication, client),
    },
  ];
}

function doReplicaOf(replication: Replication, client: Client, args: string[]): void {
  const { reply, server } = client;
  if (server.mode === 'cluster') return reply.error('ERR REPLICAOF not allowed in cluster mode.');
  if (replication.failover.isActive) return reply.error('ERR REPLICAOF not allowed while failing over.');
  const [, host, portText] = args;
  if (isWord(host, 'no') && isWord(portText, 'one')) {
    becomeMaster(replication, client);
    return;
  }
  if (client.kind === 'replica') return reply.error('ERR Command is not valid when client is a replica.');
  const port = integerInRange(client, portText, 0, PORT_MAX, 'ERR Invalid master port');
  if (Number.isNaN(port)) return;
  const link = replication.asReplica?.link;
  if (link !== undefined && toLowerAscii(link.host) === toLowerAscii(host) && link.port === port) {
    if (replication.asReplica?.synchronizeAgain() === true) return reply.ok();
    server.log.notice(
      'REPLICAOF would result into synchronization with the master we are already connected with. ' +
        'No operation performed.',
    );
    reply.simple('OK Already connected to specified master');
    return;
  }
  replication.follow({ host, port }, isSentinel(client) ? 'failover' : 'operator');
  server.log.notice(
    `REPLICAOF ${host}:${port} enabled (user request from '${server.clients.describe(client)}')`,
  );
  reply.ok();
}

/** REPLICAOF NO ONE. In a durable group the reply comes after the election, except in a transaction, which cannot block. */
function becomeMaster(replication: Replication, client: Client): void {
  const { reply, server } = client;
  if (replication.isMaster) {
    reply.ok();
    return;
  }
  // Sentinels promote in a transaction. They may have chosen this replica before it lost its data.
  const { datasetDefect } = replication;
  if ((datasetDefect === 'lost' || datasetDefect === 'unsynchronised') && server.dispatcher.deniesBlocking) {
    const cause =
      datasetDefect === 'lost' ? 'has lost its dataset' : 'has never had the dataset of its master';
    return reply.error(
      `NOTSAFE This replica ${cause}. Send REPLICAOF NO ONE outside a transaction to promote it.`,
    );
  }
  const late = new DeferredReply(client);
  replication.group.campaign('ordered', (refusal) => {
    const user = server.clients.describe(client);
    if (refusal === null) {
      replication.promote();
      server.log.notice(`MASTER MODE enabled (user request from '${user}')`);
    } else {
      server.log.warning(`This server does not become master (user request from '${user}'): ${refusal}.`);
    }
    late.send(() => {
      if (refusal === null) reply.ok();
      else reply.error(`NOTSAFE Acknowledged writes could be lost: ${refusal}.`);
    });
  });
  if (server.dispatcher.deniesBlocking || client.connection === null) late.send(() => reply.ok());
  else late.wait();
}

function doRole(replication: Replication, client: Client): void {
  const { reply } = client;
  const { asReplica } = replication;
  // A replica has no link while it loads its files.
  const master = asReplica?.link ?? client.server.config.values.replicaof;
  if (master !== null) {
    reply.arrayHeader(5);
    reply.bulk('slave');
    reply.bulk(master.host);
    reply.integer(master.port);
    reply.bulk(asReplica?.link.stateName ?? 'connect');
    reply.integer(asReplica?.link.applier?.appliedOffset ?? -1);
    return;
  }
  const online = [...replication.replicas.all()].filter((session) => session.isOnline);
  reply.arrayHeader(3);
  reply.bulk('master');
  reply.integer(replication.history.offset);
  reply.arrayHeader(online.length);
  for (const session of online) {
    reply.arrayHeader(3);
    reply.bulk(session.address);
    reply.bulkInteger(session.port);
    reply.bulkInteger(session.ackOffset);
  }
}
