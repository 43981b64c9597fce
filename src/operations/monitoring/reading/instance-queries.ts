/** The commands that each kind of instance is sent, and their replies as an {@link InstanceResponse}. The commands only read. */
import { formatAddress } from '../../../client/address.js';
import { isSuspected, parseNodeLine } from '../../../client/cluster-nodes.js';
import { ClientError } from '../../../client/errors.js';
import { fieldsOfValue } from '../../../client/info.js';
import { elementsOf, fieldsOf, ReplyError, type Reply } from '../../../client/reply.js';
import {
  addressIn,
  fieldsOfLines,
  fieldsOfMap,
  numberIn,
  printable,
  printableLines,
  type Fields,
} from '../../../client/printable-text.js';
import type { InstanceResponse, ClusterView, SentinelView } from './instance-responses.js';
import type { InstanceKind } from './probe-options.js';

/** Resolves to an error reply too. Rejects if the connection fails. */
export type SendCommand = (...args: readonly string[]) => Promise<Reply>;

export type Facts = Omit<
  InstanceResponse,
  'atMs' | 'streamBytesPerSecond' | 'applicationCommandsPerSecond' | 'syncRejectedAtMs' | 'write' | 'checks'
>;

/** CONFIG GET shows some of these settings only when it gets their exact names. */
const SETTINGS = [
  ...['save', 'appendonly', 'stop-writes-on-bgsave-error', 'maxmemory', 'maxmemory-policy', 'databases'],
  ...['requirepass', 'masterauth', 'masteruser', 'repl-backlog-size', 'repl-ping-replica-period'],
  ...[
    'repl-backlog-disk-size',
    'min-replicas-to-write',
    'min-replicas-max-lag',
    'min-replicas-to-acknowledge',
    'durable-election-timeout',
    'data-loss-guards',
    'appendfsync',
    'no-appendfsync-on-rewrite',
  ],
  ...[
    'cluster-node-timeout',
    'cluster-election-delay',
    'cluster-down-when-refused',
    'cluster-preferred-zone',
  ],
  ...['cluster-replica-validity-factor', 'cluster-require-full-coverage', 'cluster-announce-bus-port'],
  ...['tls-port', 'tls-replication', 'tls-cluster'],
];

/** The fields of CLUSTER INFO that change when the view of a node does. */
const VIEW_FIELDS = [
  ...['role', 'master_port', 'master_host', 'cluster_state', 'cluster_known_nodes', 'cluster_size'],
  ...[
    'cluster_slots_ok',
    'cluster_slots_pfail',
    'cluster_slots_fail',
    'cluster_current_epoch',
    'cluster_my_epoch',
  ],
];

/**
 * @param earlier a response whose settings, and whose view of a cluster, may be reused; null to query everything
 * @throws ReplyError if the instance refuses a needed command; ClientError if it is not of that kind
 */
export async function queryInstance(
  request: SendCommand,
  kind: InstanceKind,
  earlier: InstanceResponse | null,
  atMs: number,
): Promise<Facts> {
  if (kind === 'sentinel') return querySentinel(request);
  const [infoText, clusterText, settings] = await Promise.all([
    request('INFO'),
    kind === 'node' ? request('CLUSTER', 'INFO') : '',
    earlier?.settings ?? querySettings(request),
  ]);
  const info = fieldsOfLines(textOf(infoText));
  const common = { info, settings, masters: [], rejectedSyncs: await queryRejectedSyncs(request, info) };
  if (kind === 'server') return { id: info.get('run_id') ?? '', cluster: null, ...common };
  if (info.get('cluster_enabled') !== '1')
    throw new ClientError('BAD_ANSWER', 'it is not a cluster node; for sentinels use --sentinel');
  for (const [name, value] of fieldsOfLines(textOf(clusterText))) info.set(name, value);
  const isUnchanged = VIEW_FIELDS.every((name) => info.get(name) === earlier?.info.get(name));
  const cluster =
    (isUnchanged ? earlier?.cluster : null) ??
    clusterView(textOf(await request('CLUSTER', 'NODES')), info, atMs);
  return { id: cluster.myself.id, cluster, ...common };
}

/**
 * Counts the rejected replication commands. They are the only trace of a replica without `masterauth`, because its master does not list it.
 */
async function queryRejectedSyncs(request: SendCommand, info: Fields): Promise<number> {
  if (info.get('role') !== 'master' || !info.has('errorstat_NOAUTH')) return 0;
  const statistics = fieldsOfLines(textOf(await request('INFO', 'commandstats')));
  return ['replconf', 'psync', 'sync']
    .map((name) => numberIn(fieldsOfValue(statistics.get(`cmdstat_${name}`) ?? ''), 'rejected_calls') ?? 0)
    .reduce((sum, count) => sum + count);
}

async function querySettings(request: SendCommand): Promise<Fields> {
  const reply = await request('CONFIG', 'GET', ...SETTINGS);
  // Before Redis 7 the command takes one pattern.
  const acceptsOnePattern = reply instanceof ReplyError && /wrong number of arguments/i.test(reply.message);
  return fieldsOfMap(acceptsOnePattern ? await request('CONFIG', 'GET', '*') : reply);
}

function clusterView(text: string, info: Fields, atMs: number): ClusterView {
  const lines = printableLines(text);
  const shiftMs = atMs - (numberIn(info, 'server_time_usec') ?? Infinity) / 1000;
  const columns = lines.map((line) => line.split(' ', 6));
  const pongs = columns.map((fields) => [fields[0], Number(fields[5]) + shiftMs] as const);
  const pings = columns
    .filter((fields) => Number(fields[4]) > 0 && Number.isFinite(shiftMs))
    .map((fields) => [fields[0], atMs - (Number(fields[4]) + shiftMs)] as const);
  const all = lines.flatMap((line) => parseNodeLine(line) ?? []);
  const members = all.filter(({ id, flags }) => id !== '' && !flags.has('handshake'));
  const myself = members.find(({ flags }) => flags.has('myself'));
  if (myself === undefined) throw new ClientError('BAD_ANSWER', 'its CLUSTER NODES does not list itself');
  const claims = members
    .filter(({ slots }) => slots.length > 0)
    .map(({ id, slots }) => `${id} ${slots.join()}`);
  return {
    atMs,
    heardMs: new Map(pongs),
    pendingPingMs: new Map(pings),
    myself,
    nodes: new Map(members.map((node) => [node.id, node])),
    owners: claims.sort().join(' '),
    suspects: members.filter(isSuspected),
  };
}

async function querySentinel(request: SendCommand): Promise<Facts> {
  const [infoText, id, list] = await Promise.all([
    request('INFO'),
    request('SENTINEL', 'MYID'),
    request('SENTINEL', 'MASTERS'),
  ]);
  const info = fieldsOfLines(textOf(infoText));
  if (!info.has('sentinel_masters'))
    throw new ClientError(
      'BAD_ANSWER',
      'it is not a sentinel; sentinels usually listen on port 26379, and a cluster needs --cluster',
    );
  if (list instanceof ReplyError) throw list;
  const masters = await Promise.all(elementsOf(list).map((master) => queryMasterView(request, master)));
  // Sentinels before Redis 6.2 do not report their id.
  return {
    id: typeof id === 'string' ? printable(id) : '',
    info,
    settings: new Map(),
    rejectedSyncs: 0,
    masters,
    cluster: null,
  };
}

async function queryMasterView(request: SendCommand, master: Reply): Promise<SentinelView> {
  const name = fieldsOf(master)?.get('name') ?? '';
  const subcommands = ['GET-MASTER-ADDR-BY-NAME', 'REPLICAS', 'SENTINELS', 'CKQUORUM'];
  const [address, replicas, sentinels, check] = await Promise.all(
    subcommands.map((subcommand) => request('SENTINEL', subcommand, name)),
  );
  for (const reply of [replicas, sentinels])
    if (reply instanceof ReplyError && reply.code === 'NOPERM') throw reply;
  const fields = fieldsOfMap(master);
  const [host, port] = elementsOf(address);
  return {
    name: printable(name),
    master:
      typeof host === 'string'
        ? formatAddress({ host: printable(host), port: Number(port) })
        : addressIn(fields),
    fields,
    replicas: elementsOf(replicas).map(fieldsOfMap),
    sentinels: elementsOf(sentinels).map(fieldsOfMap),
    quorumCode: printable(check instanceof ReplyError ? check.code : String(check).split(' ')[0]),
  };
}

function textOf(reply: Reply): string {
  if (reply instanceof ReplyError) throw reply;
  if (typeof reply !== 'string') throw new ClientError('BAD_ANSWER', 'its reply is not a string');
  return reply;
}
