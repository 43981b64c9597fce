/**
 * The commands about the connection itself: authentication, protocol version, selected database, PING and
 * QUIT.
 */
import { isWord } from '../../base/resp/ascii.js';
import { writeMap } from '../../base/resp/reply-sink.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import type { CommandFlag, CommandSpec } from '../server/dispatch/command.js';
import { integerArgument, parseInteger } from './arguments.js';
import { nameProblem } from './client-name.js';
import { DATABASE_OUT_OF_RANGE, SYNTAX_ERROR, wrongArgumentCount } from './error-texts.js';

const NO_PASSWORD_CONFIGURED =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?';
const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';
const HELLO_NEEDS_AUTHENTICATION =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time';

/** After a wrong password it replies with an error, logs the failure and returns false. */
function authenticate(client: Client, username: string, password: string): boolean {
  const { acl } = client.server;
  const user = acl.authenticate(username, password);
  if (user === null) {
    acl.recordFailedAuthentication(client, username);
    client.reply.error(WRONG_PASSWORD);
    return false;
  }
  client.authenticateAs(user);
  return true;
}

function auth(client: Client, request: Request): void {
  const args = request.texts();
  if (args.length > 3) return client.reply.error(SYNTAX_ERROR);
  client.hideArgument(1);
  if (args.length === 3) client.hideArgument(2);
  const { defaultUser } = client.server.acl;
  if (args.length === 2 && defaultUser.noPassword && !client.server.ports.administration.isOpenToClients)
    return client.reply.error(NO_PASSWORD_CONFIGURED);
  const [username, password] = args.length === 2 ? [defaultUser.name, args[1]] : [args[1], args[2]];
  if (authenticate(client, username, password)) client.reply.ok();
}

/** The options of HELLO. When an option is repeated, the last one counts. */
interface HelloOptions {
  credentials: { readonly username: string; readonly password: string } | null;
  name: string | null;
}

/** Reads the options after the protocol version; null after an error reply. */
function helloOptions(client: Client, args: string[]): HelloOptions | null {
  const options: HelloOptions = { credentials: null, name: null };
  for (let i = 2; i < args.length; i++) {
    const following = args.length - 1 - i;
    if (isWord(args[i], 'auth') && following >= 2) {
      client.hideArgument(i + 1);
      client.hideArgument(i + 2);
      options.credentials = { username: args[i + 1], password: args[i + 2] };
      i += 2;
    } else if (isWord(args[i], 'setname') && following >= 1) {
      const name = args[++i];
      const problem = nameProblem('Client names', name);
      if (problem !== null) {
        client.reply.error(problem);
        return null;
      }
      options.name = name;
    } else {
      client.reply.error(`ERR Syntax error in HELLO option '${args[i]}'`);
      return null;
    }
  }
  return options;
}

function hello(client: Client, request: Request): void {
  const args = request.texts();
  const { reply } = client;
  const version = args.length > 1 ? parseInteger(args[1]) : reply.protocol;
  if (Number.isNaN(version)) return reply.error('ERR Protocol version is not an integer or out of range');
  if (version !== 2 && version !== 3) return reply.error('NOPROTO unsupported protocol version');
  const options = helloOptions(client, args);
  if (options === null) return;
  const { credentials, name } = options;
  if (credentials !== null && !authenticate(client, credentials.username, credentials.password)) return;
  if (!client.authenticated) return reply.error(HELLO_NEEDS_AUTHENTICATION);
  if (name !== null) client.name = name;
  reply.protocol = version;
  writeGreeting(client);
}

function writeGreeting(client: Client): void {
  const { reply, server } = client;
  writeMap(reply, {
    server: 'redis',
    version: server.config.values['reported-redis-version'],
    proto: reply.protocol,
    id: client.id,
    mode: server.mode,
    role: server.mode === 'sentinel' ? undefined : server.role,
    modules: () => reply.arrayHeader(0),
  });
}

function ping(client: Client, request: Request): void {
  const { reply } = client;
  if (request.count > 2) {
    reply.error(wrongArgumentCount('ping'));
  } else if (client.subscriptions !== null && reply.protocol === 2) {
    // In RESP2 a subscriber can receive only arrays.
    reply.arrayHeader(2);
    reply.bulk('pong');
    reply.bulk(request.count === 1 ? '' : request.text(1));
  } else if (request.count === 1) {
    reply.simple('PONG');
  } else {
    reply.bulk(request.text(1));
  }
}

function quit(client: Client): void {
  client.reply.ok();
  client.closeAfterReply = true;
}

function reset(client: Client): void {
  const { server, reply } = client;
  if (client.kind !== 'normal' && client.kind !== 'pubsub')
    return reply.error('ERR can only reset normal client connections');
  server.monitors.delete(client);
  client.isMonitor = false;
  server.discardTransaction(client);
  server.pubsub.release(client);
  client.database = server.keyspace.databases[0];
  client.isReadOnlyMode = false;
  client.isAsking = false;
  client.noEvict = false;
  client.noTouch = false;
  client.server.tracking.disable(client);
  client.replyMode = 'on';
  client.name = '';
  client.forgetAuthentication();
  reply.protocol = 2;
  reply.simple('RESET');
}

function select(client: Client, request: Request): void {
  const { server, reply } = client;
  const index = integerArgument(client, request.text(1));
  if (Number.isNaN(index)) return;
  client.isSelectRefused = server.mode === 'cluster' && index !== 0;
  if (client.isSelectRefused) return reply.error('ERR SELECT is not allowed in cluster mode');
  const database = server.keyspace.databases[index];
  if (database === undefined) return reply.error(DATABASE_OUT_OF_RANGE);
  client.database = database;
  reply.ok();
}

const ANY_TIME: readonly CommandFlag[] = ['loading', 'stale', 'fast'];
const WITHOUT_AUTHENTICATION: readonly CommandFlag[] = [
  'noscript',
  'loading',
  'stale',
  'fast',
  'no_auth',
  'allow_busy',
];

export const authCommand: CommandSpec = {
  name: 'auth',
  syntax: '[username^6.0.0] password',
  summary: 'Authenticates the connection.',
  since: '1.0.0',
  changes: ['6.0.0 a user beside the password'],
  group: 'connection',
  complexity: 'O(N) in the passwords of the user',
  arity: -2,
  flags: WITHOUT_AUTHENTICATION,
  handler: auth,
};

export const helloCommand: CommandSpec = {
  name: 'hello',
  syntax: '[arguments{protover:integer [AUTH=auth{username password}] [SETNAME=clientname]}]',
  summary: 'Greets the server: chooses the protocol, authenticates, names the connection.',
  since: '6.0.0',
  changes: ['6.2.0 no argument needed: the reply describes the connection'],
  group: 'connection',
  complexity: 'O(1)',
  arity: -1,
  flags: WITHOUT_AUTHENTICATION,
  handler: hello,
};

export const pingCommand: CommandSpec = {
  name: 'ping',
  syntax: '[message]',
  summary: 'Asks whether the server answers.',
  since: '1.0.0',
  group: 'connection',
  complexity: 'O(1)',
  arity: -1,
  flags: ['fast'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  handler: ping,
};

export const connectionCommands: readonly CommandSpec[] = [
  authCommand,
  helloCommand,
  pingCommand,
  {
    name: 'echo',
    syntax: 'message',
    summary: 'Returns its argument.',
    since: '1.0.0',
    group: 'connection',
    complexity: 'O(1)',
    arity: 2,
    flags: ANY_TIME,
    handler: (client, request) => client.reply.bulk(request.text(1)),
  },
  {
    name: 'quit',
    summary: 'Closes the connection.',
    since: '1.0.0',
    group: 'connection',
    complexity: 'O(1)',
    arity: -1,
    flags: WITHOUT_AUTHENTICATION,
    deprecatedSince: '7.2.0',
    replacedBy: 'closing the connection',
    handler: quit,
  },
  {
    name: 'reset',
    summary: 'Makes the connection as if it were new.',
    since: '6.2.0',
    group: 'connection',
    complexity: 'O(1)',
    arity: 1,
    flags: WITHOUT_AUTHENTICATION,
    handler: reset,
  },
  {
    name: 'select',
    syntax: 'index:integer',
    summary: 'Changes the selected database.',
    since: '1.0.0',
    group: 'connection',
    complexity: 'O(1)',
    arity: 2,
    flags: ANY_TIME,
    handler: select,
  },
];
