/** The clients that are connected to the source itself, and so meet its fence. */
import { FORWARDER_NAME } from '../../../base/resp/migration-route.js';
import { INTERNAL_USER_PREFIX, OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import { printable } from '../../../client/printable-text.js';
import type { Args } from '../../backup/taking/source-connections.js';
import type { MigrationContext } from '../context.js';
import { isOldRedis } from './legacy-redis-versions.js';
import { queryServer, sendToEach } from './one-off-commands.js';
import type { SourceServer } from './source-server.js';

/** The client name of the connections of `vedette migrate`. */
export const MIGRATOR_NAME = 'vedette-migrate';
const OWN_NAMES = [MIGRATOR_NAME, FORWARDER_NAME, OBSERVER_NAME];

export interface DirectClients {
  readonly host: string;
  /** The client name, or else that of the library; empty without both. */
  readonly name: string;
  readonly user: string;
  readonly connections: number;
}

/** The value of a field in a client's line of CLIENT LIST. */
type ListedClient = (field: string) => string;

/** Resolves to null if a server does not list its clients. */
export async function directClientsOf(
  context: MigrationContext,
  servers: readonly SourceServer[],
): Promise<DirectClients[] | null> {
  const lists = await Promise.all(servers.map((server) => clientsAt(context, server)));
  if (!lists.every((list) => list !== null)) return null;
  const clients = lists.flat().flatMap(asApplication);
  return [...Map.groupBy(clients, (client) => JSON.stringify(client)).values()]
    .map((same) => ({ ...same[0], connections: same.length }))
    .sort((a, b) => b.connections - a.connections);
}

/**
 * Fails the clients that wait for an element or a message, because they have passed the fence before it was set. They would wait for ever,
 * or consume the elements that a rollback copies.
 */
export async function dismissWaitingClients(
  context: MigrationContext,
  servers: readonly SourceServer[],
): Promise<void> {
  const dismiss = async (server: SourceServer): Promise<void> => {
    const commands = (await clientsAt(context, server))?.flatMap((client) => dismissal(server, client));
    if (commands && (await sendToEach(context.source.servers, [server], () => commands)).length === 0) return;
    const text = `Blocked clients may go on waiting at ${server.name}, where CLIENT has failed. Restart them.`;
    context.onEvent({ event: 'warning', text });
  };
  await Promise.all(servers.map(dismiss));
}

async function clientsAt(
  { source }: MigrationContext,
  { address }: SourceServer,
): Promise<ListedClient[] | null> {
  const [list] = await queryServer(source.servers, address, [['CLIENT', 'LIST']]);
  if (typeof list !== 'string') return null;
  const lines = list.split('\n').filter(Boolean);
  return lines.map(
    (line) => (field) => printable(new RegExp(`(?:^| )${field}=(\\S*)`).exec(line)?.[1] ?? ''),
  );
}

function dismissal({ info }: SourceServer, field: ListedClient): Args[] {
  const flags = field('flags');
  if (flags.includes('b') && /^(b|xread)/.test(field('cmd')))
    return [['CLIENT', 'UNBLOCK', field('id'), 'ERROR']];
  // Later releases disconnect the subscribers that lose their channels.
  const isSubscriber = isOldRedis(info) && flags.includes('P') && !field('name').startsWith('sentinel-');
  return isSubscriber ? [['CLIENT', 'KILL', 'ID', field('id')]] : [];
}

function asApplication(field: ListedClient): Omit<DirectClients, 'connections'>[] {
  const [name, user] = [field('name'), field('user') || 'default'];
  const isInternal =
    /[SM]/.test(field('flags')) ||
    OWN_NAMES.includes(name) ||
    name.startsWith('sentinel-') ||
    user.startsWith(INTERNAL_USER_PREFIX) ||
    // A proxy's discovery, and the command that has asked for this list.
    /^(role|client(\|list)?)$/.test(field('cmd'));
  return isInternal
    ? []
    : [{ host: field('addr').replace(/:\d+$/, ''), name: name || field('lib-name'), user }];
}
