/** Finds every server of a source that accepts writes now, or could after a failover. Changes nothing. */
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { parseClusterNodes } from '../../../client/cluster-nodes.js';
import { fieldsOfValue, infoFields } from '../../../client/info.js';
import { fieldsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { REVISION_SECTION } from '../../../instance/administration/acl-and-config-origins.js';
import { FENCE } from '../../../instance/administration/unsafe-config-values.js';
import { sharedPoint } from '../../../replication/dataset/histories.js';
import { serverFactsIn } from '../../../replication/dataset/server-facts.js';
import type { SourceConnections } from '../../backup/taking/source-connections.js';
import { printable } from '../../../client/printable-text.js';
import { parseUsers } from './read-fence.js';
import { queryServer, type ServerProblem } from './one-off-commands.js';
import type { SourceServer } from './source-server.js';

export interface Inventory {
  /** All servers that were found, starting with the given masters. */
  readonly servers: readonly SourceServer[];
  /** The servers that are listed, but cannot be reached or identified. */
  readonly unreachable: readonly ServerProblem[];
  /** Sentences about servers that nothing lists any more. */
  readonly remarks: readonly string[];
}

export interface AddressHints {
  /** Servers that no master may list, such as disconnected replicas that a sentinel knows. */
  readonly listed?: readonly HostAndPort[];
  /** Addresses that may no longer belong to the source. */
  readonly remembered?: readonly HostAndPort[];
  /** The problems of an earlier inventory. Their addresses are not asked again. */
  readonly failed?: readonly ServerProblem[];
}

const QUERIES = [
  ['INFO'],
  ['INFO', REVISION_SECTION],
  ['CONFIG', 'GET', 'min-replicas-*'],
  ['CLUSTER', 'NODES'],
  ['ACL', 'LIST'],
  ['ACL', 'WHOAMI'],
  ['CONFIG', 'GET', 'aclfile'],
];

/** The links of backups and migrations announce this port. They can never be promoted. */
const FOLLOWER_PORT = -1;
const UNRELATED = 'the server at this address has no data of the source';

export async function takeInventory(
  connector: SourceConnections,
  masters: readonly HostAndPort[],
  { listed = [], remembered = [], failed = [] }: AddressHints = {},
): Promise<Inventory> {
  const search = new Search(connector, failed);
  await search.request(masters, 'master');
  if (search.servers.at(0)?.isManaged !== false)
    return { servers: search.servers, unreachable: [...search.problems.values()], remarks: [] };
  for (let count = 0; count < search.servers.length;) {
    count = search.servers.length;
    await search.request([...listed, ...search.servers.flatMap(peersOf)], 'listed');
    if (count < search.servers.length) continue;
    // In a cluster a replica's connection may come from an address that only its master can reach.
    if (search.servers[0].nodes.length === 0 || search.unaccountedCount > 0)
      await search.request(search.replicaEntries.filter(isValid), 'listed');
    if (count === search.servers.length) await search.request(remembered, 'remembered');
  }
  return { servers: search.servers, unreachable: search.unaccounted(listed), remarks: search.remarks };
}

class Search {
  readonly servers: SourceServer[] = [];
  readonly remarks: string[] = [];
  /** The problems by the address that was queried. */
  readonly problems: Map<string, ServerProblem>;
  private readonly found = new Map<string, SourceServer>();

  constructor(
    private readonly connector: SourceConnections,
    private readonly failed: readonly ServerProblem[],
  ) {
    this.problems = new Map(failed.map((error) => [formatAddress(error.address), error]));
  }

  get replicaEntries(): HostAndPort[] {
    return this.servers.flatMap(replicasOf);
  }

  /** How many more replicas are connected to the servers than were found. */
  get unaccountedCount(): number {
    return this.replicaEntries.length - this.servers.filter(isConnectedReplica).length;
  }

  async request(
    candidates: readonly HostAndPort[],
    candidate: 'master' | 'listed' | 'remembered',
  ): Promise<void> {
    const isNew = (name: string): boolean =>
      !this.found.has(name) && (candidate === 'master' || !this.problems.has(name));
    const addresses = [...new Map(candidates.map((each) => [formatAddress(each), each]))].filter(([name]) =>
      isNew(name),
    );
    const replies = await Promise.all(
      addresses.map(([, address]) => queryServer(this.connector, address, QUERIES)),
    );
    for (const [index, [name, address]] of addresses.entries()) {
      const [info] = replies[index];
      const server = serverOf(address, replies[index]);
      const same = this.servers.find((known) => areSame(known, server));
      const isRelated = candidate === 'master' || this.servers.some((known) => areRelated(known, server));
      const reason = info instanceof ReplyError ? printable(info.message) : isRelated ? null : UNRELATED;
      if (reason === null && same !== undefined && candidate !== 'master') this.found.set(name, same);
      else if (candidate === 'remembered') this.reconsider(server, reason);
      else if (reason === null) this.add(server);
      else this.problems.set(name, { address, reason });
    }
  }

  /** The listed addresses that lead to no distinct server. Behind NAT several addresses can lead to one, or to the master. */
  unaccounted(listed: readonly HostAndPort[]): ServerProblem[] {
    const claimed = new Set<SourceServer>();
    const unresolved = this.replicaEntries.flatMap((address): ServerProblem | [] => {
      const server = this.found.get(formatAddress(address));
      if (server?.info.get('role') === 'slave' && !claimed.has(server)) return (claimed.add(server), []);
      const reason = isValid(address)
        ? `a replica is listed with this address, which leads to ${server?.name ?? 'no server'} instead`
        : 'a replica has announced no port';
      return this.problems.get(formatAddress(address)) ?? { address, reason };
    });
    // A replica that was found at another address explains one entry.
    const spareCount = this.servers.filter((each) => isConnectedReplica(each) && !claimed.has(each)).length;
    const entries = new Set(this.replicaEntries.map(formatAddress));
    for (const address of [...listed, ...this.servers.flatMap(peersOf)])
      entries.delete(formatAddress(address));
    const others = [...this.problems].flatMap(([name, error]) => (entries.has(name) ? [] : error));
    const all = [
      ...this.failed,
      ...others,
      ...(unresolved.length > spareCount ? unresolved : []),
      ...this.unidentifiedNodes(),
    ];
    return [...new Map(all.map((error) => [formatAddress(error.address), error])).values()];
  }

  private unidentifiedNodes(): ServerProblem[] {
    const ids = new Set(this.servers.map(nodeIdOf));
    return this.servers
      .flatMap(({ nodes }) => nodes)
      .filter(({ id, flags }) => !ids.has(id) && !flags.has('handshake'))
      .map(({ id, address }) => {
        if (address === null)
          return { address: { host: `node-${id}`, port: 0 }, reason: 'it has no address' };
        const reason = `the cluster lists the node ${id} here, but another one answers`;
        return this.problems.get(formatAddress(address)) ?? { address, reason };
      });
  }

  /** A former replica that is a master now may serve other clients, so it is neither fenced nor ignored. */
  private reconsider(server: SourceServer, reason: string | null): void {
    const { name, address, info } = server;
    if (reason === null && info.get('role') !== 'master') return this.add(server);
    this.found.set(name, server);
    if (reason === null)
      this.problems.set(name, { address, reason: 'it was part of the source, and is a separate master now' });
    else if (reason !== UNRELATED)
      this.remarks.push(
        `${name} was a server of the source, and does not answer (${reason}). It must stay stopped.`,
      );
  }

  private add(server: SourceServer): void {
    this.servers.push(server);
    this.found.set(server.name, server);
  }
}

function nodeIdOf({ nodes }: Pick<SourceServer, 'nodes'>): string | undefined {
  return nodes.find(({ flags }) => flags.has('myself'))?.id;
}

export function isMaster({ info, nodes }: SourceServer): boolean {
  const myself = nodes.find(({ flags }) => flags.has('myself'));
  return info.has('role') ? info.get('role') === 'master' : (myself?.flags.has('master') ?? true);
}

export function describeProblems(problems: readonly ServerProblem[]): string {
  return problems.map(({ address, reason }) => `${formatAddress(address)} (${reason})`).join(', ');
}

function serverOf(address: HostAndPort, replies: readonly Reply[]): SourceServer {
  const [info, revision, config, nodes, users, login, aclFile] = replies;
  const [minReplicas, maxLag] = [FENCE[0], FENCE[2]].map((name) => fieldsOf(config)?.get(name));
  return {
    address,
    name: formatAddress(address),
    info: infoFields(info),
    settings: minReplicas === undefined || maxLag === undefined ? null : [minReplicas, maxLag],
    users: Array.isArray(users) && typeof login === 'string' ? parseUsers(users) : null,
    login: typeof login === 'string' ? login : '',
    hasAclFile: Boolean(fieldsOf(aclFile)?.get('aclfile')),
    nodes: typeof nodes === 'string' ? parseClusterNodes(nodes) : [],
    isManaged: infoFields(revision).has(REVISION_SECTION),
  };
}

/** Whether two addresses lead to one process. */
function areSame(known: SourceServer, other: SourceServer): boolean {
  const [id, otherId] = [known, other].map((server) => server.info.get('run_id') ?? nodeIdOf(server));
  return id !== undefined && id === otherId && nodeIdOf(known) === nodeIdOf(other);
}

function peersOf({ nodes }: SourceServer): HostAndPort[] {
  return nodes.flatMap(({ address, flags }) => (flags.has('myself') ? [] : (address ?? [])));
}

/** Valkey lists a replica twice while its snapshot has a channel of its own. */
function replicasOf({ info }: SourceServer): HostAndPort[] {
  return [...info].flatMap(([name, value]) => {
    if (!/^slave\d+$/.test(name)) return [];
    const fields = fieldsOfValue(value);
    const port = Number(fields.get('port'));
    return port === FOLLOWER_PORT || fields.get('type') === 'rdb-channel'
      ? []
      : { host: fields.get('ip') ?? '', port };
  });
}

function isValid({ port }: HostAndPort): boolean {
  return port > 0 && port < 65536;
}

function isConnectedReplica({ info }: SourceServer): boolean {
  return info.get('master_link_status') === 'up' || info.get('master_sync_in_progress') === '1';
}

/** Behind NAT an announced address can lead to a server of another deployment, which must never be fenced. */
function areRelated(known: SourceServer, other: SourceServer): boolean {
  const [histories, otherHistories] = [known, other].map(({ info }) => serverFactsIn(info).histories);
  const nodeId = nodeIdOf(other);
  return known.nodes.some(({ id }) => id === nodeId) || sharedPoint(histories, otherHistories) !== null;
}
