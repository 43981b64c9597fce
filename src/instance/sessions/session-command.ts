/**
 * SESSION: the command that a proxy sends to a master. docs/internals/failover.md explains sessions, shared links, fences and the message
 * backlog. A subcommand replies `OK` unless this list says otherwise.
 *
 * Sessions. A session belongs to the user who logged in. The other commands after OPEN have the numbers 1, 2, 3 and so on. After the
 * replies to writes the master sends the line `@<count of the session's writes>`.
 *
 * - `VERSION 3`: must come before OPEN. A session of this version has reply tags, references, `?` for a command that can be sent again,
 *   and a bulk error for a script that was refused without an effect.
 * - `OPEN`: replies with a token and the connection's id.
 * - `CONFIRM number`: the master drops the replies up to this command. No reply.
 * - `END`: the master drops the session of this connection. No reply.
 * - `RESUME token number`: replies with the last command that ran, the count of writes, and the replies after command `number`; or
 *   with `NOSESSION`.
 * - `FORGET token`: the master drops a session that has no connection.
 *
 * Links.
 *
 * - `LINKS id ...`: replies for each connection with `waiting`, `waiting queued` (in the run queue), `open <bytes received>`, `gone` or
 *   `dismissed <reason>`.
 * - `SHARES version`: tells whether SHARE would succeed. Frames have the version 2.
 * - `SHARE version name [run-id]`: frames follow in both directions. The name is a random token. Another process replies `WRONGNODE`.
 * - `JOIN name index`: frames of subflow 1 or 2 of that link follow.
 * - `UNSHARE name`: the server closes that link and its clients, if it still has them.
 * - `WATCH address count [MASTER]`: this connection of the client at `address` gets the notices of running-command-reporter.ts, and its next `count`
 *   commands are announced. With `MASTER` a replica of a durable group refuses its reads, because the proxy has missed a change of roles.
 *
 * Clusters.
 *
 * - `FENCE mark node-id`: opens this connection's fence, and its redirections end with the mark. Another node replies `WRONGNODE`.
 * - `SHARDS 1`: tells whether the node guards scripts and knows `SCAN SLOTS`.
 *
 * Messages.
 *
 * - `LISTEN [PAUSED]`: this connection gets the notices of base/resp/pubsub-control-lines.ts. With `PAUSED` it gets no message before REPLAY.
 * - `CHECKPOINT id mark number`: the connection with this id and this mark of its fence gets the notice `@&number`.
 * - `REPLAY place count`: sends the messages after that position for the current subscriptions, without the first `count`, and then
 *   `OK`; or replies `NOMESSAGES` with the reason.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandFlag, CommandHandler, CommandSpec } from '../../engine/server/dispatch/command.js';
import { FRAME_VERSION } from '../../base/multiplexing/frames.js';
import { SUBFLOW_COUNT } from '../../base/multiplexing/subflow.js';
import { MIN_PROTOCOL_VERSION, versionRefusal } from '../../failover/protocol-version.js';
import { notifyCheckpoint } from './messages/proxy-subscribers.js';
import type { Sessions } from './sessions.js';
import { formatToken, parseToken } from './session-token.js';
import type { Clients } from '../../engine/server/clients/clients.js';

const SESSION_VERSION = 3;
const OLD_PROXY = `OLDRELEASE This proxy ${versionRefusal(MIN_PROTOCOL_VERSION - 1)}`;
const INVALID_TOKEN = 'ERR invalid session token';
const NOAUTH = 'NOAUTH Authentication required.';
const WRONG_NODE = 'WRONGNODE This is not the node that the proxy expects';
const ADDRESS = /^[\w.:%[\]-]{1,64}$/;
const MARK = /^\w{1,64}$/;
/** The limit keeps the count of suspect commands a small integer for V8. */
const MAX_SUSPECT_COMMANDS = 2 ** 30 - 1;
/** With `no_auth` ACL rules do not apply, so every user can have sessions. The handlers check the login instead. */
const FLAGS: readonly CommandFlag[] = ['no_auth', 'noscript', 'no_multi', 'skip_monitor', 'skip_slowlog'];
/** A client of a proxy must reach a server in any state, for example with SCRIPT KILL. */
const LINK_FLAGS: readonly CommandFlag[] = [...FLAGS, 'loading', 'stale', 'allow_busy'];

export function sessionCommand(sessions: Sessions): CommandSpec {
  const subcommands: CommandSpec[] = [
    subcommand(
      'open',
      'Numbers the following commands and keeps their replies.',
      2,
      ['may_replicate'],
      (client) => open(sessions, client),
    ),
    // With `may_replicate` the reply waits for the replicas of a durable group, and for the end of a switchover.
    subcommand('resume', 'Stops a session and tells its outcome.', 4, ['may_replicate'], (client, request) =>
      resume(sessions, client, request),
    ),
    subcommand('forget', 'Drops a session whose outcome the proxy knows.', 3, [], (client, request) =>
      forget(sessions, client, request),
    ),
    subcommand(
      'version',
      'Chooses the version of the sessions of this connection.',
      3,
      [],
      (client, request) => chooseVersion(sessions, client, request),
    ),
    {
      ...declare('links', 'Tells the state of connections by their ids.', -3, [...FLAGS, 'loading', 'stale']),
      handler: links,
    },
    {
      ...declare('shares', 'Tells whether this connection could become a shared link.', 3, LINK_FLAGS),
      handler: shares,
    },
    {
      ...declare('share', 'Makes this connection a link for many clients.', -4, LINK_FLAGS),
      handler: share,
    },
    {
      ...declare('join', 'Adds this connection to a shared link.', 4, LINK_FLAGS),
      handler: join,
    },
    {
      ...declare('unshare', 'Ends a shared link that its proxy has given up.', 3, LINK_FLAGS),
      handler: unshare,
    },
    {
      ...declare('watch', 'Asks for notices about the commands that may stall this server.', -4, [
        ...FLAGS,
        'loading',
        'stale',
        'allow_busy',
      ]),
      handler: watch,
    },
    {
      ...declare('fence', 'Refuses the commands that follow a redirection.', 4, LINK_FLAGS),
      handler: fence,
    },
    {
      ...declare('listen', "Asks for the positions of this connection's messages.", -2, LINK_FLAGS),
      handler: listen,
    },
    subcommand('checkpoint', 'Puts a notice behind the messages of another connection.', 5, [], checkpoint),
    subcommand('replay', 'Replays the messages after a position.', 4, ['may_replicate'], (client, request) =>
      replay(sessions, client, request),
    ),
    {
      ...declare(
        'shards',
        "Tells whether this node guards the scripts of a proxy's clients, and scans by slot.",
        3,
        LINK_FLAGS,
      ),
      handler: ({ reply }, request) =>
        request.safeInteger(2) === 1
          ? reply.ok()
          : reply.error('ERR unknown version of the rules for shards'),
    },
    subcommand('confirm', 'Drops the replies that the proxy has received.', 3, [], refuseConfirmOrEnd),
    subcommand('end', 'Drops the session of this connection.', 2, [], refuseConfirmOrEnd),
  ];
  return {
    ...declare('session', 'Lets a proxy learn the outcome of its commands after a failover.', -2, []),
    subcommands: subcommands.map((spec) => asProxyCommand(sessions, spec)),
  };
}

/** Wraps a handler so that the command is not counted as an application's command. */
function asProxyCommand(sessions: Sessions, spec: CommandSpec): CommandSpec {
  return {
    ...spec,
    handler: (client, request) => {
      spec.handler!(client, request);
      sessions.server.clients.applications.onProxyCommand(client);
    },
  };
}

function declare(name: string, summary: string, arity: number, flags: readonly CommandFlag[]): CommandSpec {
  return { name, summary, since: '7.2.0', group: 'connection', arity, flags };
}

function subcommand(
  name: string,
  summary: string,
  arity: number,
  flags: readonly CommandFlag[],
  handler: CommandHandler,
): CommandSpec {
  return {
    ...declare(name, summary, arity, [...FLAGS, ...flags]),
    handler: (client, request) => {
      const { server, reply } = client;
      if (!client.authenticated && !server.acl.defaultUser.isOpen) reply.error(NOAUTH);
      else if (server.role === 'replica')
        reply.error("READONLY You can't write against a read only replica.");
      else handler(client, request);
    },
  };
}

function open(sessions: Sessions, client: Client): void {
  if (client.session !== null || (client.kind !== 'normal' && client.kind !== 'pubsub'))
    return client.reply.error('ERR This connection cannot open another session');
  const { reply } = client;
  if (!sessions.versionedClients.has(client)) return reply.error(OLD_PROXY);
  const token = sessions.open(client);
  if (token === null) return reply.error("OOM No room for a session within 'session-max-memory'.");
  reply.arrayHeader(2);
  reply.bulk(formatToken(token));
  // The proxy needs the connection's id for CLIENT UNBLOCK, and a later CLIENT ID would get a sequence number.
  reply.integer(client.id);
}

function chooseVersion(sessions: Sessions, client: Client, request: Request): void {
  const version = request.safeInteger(2);
  if (version !== SESSION_VERSION)
    return client.reply.error(version < SESSION_VERSION ? OLD_PROXY : 'ERR unknown version of sessions');
  sessions.versionedClients.add(client);
  client.reply.ok();
}

function links({ server, reply, needsAuthentication }: Client, request: Request): void {
  if (needsAuthentication) return reply.error(NOAUTH);
  reply.arrayHeader(request.count - 2);
  for (let index = 2; index < request.count; index++)
    reply.bulk(linkStateOf(server.clients, request.safeInteger(index)));
}

function shareRefusal(client: Client, version: number): string | null {
  if (client.needsAuthentication) return NOAUTH;
  if (version === FRAME_VERSION) return client.server.proxyLinks.refusalFor(client);
  return version < FRAME_VERSION ? OLD_PROXY : 'ERR unknown version of frames';
}

function shares(client: Client, request: Request): void {
  const refusal = shareRefusal(client, request.safeInteger(2));
  if (refusal === null) client.reply.ok();
  else client.reply.error(refusal);
}

function share(client: Client, request: Request): void {
  const name = request.text(3);
  if (!MARK.test(name) || request.count > 5) return client.reply.error('ERR syntax error');
  if (request.count === 5 && request.text(4) !== client.server.runId) return client.reply.error(WRONG_NODE);
  const refusal = shareRefusal(client, request.safeInteger(2));
  if (refusal !== null) return client.reply.error(refusal);
  client.reply.ok();
  client.server.proxyLinks.share(client, name);
}

function join(client: Client, request: Request): void {
  const { reply, server } = client;
  const index = request.safeInteger(3);
  const refusal = client.needsAuthentication ? NOAUTH : server.proxyLinks.refusalFor(client);
  if (refusal !== null) reply.error(refusal);
  else if (!(index > 0 && index < SUBFLOW_COUNT)) reply.error('ERR syntax error');
  else if (server.proxyLinks.join(client, request.text(2), index)) reply.ok();
  else reply.error('ERR No such link');
}

/** SESSION UNSHARE needs no ACL permission, because only the proxy knows the link's name. */
function unshare({ server, reply, needsAuthentication }: Client, request: Request): void {
  if (needsAuthentication) return reply.error(NOAUTH);
  reply.ok();
  server.proxyLinks.unshare(request.text(2));
}

/** SESSION WATCH needs no login, because it precedes the client's own login, and changes only this connection. */
function watch(client: Client, request: Request): void {
  const address = request.text(2);
  const suspects = request.safeInteger(3);
  const expectsMaster = request.count === 5 && request.isWord(4, 'master');
  if (!ADDRESS.test(address) || !(suspects >= 0) || (request.count > 4 && !expectsMaster))
    return client.reply.error('ERR syntax error');
  client.expectsMaster = expectsMaster;
  client.proxiedAddress = address;
  client.suspectCommands = Math.min(suspects, MAX_SUSPECT_COMMANDS);
  client.label = null;
  client.reply.ok();
}

/** Like WATCH, SESSION FENCE needs no login. */
function fence(client: Client, request: Request): void {
  const mark = request.text(2);
  if (!MARK.test(mark)) return client.reply.error('ERR syntax error');
  if (request.text(3) !== client.server.ports.cluster?.slotRules.nodeId)
    return client.reply.error(WRONG_NODE);
  client.fence = { mark, isClosed: false };
  client.reply.ok();
}

/** Like WATCH, SESSION LISTEN needs no login. */
function listen(client: Client, request: Request): void {
  const isPaused = request.count === 3 && request.isWord(2, 'paused');
  if (request.count > 2 && !isPaused) return client.reply.error('ERR syntax error');
  client.listener = { isPaused, position: '', rank: '' };
  client.reply.ok();
}

/** SESSION CHECKPOINT needs no ACL permission, because only the proxy knows the fence mark of its connections. */
function checkpoint(client: Client, request: Request): void {
  const { server, reply } = client;
  const subscriber = server.clients.find(request.safeInteger(2));
  const number = request.safeInteger(4);
  if (!(number >= 0)) return reply.error('ERR value is not an integer or out of range');
  if (subscriber === client || subscriber?.fence?.mark !== request.text(3))
    return reply.error('ERR No such client');
  notifyCheckpoint(subscriber, number);
  reply.ok();
}

function replay({ messages }: Sessions, client: Client, request: Request): void {
  const deliveredCount = request.safeInteger(3);
  if (!(deliveredCount >= 0)) return client.reply.error('ERR value is not an integer or out of range');
  const problem = messages.replay(client, request.text(2), deliveredCount);
  if (problem === null) client.reply.ok();
  else client.reply.error(`NOMESSAGES ${problem}`);
}

function resume(sessions: Sessions, client: Client, request: Request): void {
  const { reply } = client;
  const token = parseToken(request.text(2));
  const received = request.safeInteger(3);
  if (token === null) return reply.error(INVALID_TOKEN);
  if (!(received >= 0)) return reply.error('ERR value is not an integer or out of range');
  if (client.session !== null) return reply.error('ERR A connection with a session cannot resume one');
  const outcome = sessions.resume(client, token, received);
  if (outcome === null)
    return reply.error('NOSESSION No such session. Its commands may or may not have run.');
  reply.arrayHeader(3);
  reply.integer(outcome.last);
  reply.integer(outcome.writes);
  reply.arrayHeader(outcome.replies.length);
  for (const bytes of outcome.replies) reply.bulkBuffer(bytes);
}

function forget(sessions: Sessions, client: Client, request: Request): void {
  const token = parseToken(request.text(2));
  if (token === null) return client.reply.error(INVALID_TOKEN);
  sessions.forget(client, token);
  client.reply.ok();
}

/** A valid CONFIRM or END on a connection with a session does not get here (session-recorder.ts). */
function refuseConfirmOrEnd({ reply, session }: Client): void {
  reply.error(
    session === null ? 'ERR This connection has no session' : 'ERR value is not an integer or out of range',
  );
}

/** Describes the state of a connection at the server, for a proxy that receives nothing on it or has lost it. */
function linkStateOf(clients: Clients, id: number): string {
  const reason = clients.dismissalOf(id);
  if (reason !== undefined) return `dismissed ${reason}`;
  const client = clients.find(id);
  if (client === undefined) return 'gone';
  if (client.waitList !== null) return 'waiting queued';
  const holdsReplies = client.heldBytes > 0 || (client.reply.pendingBytes > 0 && !client.isStalled);
  const isWaiting = client.blocked !== null || client.postponed !== null || holdsReplies;
  return isWaiting ? 'waiting' : `open ${client.totalBytesIn}`;
}
