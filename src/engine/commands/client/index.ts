/** The declaration of the CLIENT command. A sentinel has all subcommands except those that concern keys. */
import type { Client } from '../../server/clients/client.js';
import type { CommandFlag, CommandHandler, CommandSpec } from '../../server/dispatch/command.js';
import { writeHelp } from '../help.js';
import { killClients, listClients, showClient } from './listing.js';
import {
  getName,
  pauseClients,
  setCapabilities,
  setInfo,
  setName,
  setNoEvict,
  setNoTouch,
  setReplyMode,
  unblockClient,
  unpauseClients,
} from './settings.js';
import { getRedirection, setCaching, setTracking, trackingInfo } from './tracking.js';

const FLAGS: readonly CommandFlag[] = ['noscript', 'loading', 'stale'];
const ADMIN_FLAGS: readonly CommandFlag[] = ['admin', ...FLAGS];

interface Details {
  readonly syntax?: string;
  readonly changes?: readonly string[];
  readonly complexity?: string;
  readonly flags?: readonly CommandFlag[];
  readonly tips?: readonly string[];
}

function subcommand(
  name: string,
  since: string,
  arity: number,
  summary: string,
  handler: CommandHandler,
  details: Details = {},
): CommandSpec {
  return {
    name,
    summary,
    since,
    group: 'connection',
    complexity: 'O(1)',
    arity,
    flags: FLAGS,
    ...details,
    handler,
  };
}

function help(client: Client): void {
  writeHelp(client, 'client', [
    ['CACHING (YES|NO)', 'Say whether what the next command reads is kept in the cache.'],
    [
      'CAPA <capability> [<capability> ...]',
      'With REDIRECT: let a replica send this connection to its master.',
    ],
    ['GETNAME', 'Show the name of this connection.'],
    ['GETREDIR', 'Show where the invalidation messages of this connection go.'],
    ['ID', 'Show the id of this connection.'],
    ['INFO', 'Show everything about this connection.'],
    ['KILL <ip:port>', 'Close a connection.'],
    [
      'KILL <option> <value> [<option> <value> ...]',
      'Close connections by ID, TYPE, USER, ADDR, LADDR, IP, NAME, FLAGS, LIB-NAME, LIB-VER, DB, CAPA, their NOT- forms, MAXAGE, IDLE; SKIPME.',
    ],
    ['LIST [<option> <value> ...]', 'Show connections. The options are those of KILL.'],
    ['NO-EVICT (ON|OFF)', 'Exempt this connection from client eviction.'],
    ['NO-TOUCH (ON|OFF)', 'Leave the access times of keys as they are.'],
    ['PAUSE <timeout> [WRITE|ALL]', 'Hold commands back for some milliseconds.'],
    ['REPLY (ON|OFF|SKIP)', 'Switch the replies to this connection on or off.'],
    ['SETINFO (LIB-NAME|LIB-VER) <value>', 'Say which library is at the other end.'],
    ['SETNAME <name>', 'Name this connection.'],
    [
      'TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...] [OPTIN] [OPTOUT] [NOLOOP]',
      'Get notified of changes to keys that this connection has read.',
    ],
    ['TRACKINGINFO', 'Show the state of client-side caching of this connection.'],
    ['UNBLOCK <id> [TIMEOUT|ERROR]', 'End the wait of a connection.'],
    ['UNPAUSE', 'End a pause.'],
  ]);
}

/** The filters of KILL and LIST that Redis 7.2 does not have, without their `NOT-` forms. */
const LATER_FILTERS = [
  '[MAXAGE=maxage:integer^7.4.0]',
  ...[
    'NAME=name',
    'IDLE=idle:integer',
    'FLAGS=flags',
    'LIB-NAME=lib-name',
    'LIB-VER=lib-ver',
    'DB=db:integer',
    'CAPA=capa',
    'IP=ip',
  ].map((filter) => `[${filter}^9.0.0]`),
];

const subcommandsOfSentinel: readonly CommandSpec[] = [
  subcommand('getname', '2.6.9', 2, 'Returns the name of the connection.', getName),
  subcommand('getredir', '6.0.0', 2, 'Returns where invalidation messages go.', getRedirection),
  subcommand('help', '5.0.0', 2, 'Describes the subcommands.', help, { flags: ['loading', 'stale'] }),
  subcommand('id', '5.0.0', 2, 'Returns the id of the connection.', (client) =>
    client.reply.integer(client.id),
  ),
  subcommand('info', '6.2.0', 2, 'Returns everything about the connection.', showClient, {
    tips: ['nondeterministic_output'],
  }),
  subcommand('kill', '2.4.0', -3, 'Closes connections.', killClients, {
    syntax: `filter<old-format/ip:port!2.8.12|new-format<[ID=client-id:integer...^2.8.12]|[TYPE=client-type<NORMAL|MASTER^3.2.0|SLAVE|REPLICA^5.0.0|PUBSUB>^2.8.12]|[USER=username]|[ADDR=addr/ip:port]|[LADDR=laddr/ip:port^6.2.0]|[SKIPME=skipme<YES|NO>]|${LATER_FILTERS.join('|')}>...>`,
    changes: [
      '2.8.12 selection by filters',
      '2.8.12 the filter `ID`',
      '3.2.0 `TYPE master`',
      '5.0.0 `TYPE replica`, beside the older `slave`',
      '6.2.0 the filter `LADDR`',
      '7.4.0 the filter `MAXAGE`',
      '9.0.0 further filters, their `NOT-` forms, and several ids',
    ],
    complexity: 'O(N) in the connections',
    flags: ADMIN_FLAGS,
  }),
  subcommand('list', '2.4.0', -2, 'Lists the connections.', listClients, {
    syntax: `[TYPE=client-type<NORMAL|MASTER|REPLICA|PUBSUB>^5.0.0] [ID=client-id:integer...^6.2.0] ${LATER_FILTERS.join(' ')}`,
    changes: [
      '2.8.12 the field `id`',
      '5.0.0 the filter `TYPE`',
      '6.0.0 the field `user`',
      '6.2.0 the fields `argv-mem`, `tot-mem`, `laddr` and `redir`, and the filter `ID`',
      '7.0.0 the fields `resp`, `multi-mem`, `rbs` and `rbp`',
      '7.0.3 the field `ssub`',
      '9.0.0 all filters of CLIENT KILL',
    ],
    complexity: 'O(N) in the connections',
    flags: ADMIN_FLAGS,
    tips: ['nondeterministic_output'],
  }),
  subcommand('no-evict', '7.0.0', 3, 'Exempts the connection from client eviction.', setNoEvict, {
    syntax: 'enabled<ON|OFF>',
    flags: ADMIN_FLAGS,
  }),
  subcommand('pause', '3.0.0', -3, 'Holds commands back for a time.', pauseClients, {
    syntax: 'timeout:integer [mode<WRITE|ALL>^6.2.0]',
    changes: ['6.2.0 the argument `mode`, to stop nothing but writes'],
    flags: ADMIN_FLAGS,
  }),
  subcommand('reply', '3.2.0', 3, 'Switches replies on or off.', setReplyMode, {
    syntax: 'action<ON|OFF|SKIP>',
  }),
  subcommand('setinfo', '7.2.0', 4, 'Says which library is at the other end.', setInfo, {
    syntax: 'attr<LIB-NAME=libname|LIB-VER=libver>',
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  }),
  subcommand('setname', '2.6.9', 3, 'Names the connection.', setName, {
    syntax: 'connection-name',
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
  }),
  subcommand('trackinginfo', '6.2.0', 2, 'Returns the state of client-side caching.', trackingInfo),
  subcommand('unblock', '5.0.0', -3, 'Ends the wait of a connection.', unblockClient, {
    syntax: 'client-id:integer [unblock-type<TIMEOUT|ERROR>]',
    complexity: 'O(log N) in the connections',
    flags: ADMIN_FLAGS,
  }),
  subcommand('unpause', '6.2.0', 2, 'Ends a pause.', unpauseClients, {
    complexity: 'O(N) in the clients held back',
    flags: ADMIN_FLAGS,
  }),
];

function clientCommandWith(subcommands: readonly CommandSpec[]): CommandSpec {
  return {
    name: 'client',
    summary: 'Shows and changes what concerns connections.',
    since: '2.4.0',
    group: 'connection',
    complexity: 'Depends on the subcommand',
    arity: -2,
    flags: [],
    subcommands,
  };
}

export const sentinelClientCommand = clientCommandWith(subcommandsOfSentinel);

export const clientCommand = clientCommandWith([
  ...subcommandsOfSentinel,
  subcommand('caching', '6.0.0', 3, 'Says whether the keys of the next command are tracked.', setCaching, {
    syntax: 'mode<YES|NO>',
  }),
  subcommand('capa', '8.0.0', -3, 'Tells the server what the client can handle.', setCapabilities, {
    syntax: 'capability...',
    flags: [...FLAGS, 'allow_busy'],
  }),
  subcommand('no-touch', '7.2.0', 3, 'Leaves the access times of keys as they are.', setNoTouch, {
    syntax: 'enabled<ON|OFF>',
  }),
  subcommand('tracking', '6.0.0', -3, 'Switches the tracking of keys on or off.', setTracking, {
    syntax:
      'status<ON|OFF> [REDIRECT=client-id:integer] [PREFIX...=prefix] [BCAST(BCAST)] [OPTIN(OPTIN)] [OPTOUT(OPTOUT)] [NOLOOP(NOLOOP)]',
    complexity: 'O(1), or O(N) in the prefixes',
  }),
]);
