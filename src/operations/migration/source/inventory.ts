/** Finds every server of a source that accepts writes now, or could after a failover. Changes nothing. */
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { parseClusterNodes, type NodeView } from '../../../client/cluster-nodes.js';
import { fieldsOfValue, infoFields, type InfoFields } from '../../../client/info.js';
import { fieldsOf, ReplyError, type Reply } from '../../../client/reply.js';
import { REVISION_SECTION } from '../../../instance/administration/access-origins.js';
import { FENCE } from '../../../instance/administration/harmful-values.js';
import { printable } from '../../monitoring/reading/member-text.js';
import type { Procedure } from './procedure.js';

/** The values of the two directives that the fence changes. */
export type WriteSettings = readonly [minReplicas: string, maxLagSeconds: string];

export interface SourceServer {
  readonly address: HostAndPort;
  readonly name: string;
  readonly info: InfoFields;
  /** Null if it refuses CONFIG GET. */
  readonly settings: WriteSettings | null;
  /** Empty outside a cluster. */
  readonly nodes: readonly NodeView[];
  /** Under `vedette serve` a master's settings reach all members, and survive restarts. */
  readonly isServed: boolean;
}

export interface ServerProblem {
  readonly address: HostAndPort;
  readonly reason: string;
}

export interface Inventory {
  /** The given masters come first. */
  readonly servers: readonly SourceServer[];
  readonly unreachable: readonly ServerProblem[];
}

const QUERIES = [
  ['INFO'],
  ['INFO', REVISION_SECTION],
  ['CONFIG', 'GET', 'min-replicas-*'],
  ['CLUSTER', 'NODES'],
];

/**
 * @param others servers that no master may list, such as disconnected replicas that a sentinel knows
 * @param skipped addresses that are known not to answer
 */
export function* takeInventory(
  masters: readonly HostAndPort[],
  others: readonly HostAndPort[] = [],
  skipped: readonly HostAndPort[] = [],
): Procedure<Inventory> {
  const servers: SourceServer[] = [];
  const unreachable: ServerProblem[] = [];
  const asked = new Set([...masters, ...skipped].map(formatAddress));
  for (let addresses = masters; addresses.length > 0;) {
    const replies = yield addresses.map((address) => ({ address, commands: QUERIES }));
    for (const [index, address] of addresses.entries()) {
      const [info] = replies[index];
      const server = serverOf(address, replies[index]);
      if (info instanceof ReplyError) unreachable.push({ address, reason: printable(info.message) });
      else if (addresses === masters) servers.push(server);
      else if (!servers.some((known) => areRelated(known, server)))
        unreachable.push({ address, reason: 'the server at this address has no data of the source' });
      else if (!servers.some((known) => known.info.get('run_id') === server.info.get('run_id')))
        servers.push(server);
    }
    if (servers.at(0)?.isServed !== false) break;
    const listed = new Map(
      [...others, ...servers.flatMap(listedBy)].map((each) => [formatAddress(each), each]),
    );
    addresses = [...listed].flatMap(([name, address]) => (asked.has(name) ? [] : address));
    for (const name of listed.keys()) asked.add(name);
  }
  return { servers, unreachable };
}

export function describeProblems(problems: readonly ServerProblem[]): string {
  return problems.map(({ address, reason }) => `${formatAddress(address)} (${reason})`).join(', ');
}

function serverOf(address: HostAndPort, [info, revision, config, nodes]: readonly Reply[]): SourceServer {
  const [minReplicas, maxLag] = [FENCE[0], FENCE[2]].map((name) => fieldsOf(config)?.get(name));
  return {
    address,
    name: formatAddress(address),
    info: infoFields(info),
    settings: minReplicas === undefined || maxLag === undefined ? null : [minReplicas, maxLag],
    nodes: typeof nodes === 'string' ? parseClusterNodes(nodes) : [],
    isServed: infoFields(revision).has(REVISION_SECTION),
  };
}

function listedBy({ info, nodes }: SourceServer): HostAndPort[] {
  if (nodes.length > 0)
    return nodes.flatMap(({ address, flags }) => (flags.has('myself') ? [] : (address ?? [])));
  return [...info].flatMap(([name, value]) => {
    const fields = fieldsOfValue(/^slave\d+$/.test(name) ? value : '');
    const port = Number(fields.get('port'));
    return port > 0 && port < 65536 ? { host: fields.get('ip') ?? '', port } : [];
  });
}

/** Behind NAT an announced address can lead to an unrelated server, which must never be fenced. */
function areRelated(known: SourceServer, other: SourceServer): boolean {
  const histories = ({ info }: SourceServer): string[] =>
    ['master_replid', 'master_replid2']
      .flatMap((field) => info.get(field) ?? [])
      .filter((id) => /[^0]/.test(id));
  const nodeId = other.nodes.find(({ flags }) => flags.has('myself'))?.id;
  return (
    known.nodes.some(({ id }) => id === nodeId) ||
    histories(known).some((id) => histories(other).includes(id))
  );
}
