/** FAILOVER: parses and checks the command; coordinated-failover.ts carries it out. */
import { integerArgument } from '../../engine/commands/arguments.js';
import { SYNTAX_ERROR } from '../../engine/commands/error-texts.js';
import { isWord } from '../../base/resp/ascii.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import type { FailoverOptions } from '../switchover/coordinated-failover.js';
import type { Replication } from '../replication.js';

export function failoverCommand(replication: Replication): CommandSpec {
  return {
    name: 'failover',
    syntax: '[TO=target{host port:integer [FORCE]}] [ABORT] [TIMEOUT=milliseconds:integer]',
    summary: 'Hands the role of master over to a replica, without losing writes.',
    since: '6.2.0',
    group: 'server',
    complexity: 'O(1)',
    arity: -1,
    flags: ['admin', 'noscript', 'stale'],
    handler: (client, request) => doFailover(replication, client, request.texts()),
  };
}

function doFailover(replication: Replication, client: Client, args: string[]): void {
  const { reply, server } = client;
  const { failover, replicas } = replication;
  if (args.length === 2 && isWord(args[1], 'accept-loss')) {
    promoteWithLoss(replication, client);
    return;
  }
  if (server.mode === 'cluster')
    return reply.error('ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.');
  if (args.length === 2 && isWord(args[1], 'abort')) {
    if (!failover.isActive) return reply.error('ERR No failover in progress.');
    failover.abort('Failover manually aborted');
    reply.ok();
    return;
  }
  const options = parseFailover(client, args);
  if (options === null) return;
  const error = failoverError(replication, options);
  if (error !== null) return reply.error(`ERR ${error}`);
  const { target } = options;
  if (target !== null) {
    const session = replicas.find(target.host, target.port);
    if (session === null || !session.isOnline) {
      return reply.error(
        session === null
          ? 'ERR FAILOVER target HOST and PORT is not a replica.'
          : 'ERR FAILOVER target replica is not online.',
      );
    }
  }
  replication.beginFailover(options);
  reply.ok();
}

/** FAILOVER ACCEPT-LOSS makes this server the master of its durable group, even if acknowledged writes are missing. */
function promoteWithLoss(replication: Replication, client: Client): void {
  const { reply, server } = client;
  if (server.mode === 'cluster')
    return reply.error('ERR Use CLUSTER FAILOVER TAKEOVER ACCEPT-LOSS in cluster mode.');
  server.log.warning(
    `This server becomes master although acknowledged writes may be lost (user request from ` +
      `'${server.clients.describe(client)}')`,
  );
  replication.group.acceptLoss();
  if (replication.isMaster) replication.group.onPromoted();
  else replication.promote();
  reply.ok();
}

/** Parses [TO host port [FORCE]] [TIMEOUT ms]. Returns null if the arguments were refused with an error. */
function parseFailover(client: Client, args: readonly string[]): FailoverOptions | null {
  let timeoutMs = 0;
  let force = false;
  let target: FailoverOptions['target'] = null;
  for (let i = 1; i < args.length; i++) {
    if (isWord(args[i], 'timeout') && i + 1 < args.length && timeoutMs === 0) {
      timeoutMs = integerArgument(client, args[++i]);
      if (Number.isNaN(timeoutMs)) return null;
      if (timeoutMs <= 0) {
        client.reply.error('ERR FAILOVER timeout must be greater than 0');
        return null;
      }
    } else if (isWord(args[i], 'to') && i + 2 < args.length && target === null) {
      const port = integerArgument(client, args[i + 2]);
      if (Number.isNaN(port)) return null;
      target = { host: args[i + 1], port };
      i += 2;
    } else if (isWord(args[i], 'force') && !force) {
      force = true;
    } else {
      client.reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return { target, force, timeoutMs };
}

function failoverError(replication: Replication, options: FailoverOptions): string | null {
  if (replication.failover.isActive) return 'FAILOVER already in progress.';
  if (!replication.isMaster) return 'FAILOVER is not valid when server is a replica.';
  if (replication.replicas.count === 0) return 'FAILOVER requires connected replicas.';
  if (options.force && (options.timeoutMs === 0 || options.target === null)) {
    return 'FAILOVER with force option requires both a timeout and target HOST and IP.';
  }
  return null;
}
