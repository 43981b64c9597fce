/** BGREWRITEAOF, and the DEBUG subcommands of the AOF. */

import { integerArgument } from '../../commands/arguments.js';
import type { Client } from '../../server/clients/client.js';
import type { CommandHandler, CommandSpec } from '../../server/dispatch/command.js';
import { DATASET_LOST } from '../discarded-dataset-state.js';
import type { Aof } from './aof.js';

export function aofCommands(aof: Aof): CommandSpec[] {
  return [
    {
      name: 'bgrewriteaof',
      summary: 'Rewrites the append-only log in the background to its shortest form.',
      since: '1.0.0',
      group: 'server',
      complexity: 'O(1)',
      arity: 1,
      flags: ['admin', 'noscript', 'no_async_loading'],
      handler: (client) => backgroundRewrite(aof, client),
    },
  ];
}

export function aofDebugSubcommands(aof: Aof): [string, CommandHandler][] {
  return [
    ['loadaof', (client) => loadAgain(aof, client)],
    ['aof-flush-sleep', (client, request) => setFlushDelay(aof, client, request.texts())],
  ];
}

function backgroundRewrite({ rewrites }: Aof, { reply, server }: Client): void {
  if (server.persistenceStatus.isDatasetLost) {
    reply.error(`ERR ${DATASET_LOST}`);
  } else if (rewrites.isRunning) {
    reply.error('ERR Background append only file rewriting already in progress');
  } else if (rewrites.mustWait) {
    rewrites.request();
    reply.simple('Background append only file rewriting scheduled');
  } else {
    rewrites.begin();
    reply.simple('Background append only file rewriting started');
  }
}

/** The client waits, and other clients get -LOADING meanwhile. */
function loadAgain(aof: Aof, client: Client): void {
  const { server, reply } = client;
  if (!server.blocking.mayBlock(client))
    return reply.error('ERR DEBUG LOADAOF is not possible inside a transaction');
  let isSettled = false;
  aof.loadAgain((problem) => {
    isSettled = true;
    if (problem === null) {
      server.log.warning('Append Only File loaded by DEBUG LOADAOF');
      reply.ok();
    } else {
      for (const line of problem.split('\n')) server.log.warning(line);
      reply.error('ERR Error trying to load the AOF files, check server logs');
    }
    server.blocking.release(client);
  });
  if (!isSettled) server.blocking.block(client, 0, null, () => undefined);
}

function setFlushDelay(aof: Aof, client: Client, args: readonly string[]): void {
  if (args.length !== 3)
    return client.reply.error("ERR wrong number of arguments for 'debug|aof-flush-sleep' command");
  const microseconds = integerArgument(client, args[2]);
  if (Number.isNaN(microseconds)) return;
  aof.flushDelayMicroseconds = microseconds;
  client.reply.ok();
}
