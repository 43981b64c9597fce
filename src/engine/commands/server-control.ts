/** Commands about the server as a whole: SHUTDOWN, MONITOR, TIME, LOLWUT. */
import { SHUTDOWN_OPTIONS } from '../../base/config/special-directive-types.js';
import { REDIS_VERSION, VEDETTE_VERSION } from '../../base/config/version.js';
import type { Request } from '../../base/resp/request.js';
import { isWord } from '../../base/resp/ascii.js';
import type { Client } from '../server/clients/client.js';
import type { CommandSpec } from '../server/dispatch/command.js';
import { shutdownOptionsOf, type ShutdownOptions } from '../server/shutdown.js';
import { wallMicroseconds } from '../server/statistics/wall-clock.js';
import { SYNTAX_ERROR } from './error-texts.js';

function readShutdown(args: readonly string[]): ShutdownOptions | 'abort' | null {
  const words = args.slice(1);
  if (words.length > 0 && words.every((word) => isWord(word, 'abort'))) return 'abort';
  const options = words.flatMap((word) => SHUTDOWN_OPTIONS.filter((known) => isWord(word, known)));
  if (options.length < words.length || (options.includes('save') && options.includes('nosave'))) return null;
  return shutdownOptionsOf(options);
}

/** The client is blocked, and gets a reply only if the shutdown fails. */
function shutdown(client: Client, request: Request): void {
  const { server, reply } = client;
  const requested = readShutdown(request.texts());
  if (requested === null) return reply.error(SYNTAX_ERROR);
  if (requested === 'abort') {
    if (server.shutdown.abort()) reply.ok();
    else reply.error('ERR No shutdown in progress.');
    return;
  }
  if (server.suspension.isActive) {
    if (requested.save !== 'nosave') return reply.error(server.suspension.busyText);
  } else if (!requested.now && server.dispatcher.deniesBlocking) {
    return reply.error("ERR SHUTDOWN without NOW or ABORT isn't allowed for DENY BLOCKING client");
  }
  server.blocking.block(client, 0, null, () => undefined);
  server.shutdown.begin(requested, () => {
    if (client.closed || client.blocked === null) return;
    reply.error('ERR Errors trying to SHUTDOWN. Check logs.');
    server.blocking.release(client);
  });
}

function monitor(client: Client): void {
  if (client.kind === 'replica') return;
  if (client.server.dispatcher.deniesBlocking)
    return client.reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  client.isMonitor = true;
  client.server.monitors.add(client);
  client.reply.ok();
}

function time(client: Client): void {
  const { server } = client;
  // Within a transaction or a script, the time does not change.
  const isFrozen = server.dispatcher.deniesBlocking;
  const microseconds = isFrozen
    ? server.keyspace.nowMs * 1000
    : wallMicroseconds(server.platform.clock, server.expiryClock.nowMs());
  client.reply.arrayHeader(2);
  client.reply.bulk(String(Math.floor(microseconds / 1e6)));
  client.reply.bulk(String(microseconds % 1e6));
}

/** Draws a vedette (a mounted sentry) on a hill under random stars, and the version. */
function lolwut(client: Client): void {
  const { random } = client.server.platform;
  const sky = Array.from({ length: 3 }, () =>
    Array.from({ length: 40 }, () => (random.integer(9) === 0 ? '.' : ' ')).join(''),
  );
  const hill = [
    '                  o',
    '                 /|\\',
    '          _______/_\\_______',
    '  ___----/                 \\----___',
  ];
  const title = `Vedette ver. ${VEDETTE_VERSION}, Redis ver. ${REDIS_VERSION}`;
  client.reply.verbatim('txt', `${[...sky, ...hill, '', title].join('\n')}\n`);
}

export const shutdownCommand: CommandSpec = {
  name: 'shutdown',
  syntax:
    '[save-selector<NOSAVE|SAVE>] [NOW^7.0.0] [FORCE^7.0.0] [ABORT^7.0.0] [SAFE^9.0.0] [FAILOVER^9.0.0]',
  summary: 'Saves the dataset and stops the server.',
  since: '1.0.0',
  changes: ['7.0.0 the options `NOW`, `FORCE` and `ABORT`', '9.0.0 the options `SAFE` and `FAILOVER`'],
  group: 'server',
  complexity: 'O(N) in the keys when saving, otherwise O(1)',
  arity: -1,
  flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi', 'allow_busy'],
  handler: shutdown,
};

export const serverControlCommands: readonly CommandSpec[] = [
  shutdownCommand,
  {
    name: 'lolwut',
    syntax: '[VERSION=version:integer]',
    summary: 'Shows a picture and the version.',
    since: '5.0.0',
    group: 'server',
    arity: -1,
    flags: ['readonly', 'fast'],
    handler: lolwut,
  },
  {
    name: 'monitor',
    summary: 'Shows all commands as they are executed.',
    since: '1.0.0',
    group: 'server',
    arity: 1,
    flags: ['admin', 'noscript', 'loading', 'stale'],
    handler: monitor,
  },
  {
    name: 'time',
    summary: 'Returns the time of the server.',
    since: '2.6.0',
    group: 'server',
    complexity: 'O(1)',
    arity: 1,
    flags: ['loading', 'stale', 'fast'],
    tips: ['nondeterministic_output'],
    handler: time,
  },
];
