/** CLIENT LIST, INFO and KILL: shows and closes connections. */
import type { Request } from '../../../base/resp/request.js';
import { isWord } from '../../../base/resp/ascii.js';
import type { Client } from '../../server/clients/client.js';
import { addressOf } from '../../server/clients/clients.js';
import { parseInteger } from '../arguments.js';
import { isFilterName, readFilters } from './filters.js';

export function listClients(client: Client, request: Request): void {
  if (request.count === 3 && request.isWord(2, 'sources'))
    return client.reply.verbatim('txt', client.server.clients.sources.describe());
  const selected = selectedClients(client, request.texts());
  if (typeof selected === 'string') return client.reply.error(selected);
  const { clients } = client.server;
  client.reply.verbatim('txt', selected.map((other) => `${clients.describe(other)}\n`).join(''));
}

function selectedClients(client: Client, args: string[]): Client[] | string {
  const { clients } = client.server;
  if (args.length > 3 && isWord(args[2], 'id') && !args.slice(3).some(isFilterName)) {
    // With the ID option, Redis lists the clients in the order of the ids.
    const selected: Client[] = [];
    for (const text of args.slice(3)) {
      const id = parseInteger(text);
      if (Number.isNaN(id)) return 'ERR Invalid client ID';
      const other = clients.find(id);
      if (other !== undefined && isVisibleTo(client, other, true)) selected.push(other);
    }
    return selected;
  }
  const matches = readFilters(client, args.slice(2), false);
  return typeof matches === 'string' ? matches : visibleClients(client, args).filter(matches);
}

function visibleClients(viewer: Client, args: readonly string[]): Client[] {
  const isNamed = args.some((word) => /^(?:type|id|addr)$/i.test(word));
  return [...viewer.server.clients.all()].filter((other) => isVisibleTo(viewer, other, isNamed));
}

/**
 * A group's internal connections are hidden. An operator sees only those of replication, and only when a filter names their type, id or
 * address.
 */
function isVisibleTo(viewer: Client, other: Client, isNamed: boolean): boolean {
  if (viewer.isHidden || !viewer.server.clients.internalTraffic.has(other)) return true;
  return isNamed && (other.kind === 'replica' || other.kind === 'master');
}

export function showClient(client: Client): void {
  client.reply.verbatim('txt', `${client.server.clients.describe(client)}\n`);
}

export function killClients(client: Client, request: Request): void {
  const args = request.texts();
  if (args.length === 3) {
    killByAddress(client, args[2]);
    return;
  }
  const matches = readFilters(client, args.slice(2), true);
  if (typeof matches === 'string') return client.reply.error(matches);
  // Sentinels disconnect all clients of a type so that they look up the master again. A proxy does that lookup for its clients.
  const isByType = args.every((word, at) => at < 2 || at % 2 === 1 || /^(?:type|skipme)$/i.test(word));
  let killed = 0;
  const { replication } = client.server.ports;
  for (const other of visibleClients(client, args)) {
    if (!matches(other) || (isByType && replication.sparesFromKill(client, other))) continue;
    kill(client, other, isByType);
    killed++;
  }
  client.reply.integer(killed);
}

/** The old form of CLIENT KILL, which takes only an address. */
function killByAddress(client: Client, address: string): void {
  for (const other of [...client.server.clients.all()]) {
    if (addressOf(other.connection, 'remote') !== address || !isVisibleTo(client, other, true)) continue;
    kill(client, other, false);
    client.reply.ok();
    return;
  }
  client.reply.error('ERR No such client');
}

/** A client that kills itself gets its reply first. */
function kill(sender: Client, target: Client, isByType: boolean): void {
  if (!isByType) sender.server.clients.dismiss(target, 'CLIENT KILL', target === sender);
  else if (target === sender) target.closeAfterReply = true;
  else target.close();
}
