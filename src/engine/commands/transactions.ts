/**
 * MULTI, EXEC, DISCARD, WATCH and UNWATCH.
 *
 * Dispatch queues the commands of a transaction; these handlers begin, discard and execute the queue. EXEC
 * executes it as one execution unit, and engine/server/dispatch/propagation.ts wraps the unit's writes in MULTI and EXEC.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { keyRange, type Command, type CommandFlag, type CommandSpec } from '../server/dispatch/command.js';
import { Transaction } from '../server/dispatch/transaction.js';

function multi(client: Client): void {
  if (client.transaction !== null) return client.reply.error('ERR MULTI calls can not be nested');
  client.transaction = new Transaction();
  client.reply.ok();
}

function discard(client: Client): void {
  if (client.transaction === null) return client.reply.error('ERR DISCARD without MULTI');
  client.server.discardTransaction(client);
  client.reply.ok();
}

function exec(client: Client): void {
  const { server, transaction, reply } = client;
  if (transaction === null) return reply.error('ERR EXEC without MULTI');
  const isDirty = server.isTransactionDirty(client);
  // The transaction ends before its commands run, so that they are executed instead of queued. The watches
  // end too, so that the commands do not touch the client's own watched keys.
  client.transaction = null;
  server.watching.unwatchAll(client);
  if (transaction.failed) {
    transaction.release();
    return reply.error('EXECABORT Transaction discarded because of previous errors.');
  }
  if (isDirty) {
    transaction.release();
    reply.nullArray();
    return;
  }
  reply.arrayHeader(transaction.commands.length);
  executeFrom(client, transaction, 0, client.command);
}

/** Executes the queue from a position on. When a command is suspended, the rest of the queue waits for it. */
function executeFrom(
  client: Client,
  transaction: Transaction,
  from: number,
  execCommand: Command | null,
): void {
  const { server, reply } = client;
  for (let i = from; i < transaction.commands.length; i++) {
    if (client.replay !== null && client.replay.failure !== null) return;
    const command = transaction.commands[i];
    const request = transaction.requestAt(i);
    const isExempt = client.isTrusted || client.user.allowsEverything;
    const denial = isExempt
      ? null
      : server.acl.denialFor(client, command, request, 'multi', client.database.index);
    if (!command.isTimedInRuns) server.runningCommand.recordFamily(client, command, request);
    if (denial === null) server.dispatcher.execute(client, command, request);
    else reply.error(changedRulesText(denial));
    // The replies may exceed the client's output limit. Further replies are then dropped.
    server.checkLargeOutput(client);
    if (server.suspension.isActive) {
      server.suspension.continueWith(() => executeFrom(client, transaction, i + 1, execCommand));
      return;
    }
  }
  // CLIENT LIST shows the last command that the client has sent.
  client.command = execCommand;
  transaction.release();
}

function changedRulesText(denial: string): string {
  const reason = denial.replace(/^NOPERM /, '');
  return (
    'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. ' +
    `This command is no longer allowed for the following reason: ${reason}`
  );
}

function watch(client: Client, request: Request): void {
  if (client.transaction !== null) return client.reply.error('ERR WATCH inside MULTI is not allowed');
  const { keyspace, watching } = client.server;
  for (let i = 1; i < request.count; i++) {
    keyspace.reuseEntries();
    watching.watch(client, client.database.at(request, i));
  }
  client.reply.ok();
}

function unwatch(client: Client): void {
  client.server.watching.unwatchAll(client);
  client.reply.ok();
}

const AT_ANY_TIME: readonly CommandFlag[] = ['noscript', 'loading', 'stale', 'fast', 'allow_busy'];

export const transactionCommands: readonly CommandSpec[] = [
  {
    name: 'multi',
    summary: 'Begins a transaction: what follows is queued.',
    since: '1.2.0',
    group: 'transactions',
    complexity: 'O(1)',
    arity: 1,
    flags: AT_ANY_TIME,
    handler: multi,
  },
  {
    name: 'exec',
    summary: 'Executes the queued commands of a transaction.',
    since: '1.2.0',
    group: 'transactions',
    complexity: 'The sum of the queued commands',
    arity: 1,
    flags: ['noscript', 'loading', 'stale', 'skip_slowlog'],
    handler: exec,
  },
  {
    name: 'discard',
    summary: 'Discards the queued commands of a transaction.',
    since: '2.0.0',
    group: 'transactions',
    complexity: 'O(N) in the queued commands',
    arity: 1,
    flags: AT_ANY_TIME,
    handler: discard,
  },
  {
    name: 'watch',
    syntax: 'key@0...',
    summary: 'Makes the next EXEC fail if one of the keys changes before.',
    since: '2.2.0',
    group: 'transactions',
    complexity: 'O(1) per key',
    arity: -2,
    flags: AT_ANY_TIME,
    keys: [keyRange(1, -1, 1, 'RO')],
    handler: watch,
  },
  {
    name: 'unwatch',
    summary: 'Forgets the watched keys.',
    since: '2.2.0',
    group: 'transactions',
    complexity: 'O(1) per watched key',
    arity: 1,
    flags: AT_ANY_TIME,
    handler: unwatch,
  },
];
