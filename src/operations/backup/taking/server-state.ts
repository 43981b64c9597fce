/** The facts about a server that a backup needs, from INFO and CLUSTER NODES. */
import { REVISION_SECTION } from '../../../instance/administration/acl-and-config-origins.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { parseClusterNodes, type NodeView } from '../../../client/cluster-nodes.js';
import { fieldsOfValue, infoFields, serverModeIn, type InfoFields } from '../../../client/info.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import type { Position } from '../format/types.js';
import { sourceError, type SourceConnections } from './source-connections.js';

export interface ServerState extends Position {
  readonly address: HostAndPort;
  readonly isMaster: boolean;
  /** The history before the last fork, and the offset up to which it is shared. */
  readonly parent: Position | null;
  /** The stream can be continued from this offset and later ones; null without a backlog. */
  readonly backlogFrom: number | null;
  /** The server's online replicas. Under `vedette serve` only those of members, because the others must get no password. */
  readonly replicas: readonly HostAndPort[];
  readonly info: InfoFields;
}

export interface NodeState extends ServerState {
  /** The node's own line of CLUSTER NODES, read together with `offset`. */
  readonly myself: NodeView;
  readonly nodes: readonly NodeView[];
}

/** The replication id of a server that shows none, with `Servers.acceptsPartialInfo`. */
export const UNKNOWN_REPLID = '';

const SECTIONS = ['server', 'replication', 'persistence', 'keyspace', 'dataset', REVISION_SECTION];
const NODES = ['CLUSTER', 'NODES'];

export async function readServer(servers: SourceConnections, address: HostAndPort): Promise<ServerState> {
  const info = await servers.info(address, SECTIONS);
  return stateOf(servers, address, info.has('role') ? info : await servers.info(address, []));
}

export async function readNode(servers: SourceConnections, address: HostAndPort): Promise<NodeState> {
  const read = async (): Promise<readonly Reply[]> => {
    const sections = servers.withoutSections.has(formatAddress(address)) ? [] : SECTIONS;
    const replies = await servers.pipeline(address, [['MULTI'], ['INFO', ...sections], NODES, ['EXEC']]);
    const results = replies.at(-1);
    if (Array.isArray(results) && results.every((reply) => typeof reply === 'string')) return results;
    const { info } = await readServer(servers, address);
    if (sections.length > 0 && servers.withoutSections.has(formatAddress(address))) return await read();
    // Without an offset the two replies need no common time, and a managed service may refuse the transaction.
    if (servers.acceptsPartialInfo && !info.has('master_replid'))
      return await servers.call(address, ['INFO'], NODES);
    const refusal = replies.flat().find((reply) => reply instanceof ReplyError);
    throw sourceError(address, refusal?.message ?? 'it is not a cluster node');
  };
  const [info, lines] = await read();
  const nodes = parseClusterNodes(String(lines));
  const myself = nodes.find(({ flags }) => flags.has('myself'));
  if (myself === undefined) throw sourceError(address, 'it is not a cluster node');
  const state = stateOf(servers, address, infoFields(info));
  return {
    ...state,
    isMaster: state.info.has('role') ? state.isMaster : myself.flags.has('master'),
    myself,
    nodes,
  };
}

export function isNode(state: ServerState): state is NodeState {
  return 'myself' in state;
}

/** A replica without a link to its master may lack any number of writes. */
export function hasLink({ info }: ServerState): boolean {
  return info.get('master_link_status') === 'up';
}

/** A durable master that has lost its replicas may have a successor with later writes. */
export function mayBeReplaced({ isMaster, info }: ServerState): boolean {
  const state = info.get('durable_state');
  return isMaster && state !== undefined && (state !== 'leading' || info.get('durable_isolated') === '1');
}

function stateOf(
  { acceptsPartialInfo }: SourceConnections,
  address: HostAndPort,
  info: InfoFields,
): ServerState {
  if (serverModeIn(info) === 'sentinel')
    throw sourceError(address, 'it is a sentinel. Specify it with --sentinel.');
  const [replid, offset] = [info.get('master_replid'), Number(info.get('master_repl_offset'))];
  const hasPosition = replid !== undefined && Number.isSafeInteger(offset);
  if (!hasPosition && !acceptsPartialInfo) throw sourceError(address, 'its INFO has no replication section');
  const forkOffset = Number(info.get('second_repl_offset')) - 1;
  const replicas = [...info].flatMap(([name, value]) => {
    const fields = fieldsOfValue(/^slave\d+$/.test(name) ? value : '');
    const port = Number(fields.get('port'));
    return fields.get('state') === 'online' && port > 0 && port < 65536
      ? [{ host: fields.get('ip') ?? '', port }]
      : [];
  });
  const voters = info.get('durable_replicas')?.split(',') ?? [];
  return {
    address,
    replid: hasPosition ? replid : UNKNOWN_REPLID,
    offset: hasPosition ? offset : 0,
    isMaster: info.get('role') !== 'slave',
    parent: forkOffset >= 0 ? { replid: info.get('master_replid2') ?? '', offset: forkOffset } : null,
    backlogFrom:
      info.get('repl_backlog_active') === '1' ? Number(info.get('repl_backlog_first_byte_offset')) - 1 : null,
    replicas: info.has(REVISION_SECTION)
      ? replicas.filter((each) => voters.includes(formatAddress(each)))
      : replicas,
    info,
  };
}
