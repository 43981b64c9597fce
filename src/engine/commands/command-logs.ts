/** SLOWLOG shows the latest slow commands. Valkey's COMMANDLOG shows those, and the ones with a large request or reply. */
import { isWord } from '../../base/resp/ascii.js';
import type { Request } from '../../base/resp/request.js';
import { writeBulks } from '../../base/resp/reply-sink.js';
import type { Client } from '../server/clients/client.js';
import type { CommandHandler, CommandSpec } from '../server/dispatch/command.js';
import { COMMAND_LOG_KINDS, type CommandLog } from '../server/statistics/command-log.js';
import { parseInteger } from './arguments.js';
import { writeHelp } from './help.js';
import { subcommandError } from './subcommand-error.js';

const DEFAULT_COUNT = 10;

type LogHandler = (client: Client, log: CommandLog, request: Request) => void;

const get: LogHandler = ({ reply }, log, request) => {
  const count = request.count > 2 ? parseInteger(request.text(2)) : DEFAULT_COUNT;
  if (!(count >= -1)) return reply.error('ERR count should be greater than or equal to -1');
  const entries = log.latest(count);
  reply.arrayHeader(entries.length);
  for (const entry of entries) {
    reply.arrayHeader(6);
    reply.integer(entry.id);
    reply.integer(entry.atSeconds);
    reply.integer(entry.amount);
    writeBulks(reply, entry.args);
    reply.bulk(entry.clientAddress);
    reply.bulk(entry.clientName);
  }
};

const length: LogHandler = ({ reply }, log) => reply.integer(log.length);

const reset: LogHandler = ({ reply }, log) => {
  log.reset();
  reply.ok();
};

function onSlowLog(handler: LogHandler): CommandHandler {
  return (client, request) => {
    if (request.count > 3) client.reply.error(subcommandError('slowlog', request.text(1)));
    else handler(client, client.server.commandLogs.slow, request);
  };
}

/** The last argument names the log. */
function onNamedLog(handler: LogHandler): CommandHandler {
  return (client, request) => {
    const kind = COMMAND_LOG_KINDS.find((known) => isWord(request.text(request.count - 1), known));
    if (kind !== undefined) handler(client, client.server.commandLogs[kind], request);
    else client.reply.error(`ERR type should be one of the following: ${COMMAND_LOG_KINDS.join(', ')}`);
  };
}

const SUBCOMMAND = { group: 'server', flags: ['admin', 'loading', 'stale'] } as const;

const GET = {
  ...SUBCOMMAND,
  name: 'get',
  summary: 'Returns the latest entries.',
  complexity: 'O(N) in the entries returned',
  tips: ['request_policy:all_nodes', 'nondeterministic_output'],
};

const HELP = {
  ...SUBCOMMAND,
  name: 'help',
  summary: 'Describes the subcommands.',
  complexity: 'O(1)',
  arity: 2,
  flags: ['loading', 'stale'],
} as const;

const LEN = {
  ...SUBCOMMAND,
  name: 'len',
  summary: 'Counts the entries.',
  complexity: 'O(1)',
  tips: ['request_policy:all_nodes', 'response_policy:agg_sum', 'nondeterministic_output'],
};

const RESET = {
  ...SUBCOMMAND,
  name: 'reset',
  summary: 'Forgets the entries.',
  complexity: 'O(N) in the entries',
  tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
};

const CONTAINER = { group: 'server', complexity: 'Depends on the subcommand', arity: -2, flags: [] };

const slowlogCommand: CommandSpec = {
  ...CONTAINER,
  name: 'slowlog',
  summary: 'Shows the commands that took long.',
  since: '2.2.12',
  subcommands: [
    {
      ...GET,
      syntax: '[count:integer]',
      since: '2.2.12',
      changes: ['4.0.0 the address and the name of the client'],
      arity: -2,
      handler: onSlowLog(get),
    },
    {
      ...HELP,
      since: '6.2.0',
      handler: (client) =>
        writeHelp(client, 'slowlog', [
          [
            'GET [<count>]',
            'Show the latest entries (10; -1: all): id, time, microseconds, arguments, client.',
          ],
          ['LEN', 'Count the entries.'],
          ['RESET', 'Forget the entries.'],
        ]),
    },
    { ...LEN, since: '2.2.12', arity: 2, handler: onSlowLog(length) },
    { ...RESET, since: '2.2.12', arity: 2, handler: onSlowLog(reset) },
  ],
};

const KIND_SYNTAX = 'type<SLOW|LARGE-REQUEST|LARGE-REPLY>';

const commandlogCommand: CommandSpec = {
  ...CONTAINER,
  name: 'commandlog',
  summary: 'Shows the commands that took long, or had a large request or reply.',
  since: '8.1.0',
  subcommands: [
    { ...GET, syntax: `count:integer ${KIND_SYNTAX}`, since: '8.1.0', arity: 4, handler: onNamedLog(get) },
    {
      ...HELP,
      since: '8.1.0',
      handler: (client) =>
        writeHelp(client, 'commandlog', [
          [
            'GET <count> <type>',
            'Show the latest entries (-1: all): id, time, microseconds or bytes, arguments, client.',
          ],
          ['LEN <type>', 'Count the entries. The types are slow, large-request and large-reply.'],
          ['RESET <type>', 'Forget the entries.'],
        ]),
    },
    { ...LEN, syntax: KIND_SYNTAX, since: '8.1.0', arity: 3, handler: onNamedLog(length) },
    { ...RESET, syntax: KIND_SYNTAX, since: '8.1.0', arity: 3, handler: onNamedLog(reset) },
  ],
};

export const commandLogCommands: readonly CommandSpec[] = [slowlogCommand, commandlogCommand];
