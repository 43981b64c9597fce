/** The facts about a server that a backup needs, from INFO and CLUSTER NODES. */
import { REVISION_SECTION } from '../../../instance/administration/access-origins.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { parseClusterNodes, type NodeView } from '../../../client/cluster-nodes.js';
import { fieldsOfValue, infoFields, type InfoFields } from '../../../client/info.js';
import type { Position } from '../format/types.js';
import { sourceError, type Servers } from './servers.js';

export interface ServerState extends Position {
  readonly address: HostAndPort;
  readonly isMaster: boolean;
  /** The history before the last fork, and the offset up to which it is shared. */
  readonly parent: Position | null;
  /** The stream can be continued from this offset and later ones; null without a backlog. */
  readonly backlogFrom: number | null;
  /** Its replicas that are online. Under `vedette serve` only those of members, because the others must get no password. */
  readonly replicas: readonly HostAndPort[];
  readonly info: InfoFields;
}

export interface NodeState extends ServerState {
  /** The node's own line, at the moment of `offset`. */
  readonly myself: NodeView;
  readonly nodes: readonly NodeView[];
}

const INFO = ['INFO', 'server', 'replication', 'persistence', 'keyspace', 'dataset', REVISION_SECTION];

/** @throws BackupError */
export async function readServer(servers: Servers, address: HostAndPort): Promise<ServerState> {
  const [info] = await servers.call(address, INFO);
  return stateOf(address, infoFields(info));
}

/** @throws BackupError */
export async function readNode(servers: Servers, address: HostAndPort): Promise<NodeState> {
  const replies = (await servers.call(address, ['MULTI'], INFO, ['CLUSTER', 'NODES'], ['EXEC'])).at(-1);
  const [info, lines] = Array.isArray(replies) ? replies : [];
  const nodes = parseClusterNodes(String(lines));
  const myself = nodes.find(({ flags }) => flags.has('myself'));
  if (myself === undefined) throw sourceError(address, 'it is not a cluster node');
  return { ...stateOf(address, infoFields(info)), myself, nodes };
}

export function isNode(state: ServerState): state is NodeState {
  return 'myself' in state;
}

export function modeOf({ info }: Pick<ServerState, 'info'>): string | undefined {
  return info.get('redis_mode') ?? info.get('server_mode');
}

/** A replica without a link may lack any number of writes. */
export function hasLink({ info }: ServerState): boolean {
  return info.get('master_link_status') === 'up';
}

/** A durable master that has lost its replicas may have a successor with later writes. */
export function mayBeReplaced({ isMaster, info }: ServerState): boolean {
  const state = info.get('durable_state');
  return isMaster && state !== undefined && (state !== 'leading' || info.get('durable_isolated') === '1');
}

function stateOf(address: HostAndPort, info: InfoFields): ServerState {
  if (modeOf({ info }) === 'sentinel')
    throw sourceError(address, 'it is a sentinel. Specify it with --sentinel.');
  const [replid, offset] = [info.get('master_replid'), Number(info.get('master_repl_offset'))];
  if (replid === undefined || !Number.isSafeInteger(offset))
    throw sourceError(address, 'its INFO has no replication section');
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
    replid,
    offset,
    isMaster: info.get('role') === 'master',
    parent: forkOffset >= 0 ? { replid: info.get('master_replid2') ?? '', offset: forkOffset } : null,
    backlogFrom:
      info.get('repl_backlog_active') === '1' ? Number(info.get('repl_backlog_first_byte_offset')) - 1 : null,
    replicas: info.has(REVISION_SECTION)
      ? replicas.filter((each) => voters.includes(formatAddress(each)))
      : replicas,
    info,
  };
}
