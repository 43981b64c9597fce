/**
 * The CLIENT subcommands that change state: settings of the sender's connection, pauses, and the end of
 * another client's wait.
 */
import type { Request } from '../../../base/resp/request.js';
import { isWord } from '../../../base/resp/ascii.js';
import type { Client } from '../../server/clients/client.js';
import { addressOf } from '../../server/clients/clients.js';
import { integerArgument, timeoutMsArgument } from '../arguments.js';
import { nameProblem } from '../client-name.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { subcommandError } from '../subcommand-error.js';

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';

export function setName(client: Client, request: Request): void {
  const problem = nameProblem('Client names', request.text(2));
  if (problem !== null) return client.reply.error(problem);
  client.name = request.text(2);
  client.reply.ok();
}

export function getName(client: Client): void {
  if (client.name === '') client.reply.nullBulk();
  else client.reply.bulk(client.name);
}

export function setInfo(client: Client, request: Request): void {
  const [, , attribute, value] = request.texts();
  const isName = isWord(attribute, 'lib-name');
  if (!isName && !isWord(attribute, 'lib-ver'))
    return client.reply.error(`ERR Unrecognized option '${attribute}'`);
  const problem = nameProblem(isName ? 'lib-name' : 'lib-ver', value);
  if (problem !== null) return client.reply.error(problem);
  if (isName) client.libraryName = value;
  else client.libraryVersion = value;
  client.reply.ok();
}

/** Unknown capabilities are accepted, because a client names all that it has. */
export function setCapabilities(client: Client, request: Request): void {
  if (request.texts(2).some((word) => isWord(word, 'redirect'))) client.followsRedirects = true;
  client.reply.ok();
}

/** Only ON gets a reply. */
export function setReplyMode(client: Client, request: Request): void {
  if (isWord(request.text(2), 'on')) {
    client.replyMode = 'on';
    client.reply.ok();
  } else if (isWord(request.text(2), 'off')) {
    client.replyMode = 'off';
  } else if (isWord(request.text(2), 'skip')) {
    if (client.replyMode !== 'off') client.replyMode = 'skip-next';
  } else {
    client.reply.error(SYNTAX_ERROR);
  }
}

/** True for `on`, false for `off`; null after a syntax error. */
function readSwitch(client: Client, word: string): boolean | null {
  if (isWord(word, 'on')) return true;
  if (isWord(word, 'off')) return false;
  client.reply.error(SYNTAX_ERROR);
  return null;
}

export function setNoEvict(client: Client, request: Request): void {
  const enabled = readSwitch(client, request.text(2));
  if (enabled === null) return;
  client.noEvict = enabled;
  client.reply.ok();
}

export function setNoTouch(client: Client, request: Request): void {
  const enabled = readSwitch(client, request.text(2));
  if (enabled === null) return;
  client.noTouch = enabled;
  client.reply.ok();
}

export function pauseClients(client: Client, request: Request): void {
  const args = request.texts();
  const { server, reply } = client;
  const [, , timeout, mode] = args;
  const writesOnly = mode !== undefined && isWord(mode, 'write');
  if (args.length > 4) return reply.error(subcommandError('client', args[1]));
  if (mode !== undefined && !writesOnly && !isWord(mode, 'all'))
    return reply.error('ERR CLIENT PAUSE mode must be WRITE or ALL');
  const timeoutMs = timeoutMsArgument(client, timeout);
  if (Number.isNaN(timeoutMs)) return;
  const maxMs = server.ports.replication.maxPauseMs();
  if (timeoutMs > maxMs) {
    server.log.warning(
      `CLIENT PAUSE from ${addressOf(client.connection, 'remote')} will end after ${maxMs} ms, because the durable group needs this server.`,
    );
  }
  server.pause.begin('client', Math.min(timeoutMs, maxMs), writesOnly);
  reply.ok();
}

export function unpauseClients(client: Client): void {
  client.server.pause.end('client');
  client.reply.ok();
}

export function unblockClient(client: Client, request: Request): void {
  const args = request.texts();
  const { server, reply } = client;
  const [, , idText, reason] = args;
  const withError = reason !== undefined && isWord(reason, 'error');
  if (args.length > 4) return reply.error(subcommandError('client', args[1]));
  if (reason !== undefined && !withError && !isWord(reason, 'timeout'))
    return reply.error('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  const id = integerArgument(client, idText);
  if (Number.isNaN(id)) return;
  const target = server.clients.find(id);
  if (target === undefined || target.blocked === null || target.blocked.onTimeout === null) {
    reply.integer(0);
    return;
  }
  server.blocking.unblock(target, withError ? UNBLOCKED : null);
  reply.integer(1);
}
