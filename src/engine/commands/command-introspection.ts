/** The COMMAND command: describes all commands of the server from its command table. */
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { requestOf } from '../../base/resp/command-writer.js';
import { matchesGlob } from '../../base/resp/glob.js';
import { writeBulks, writeSimpleStrings } from '../../base/resp/reply-sink.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import {
  ACL_CATEGORIES,
  withSubcommands,
  type Command,
  type CommandFlag,
  type CommandHandler,
  type CommandSpec,
} from '../server/dispatch/command.js';
import { writeCommandDocs, writeCommandInfo } from './command-description.js';
import { SYNTAX_ERROR } from './error-texts.js';
import { writeHelp } from './help.js';

function showAll(client: Client): void {
  const { commands } = client.server;
  client.reply.arrayHeader(commands.size);
  for (const command of commands.all()) writeCommandInfo(client.reply, command);
}

function showInfo(client: Client, request: Request): void {
  const args = request.texts();
  if (args.length === 2) {
    showAll(client);
    return;
  }
  const { reply, server } = client;
  reply.arrayHeader(args.length - 2);
  for (const name of args.slice(2)) {
    const command = server.commands.findFull(name);
    if (command === undefined) reply.nullArray();
    else writeCommandInfo(reply, command);
  }
}

function showDocs(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, server } = client;
  const wanted =
    args.length === 2
      ? [...server.commands.all()]
      : args
          .slice(2)
          .map((name) => server.commands.findFull(name))
          .filter((command) => command !== undefined);
  writeCommandDocs(reply, wanted);
}

function listNames(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, server } = client;
  const filter = args.length === 2 ? (): boolean => true : nameFilter(args);
  if (filter === null) return reply.error(SYNTAX_ERROR);
  writeBulks(
    reply,
    withSubcommands(server.commands.all())
      .filter(filter)
      .map((command) => command.fullName),
  );
}

function nameFilter(args: readonly string[]): ((command: Command) => boolean) | null {
  const [, , filterBy = '', kind = '', value = ''] = args;
  if (args.length !== 5 || !isWord(filterBy, 'filterby')) return null;
  // The server has no modules, so no command belongs to one.
  if (isWord(kind, 'module')) return () => false;
  if (isWord(kind, 'pattern')) return (command) => matchesGlob(value, command.fullName, true);
  if (!isWord(kind, 'aclcat')) return null;
  const name = toLowerAscii(value);
  const category = ACL_CATEGORIES.find((known) => known === name);
  return (command) => category !== undefined && command.categories.has(category);
}

/** The command that `given` calls; null after an error reply, if `given` is not a valid call of a command with keys. */
function calledCommand(client: Client, given: Request): Command | null {
  const { reply, server } = client;
  const command = server.commands.findCalled(given);
  if (command === undefined) reply.error('ERR Invalid command specified');
  else if (!command.hasKeys) reply.error('ERR The command has no key arguments');
  else if (!command.acceptsArgumentCount(given.count)) {
    reply.error('ERR Invalid number of arguments specified for command');
  } else return command;
  return null;
}

function showKeys(client: Client, args: string[], withFlags: boolean): void {
  const { reply } = client;
  const given = requestOf(args.slice(2));
  const command = calledCommand(client, given);
  if (command === null) return;
  const uses = command.keys.flagsOf(given);
  const { positions } = command.keys.find(given);
  const keys = uses.map((flags, i) => ({ position: positions[i], flags }));
  if (keys.length === 0 && !command.spec.flags.includes('no_mandatory_keys'))
    return reply.error('ERR Invalid arguments specified for command');
  reply.arrayHeader(keys.length);
  for (const { position, flags } of keys) {
    if (withFlags) reply.arrayHeader(2);
    reply.bulk(given.text(position));
    if (withFlags) writeSimpleStrings(reply, flags);
  }
}

function help(client: Client): void {
  writeHelp(client, 'command', [
    ['(no subcommand)', 'Describe all commands.'],
    ['COUNT', 'Count the commands.'],
    ['DOCS [<name> ...]', 'Document commands, or all of them.'],
    ['GETKEYS <command> [<arg> ...]', 'Tell which arguments are keys.'],
    ['GETKEYSANDFLAGS <command> [<arg> ...]', 'Tell which arguments are keys, and what is done to them.'],
    ['INFO [<name> ...]', 'Describe commands, or all of them.'],
    ['LIST [FILTERBY (MODULE <name> | ACLCAT <category> | PATTERN <pattern>)]', 'List names.'],
  ]);
}

const FLAGS: readonly CommandFlag[] = ['loading', 'stale'];
const ANY_ORDER: readonly string[] = ['nondeterministic_output_order'];

function subcommand(
  name: string,
  since: string,
  arity: number,
  summary: string,
  handler: CommandHandler,
  details: Pick<CommandSpec, 'syntax' | 'changes' | 'tips'> = {},
): CommandSpec {
  return {
    name,
    summary,
    since,
    group: 'server',
    complexity: 'O(N) in what is asked for',
    arity,
    flags: FLAGS,
    categories: ['connection'],
    tips: [],
    ...details,
    handler,
  };
}

export const commandCommand: CommandSpec = {
  name: 'command',
  summary: 'Describes the commands.',
  since: '2.8.13',
  group: 'server',
  complexity: 'O(N) in the commands',
  arity: -1,
  flags: FLAGS,
  categories: ['connection'],
  tips: ANY_ORDER,
  handler: showAll,
  subcommands: [
    subcommand('count', '2.8.13', 2, 'Counts the commands.', (client) =>
      client.reply.integer(client.server.commands.size),
    ),
    subcommand('docs', '7.0.0', -2, 'Documents commands.', showDocs, {
      syntax: '[command-name...]',
      tips: ANY_ORDER,
    }),
    subcommand(
      'getkeys',
      '2.8.13',
      -3,
      'Tells which arguments are keys.',
      (client, request) => showKeys(client, request.texts(), false),
      { syntax: 'command [arg...]' },
    ),
    subcommand(
      'getkeysandflags',
      '7.0.0',
      -3,
      'Tells which arguments are keys, with flags.',
      (client, request) => showKeys(client, request.texts(), true),
      { syntax: 'command [arg...]' },
    ),
    subcommand('help', '5.0.0', 2, 'Describes the subcommands.', help),
    subcommand('info', '2.8.13', -2, 'Describes commands.', showInfo, {
      syntax: '[command-name...]',
      changes: ['7.0.0 no name needed: all commands'],
      tips: ANY_ORDER,
    }),
    subcommand('list', '7.0.0', -2, 'Lists the names of commands.', listNames, {
      syntax: '[FILTERBY=filterby<MODULE=module-name|ACLCAT=category|PATTERN=pattern:pattern>]',
      tips: ANY_ORDER,
    }),
  ],
};
