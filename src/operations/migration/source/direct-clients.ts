/** Lists the applications that are connected to the source itself, and so meet its fence. */
import { FORWARDER_NAME } from '../../../base/resp/migration-route.js';
import { INTERNAL_USER_PREFIX, OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import { printable } from '../../../client/printable-text.js';
import type { SourceConnections } from '../../backup/taking/source-connections.js';
import { queryServer } from './one-off-commands.js';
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

/** Resolves to null if a server does not list its clients. */
export async function directClientsOf(
  connector: SourceConnections,
  servers: readonly SourceServer[],
): Promise<DirectClients[] | null> {
  const lists = (
    await Promise.all(servers.map(({ address }) => queryServer(connector, address, [['CLIENT', 'LIST']])))
  ).flat();
  if (!lists.every((list) => typeof list === 'string')) return null;
  const clients = lists.flatMap((list) => list.split('\n').filter(Boolean).flatMap(applicationIn));
  return [...Map.groupBy(clients, (client) => JSON.stringify(client)).values()]
    .map((same) => ({ ...same[0], connections: same.length }))
    .sort((a, b) => b.connections - a.connections);
}

function applicationIn(line: string): Omit<DirectClients, 'connections'>[] {
  const field = (key: string): string => printable(new RegExp(` ${key}=(\\S*)`).exec(line)?.[1] ?? '');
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
