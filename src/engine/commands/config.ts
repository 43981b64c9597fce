/** The CONFIG command: reads, changes and saves the configuration of the running server. */
import { toLowerAscii } from '../../base/resp/ascii.js';
import { writeMapEntries } from '../../base/resp/reply-sink.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { isLocal } from '../server/clients/clients.js';
import { DeferredReply } from '../server/clients/deferred-reply.js';
import type { CommandFlag, CommandSpec } from '../server/dispatch/command.js';
import type { Server } from '../server/server.js';
import { SYNTAX_ERROR } from './error-texts.js';
import { replyWithChecks, stateFileTrial } from './failover-checks.js';
import { writeHelp } from './help.js';

function get(client: Client, request: Request): void {
  const { reply, server } = client;
  const found = server.config
    .get(request.texts(2))
    .filter(([name]) => !server.ports.administration.hides(client, name));
  writeMapEntries(reply, found);
}

function set(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, server } = client;
  const { config, persistenceStatus, blocking } = server;
  if (args.length % 2 !== 0) return reply.error(SYNTAX_ERROR);
  const pairs: [name: string, value: string][] = [];
  for (let i = 2; i < args.length; i += 2) {
    if (config.isSensitive(args[i])) client.hideArgument(i + 1);
    pairs.push([args[i], args[i + 1]]);
  }
  const names = pairs.map(([name]) => name);
  if (!blocking.mayBlock(client) && config.mayBeAsync(names)) {
    return reply.error(
      'ERR CONFIG SET of a directive that takes time to apply is not possible inside a transaction',
    );
  }
  const permissions = {
    protectedAllowed: allows(client, config.values['enable-protected-configs']),
    loading: persistenceStatus.loading !== null,
  };
  let isSettled = false;
  config.set(pairs, permissions, (error) => {
    isSettled = true;
    if (error === null) {
      if (
        config.values.appendfsync === 'always' &&
        names.some((name) => toLowerAscii(name) === 'appendfsync')
      )
        server.heldReplies.includeReplyOf(client);
      for (const sentence of config.ineffectiveDirectives(names)) server.log.warning(sentence);
    }
    if (client.closed) return;
    const wasBlocked = client.blocked !== null;
    if (error === null)
      client.server.ports.administration.acknowledge(client, 'setting', names, () => reply.ok());
    else reply.error(error);
    if (wasBlocked) server.blocking.release(client);
  });
  if (!isSettled) blocking.block(client, 0, null, () => undefined);
}

function checkFailover(client: Client, request: Request): void {
  const { config, platform, ports } = client.server;
  const { values } = config;
  replyWithChecks(client, request.texts(2), [
    ...(values['cluster-enabled'] ? [stateFileTrial(platform, values['cluster-config-file'])] : []),
    ...ports.replication.failoverChecks(),
  ]);
}

function allows(client: Client, permission: 'no' | 'yes' | 'local'): boolean {
  if (permission !== 'local') return permission === 'yes';
  return client.connection !== null && isLocal(client.connection);
}

/** @param force also write the directives that have their default value */
function rewriteFile(client: Client, force: boolean): void {
  const { reply, server } = client;
  const { config, configWriter, blocking } = server;
  if (config.filePath === null) return reply.error('ERR The server is running without a config file');
  // Redis blocks during the rewrite. Where writes wait for replicas, that would delay the first acknowledgements after a failover.
  const avoidsStall = server.ports.replication.awaitsAcknowledgements();
  const mayWait = client.connection !== null && blocking.mayBlock(client);
  if (!configWriter.isWriting && !(avoidsStall && mayWait)) {
    const problem = configWriter.rewriteSync(force);
    logRewrite(server, problem);
    replyToRewrite(client, problem);
  } else if (mayWait) {
    const late = new DeferredReply(client);
    configWriter.rewrite((problem) => {
      logRewrite(server, problem);
      late.send(() => replyToRewrite(client, problem));
    }, force);
    late.wait();
  } else {
    // A transaction cannot wait for the file write in progress, but its reply can.
    const release = client.holdReplies();
    reply.ok();
    configWriter.rewrite((problem) => {
      logRewrite(server, problem);
      release();
    }, force);
  }
}

function logRewrite({ log }: Server, problem: string | null): void {
  if (problem === null) log.notice('CONFIG REWRITE executed with success.');
  else log.warning(`CONFIG REWRITE failed: ${problem}`);
}

function replyToRewrite({ reply }: Client, problem: string | null): void {
  if (problem === null) reply.ok();
  else reply.error(`ERR Rewriting config file: ${problem}`);
}

function resetStatistics(client: Client): void {
  const { server } = client;
  const { keyspace, persistenceStatus } = server;
  server.clients.applications.beforeReset();
  server.statistics.reset();
  server.commands.resetStatistics();
  keyspace.hits = 0;
  keyspace.misses = 0;
  keyspace.expiredKeys = 0;
  keyspace.expiredFields = 0;
  persistenceStatus.saves = 0;
  persistenceStatus.aofRewrites = 0;
  persistenceStatus.aofRewriteFailuresInARow = 0;
  persistenceStatus.aofDelayedSyncs = 0;
  client.reply.ok();
}

function help(client: Client): void {
  writeHelp(client, 'CONFIG', [
    ['GET <pattern> [<pattern> ...]', 'Return directives that match the patterns, and their values.'],
    ['SET <directive> <value> [<directive> <value> ...]', 'Change directives: all of them or none.'],
    ['CKFAILOVER [<timeout>]', 'Check whether the server could save a vote, and ask its durable group.'],
    ['RESETSTAT', 'Reset the statistics that INFO reports.'],
    ['REWRITE', 'Write the configuration into the file the server was started with.'],
  ]);
}

export function registerConfigDebugging(server: Server): void {
  server.debugSubcommands.set('config-rewrite-force-all', (client) => {
    rewriteFile(client, true);
  });
}

const FLAGS: readonly CommandFlag[] = ['admin', 'noscript', 'loading', 'stale'];
const EVERYWHERE: readonly string[] = ['request_policy:all_nodes', 'response_policy:all_succeeded'];

export const configCommand: CommandSpec = {
  name: 'config',
  summary: 'Reads and changes the configuration.',
  since: '2.0.0',
  group: 'server',
  complexity: 'Depends on the subcommand',
  arity: -2,
  flags: [],
  subcommands: [
    {
      name: 'get',
      syntax: 'parameter...',
      summary: 'Returns directives and their values.',
      since: '2.0.0',
      changes: ['7.0.0 several patterns'],
      group: 'server',
      complexity: 'O(N) in the directives asked for',
      arity: -3,
      flags: FLAGS,
      handler: get,
    },
    {
      name: 'help',
      summary: 'Describes the subcommands.',
      since: '5.0.0',
      group: 'server',
      complexity: 'O(1)',
      arity: 2,
      flags: ['loading', 'stale'],
      handler: help,
    },
    {
      name: 'ckfailover',
      syntax: '[timeout:integer]',
      summary: 'Checks whether the server could save a vote, and ask its durable group.',
      since: '7.2.0',
      group: 'server',
      complexity: 'O(1)',
      arity: -2,
      flags: ['admin', 'noscript', 'loading', 'stale'],
      handler: checkFailover,
    },
    {
      name: 'resetstat',
      summary: 'Resets the statistics of the server.',
      since: '2.0.0',
      group: 'server',
      complexity: 'O(1)',
      arity: 2,
      flags: FLAGS,
      tips: EVERYWHERE,
      handler: resetStatistics,
    },
    {
      name: 'rewrite',
      summary: 'Writes the configuration into its file.',
      since: '2.8.0',
      group: 'server',
      complexity: 'O(1)',
      arity: 2,
      flags: FLAGS,
      tips: EVERYWHERE,
      handler: (client) => rewriteFile(client, false),
    },
    {
      name: 'set',
      syntax: 'data{parameter value}...',
      summary: 'Changes directives while the server runs.',
      since: '2.0.0',
      changes: ['7.0.0 several directives'],
      group: 'server',
      complexity: 'O(N) in the directives given',
      arity: -4,
      flags: FLAGS,
      tips: EVERYWHERE,
      handler: set,
    },
  ],
};
