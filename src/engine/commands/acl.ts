/**
 * The ACL command: users, their rules, and the log of denied commands. The rules are parsed in engine/server/acl.
 */
import { isWord, toLowerAscii } from '../../base/resp/ascii.js';
import { requestOf } from '../../base/resp/command-writer.js';
import { writeBulks, writeMap, type ReplyMap } from '../../base/resp/reply-sink.js';
import type { Request } from '../../base/resp/request.js';
import { describeDenial } from '../server/acl/acl.js';
import { hasBlanks } from '../server/acl/rule-tokens.js';
import type { Selector } from '../server/acl/selector.js';
import type { Client } from '../server/clients/client.js';
import {
  ACL_CATEGORIES,
  withSubcommands,
  type CommandFlag,
  type CommandSpec,
} from '../server/dispatch/command.js';
import { parseInteger } from './arguments.js';
import { wrongArgumentCount } from './error-texts.js';
import { writeHelp } from './help.js';
import { subcommandError } from './subcommand-error.js';
import { subcommandsWith } from './subcommands.js';

const NO_ACL_FILE =
  'ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration.';
const SAVE_FAILED =
  'ERR There was an error trying to save the ACLs. Please check the server logs for more information';
const GENPASS_BITS =
  'ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096';
const DEFAULT_PASSWORD_BITS = 256;
const MAX_PASSWORD_BITS = 4096;
const DEFAULT_LOG_COUNT = 10;

function listUsers(client: Client): void {
  const users = client.server.acl.all();
  writeBulks(
    client.reply,
    users.map((user) => `user ${user.name} ${user.describe()}`),
  );
}

function listUserNames(client: Client): void {
  writeBulks(
    client.reply,
    client.server.acl.all().map((user) => user.name),
  );
}

function setUser(client: Client, request: Request): void {
  const args = request.texts();
  for (let i = 2; i < args.length; i++) client.hideArgument(i);
  const [, , name, ...rules] = args;
  if (hasBlanks(name)) return client.reply.error("ERR Usernames can't contain spaces or null characters");
  const problem = client.server.acl.setUser(name, rules);
  if (problem === null)
    client.server.ports.administration.acknowledge(client, 'user', [name], () => client.reply.ok());
  else client.reply.error(problem);
}

function deleteUsers(client: Client, request: Request): void {
  const args = request.texts();
  const { acl } = client.server;
  for (let i = 2; i < args.length; i++) client.hideArgument(i);
  const names = args.slice(2);
  if (names.includes(acl.defaultUser.name))
    return client.reply.error("ERR The 'default' user cannot be removed");
  const count = acl.deleteUsers(names, client);
  client.server.ports.administration.acknowledge(client, 'user', names, () => client.reply.integer(count));
}

function getUser(client: Client, request: Request): void {
  const { reply } = client;
  client.hideArgument(2);
  const user = client.server.acl.find(request.text(2));
  if (user === undefined) {
    reply.nullArray();
    return;
  }
  const [root, ...others] = user.selectors;
  writeMap(reply, {
    flags: () => {
      const flags = user.describeFlags();
      reply.setHeader(flags.length);
      for (const flag of flags) reply.bulk(flag);
    },
    passwords: () => writeBulks(reply, user.passwords),
    ...selectorFields(root),
    selectors: () => {
      reply.arrayHeader(others.length);
      for (const selector of others) writeMap(reply, selectorFields(selector));
    },
  });
}

function selectorFields(selector: Selector): ReplyMap {
  return {
    commands: selector.commands.describe(),
    keys: selector.describeKeys(),
    channels: selector.describeChannels(),
    // Valkey's field is shown only for a selector that restricts the databases, so that all other users are described exactly as in Redis.
    databases: selector.databases.allowsAll ? undefined : selector.databases.describeList(),
  };
}

function listCategory(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, server } = client;
  if (args.length === 2) {
    writeBulks(reply, ACL_CATEGORIES);
    return;
  }
  if (args.length > 3) return reply.error(subcommandError('acl', args[1]));
  const name = toLowerAscii(args[2]);
  const category = ACL_CATEGORIES.find((known) => known === name);
  if (category === undefined) return reply.error(`ERR Unknown category '${args[2]}'`);
  const names = withSubcommands(server.commands.all())
    .filter(({ categories }) => categories.has(category))
    .map(({ fullName }) => fullName);
  writeBulks(reply, names);
}

function showLog(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, server } = client;
  if (args.length > 3) return reply.error(subcommandError('acl', args[1]));
  if (args.length === 3 && isWord(args[2], 'reset')) {
    server.acl.log.reset();
    reply.ok();
    return;
  }
  const count = args.length === 3 ? parseInteger(args[2]) : DEFAULT_LOG_COUNT;
  if (Number.isNaN(count)) return reply.error('ERR value is not an integer or out of range');
  const entries = server.acl.log.latest(Math.max(0, count));
  reply.arrayHeader(entries.length);
  for (const entry of entries) {
    writeMap(reply, {
      count: entry.count,
      reason: entry.reason,
      context: entry.context,
      object: entry.object,
      username: entry.username,
      'age-seconds': () => reply.double((server.nowMs - entry.updatedAtMs) / 1000),
      'client-info': entry.clientInfo,
      'entry-id': entry.id,
      'timestamp-created': entry.createdAtMs,
      'timestamp-last-updated': entry.updatedAtMs,
    });
  }
}

function generatePassword(client: Client, request: Request): void {
  const args = request.texts();
  if (args.length > 3) return client.reply.error(subcommandError('acl', args[1]));
  const bits = args.length === 3 ? parseInteger(args[2]) : DEFAULT_PASSWORD_BITS;
  if (!(bits > 0 && bits <= MAX_PASSWORD_BITS)) return client.reply.error(GENPASS_BITS);
  client.reply.bulk(client.server.platform.random.hex(Math.ceil(bits / 4)));
}

function dryRun(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, server } = client;
  const username = args[2];
  const given = requestOf(args.slice(3));
  const user = server.acl.find(username);
  if (user === undefined) return reply.error(`ERR User '${username}' not found`);
  const command = server.commands.findCalled(given);
  if (command === undefined) return reply.error(`ERR Command '${given.text(0)}' not found`);
  if (!command.acceptsArgumentCount(given.count)) return reply.error(wrongArgumentCount(command.fullName));
  const denial = server.acl.check(user, command, given, client.database.index);
  if (denial === null) reply.ok();
  else reply.bulk(describeDenial(user, command, denial, given));
}

function saveFile(client: Client): void {
  const { reply, server } = client;
  // Tools send ACL SAVE after each change. If the supervisor has already saved the change, the reply is OK.
  if (server.ports.administration.policy.savesUsers) reply.ok();
  else if (server.config.values.aclfile === '') reply.error(NO_ACL_FILE);
  else if (server.acl.saveFile()) reply.ok();
  else reply.error(SAVE_FAILED);
}

function loadFile(client: Client): void {
  const { reply, server } = client;
  if (server.config.values.aclfile === '') return reply.error(NO_ACL_FILE);
  const problem = server.acl.loadFile(client);
  if (problem === null) reply.ok();
  else reply.error(`ERR ${problem}`);
}

function help(client: Client): void {
  writeHelp(client, 'acl', [
    ['CAT [<category>]', 'List the categories, or the commands of one.'],
    ['DELUSER <username> [<username> ...]', 'Delete users and disconnect their clients.'],
    ['DRYRUN <username> <command> [<arg> ...]', 'Tell whether a user could run a command.'],
    ['GENPASS [<bits>]', 'Make up a password, of 256 bits unless said otherwise.'],
    ['GETUSER <username>', 'Show a user.'],
    ['LIST', 'Show all users as the rules that make them.'],
    ['LOAD', 'Replace the users by those of the ACL file.'],
    ['LOG [<count> | RESET]', 'Show what was denied lately, or forget it.'],
    ['SAVE', 'Write the users to the ACL file.'],
    ['SETUSER <username> <rule> [<rule> ...]', 'Create or change a user.'],
    ['USERS', 'List the names of the users.'],
    ['WHOAMI', 'Show the user of this connection.'],
  ]);
}

const FLAGS: readonly CommandFlag[] = ['noscript', 'loading', 'stale'];
const ADMIN_FLAGS: readonly CommandFlag[] = ['admin', ...FLAGS];
const EVERYWHERE: readonly string[] = ['request_policy:all_nodes', 'response_policy:all_succeeded'];

const subcommand = subcommandsWith({ since: '6.0.0', flags: ADMIN_FLAGS });

const perUser = { complexity: 'O(N) in the users' } as const;

export const aclCommand: CommandSpec = {
  name: 'acl',
  summary: 'Says who may do what.',
  since: '6.0.0',
  group: 'server',
  complexity: 'Depends on the subcommand',
  arity: -2,
  flags: [],
  subcommands: [
    subcommand('cat', -2, 'Lists the categories, or the commands of one.', listCategory, {
      syntax: '[category]',
      flags: FLAGS,
    }),
    subcommand('deluser', -3, 'Deletes users and disconnects their clients.', deleteUsers, {
      syntax: 'username...',
      tips: EVERYWHERE,
    }),
    subcommand('dryrun', -4, 'Tells whether a user could run a command.', dryRun, {
      syntax: 'username command [arg...]',
      since: '7.0.0',
    }),
    subcommand('genpass', -2, 'Makes up a password.', generatePassword, {
      syntax: '[bits:integer]',
      flags: FLAGS,
    }),
    subcommand('getuser', 3, 'Returns the rules of a user.', getUser, {
      syntax: 'username',
      changes: ['6.2.0 patterns of channels', '7.0.0 selectors, and patterns in the form of rules'],
      complexity: 'O(N) in the rules',
    }),
    subcommand('help', 2, 'Describes the subcommands.', help, { flags: ['loading', 'stale'] }),
    subcommand('list', 2, 'Returns all users as the rules that make them.', listUsers, perUser),
    subcommand('load', 2, 'Replaces the users by those of the ACL file.', loadFile, perUser),
    subcommand('log', -2, 'Returns what was denied lately.', showLog, {
      syntax: '[operation<count:integer|RESET>]',
      complexity: 'O(N) in the entries',
    }),
    subcommand('save', 2, 'Writes the users to the ACL file.', saveFile, { ...perUser, tips: EVERYWHERE }),
    subcommand('setuser', -3, 'Creates or changes a user.', setUser, {
      syntax: 'username [rule...]',
      changes: ['6.2.0 patterns of channels', '7.0.0 selectors, and rights per key'],
      complexity: 'O(N) in the rules',
      tips: EVERYWHERE,
    }),
    subcommand('users', 2, 'Returns the names of the users.', listUserNames, perUser),
    subcommand(
      'whoami',
      2,
      'Returns the user of the connection.',
      (client) => client.reply.bulk(client.user.name),
      {
        flags: FLAGS,
      },
    ),
  ],
};
