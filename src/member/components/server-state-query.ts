/** The commands with which a member reads the state (*view*) of its server, and the parsing of their replies. */
import { MEMBER_COMMAND } from '../../instance/administration/member-protocol.js';
import { slowLogUpdateShape, type SlowLogUpdate } from '../../instance/administration/slow-log-feed.js';
import { parseAddress, type HostAndPort } from '../../client/address.js';
import { parseClusterNodes, rangesOf, slotCountIn, type NodeView } from '../../client/cluster-nodes.js';
import { infoFields, type InfoFields } from '../../client/info.js';
import type { Reply } from '../../client/reply.js';
import { parseRecord, type GroupRecord } from '../../failover/durable/membership-record.js';
import { parseTerm } from '../../failover/durable/term.js';
import { readWait } from '../../failover/durable/unavailability-reason.js';
import { listedReplicas } from '../../client/printable-text.js';
import type { OverloadReport } from '../model/overload-report.js';
import { parseJson } from '../../base/platform/json-schemas.js';
import {
  isMemberName,
  memberAt,
  memberOfServer,
  nameAt,
  type MemberName,
  type ServerScope,
} from '../model/member-list.js';
import type { ServerView, ServerWait } from '../model/status-report.js';

const MIN_USAGE_STEP_BYTES = 64 * 1024;
/** For rounding the memory usage, a machine without a memory limit is treated as having this limit. */
const MAX_USAGE_SCALE_BYTES = 4 * 1024 ** 3;

/** The state of the local server: its view for the report, and the details that only its own member needs. */
export interface LocalServerState {
  readonly shared: ServerView;
  /** Stays the same while only offsets change. */
  readonly revision: number;
  /** No application has used the server for some seconds. */
  readonly isIdle: boolean;
  /** The fields of INFO replication and CLUSTER INFO, and the state of the AOF. */
  readonly info: InfoFields;
  readonly record: GroupRecord | null;
  /** The replicas that are connected, by the names that they would have as members. */
  readonly replicas: readonly MemberName[];
  /** The nodes in CLUSTER NODES; empty outside a cluster. */
  readonly nodes: readonly NodeView[];
  readonly slowLog: SlowLogUpdate | null;
}

export function viewCommands(isCluster: boolean): string[][] {
  const view = [MEMBER_COMMAND, 'READ', ''];
  return isCluster ? [view, ['CLUSTER', 'NODES'], ['CLUSTER', 'INFO']] : [view];
}

/** The INFO fields in the replies. They are available even while the server is loading and has no view. */
export function viewFields([viewReply]: readonly Reply[]): InfoFields | undefined {
  return Array.isArray(viewReply) ? infoFields(viewReply[1]) : undefined;
}

export function readServer(
  [viewReply, nodesReply, clusterInfo]: readonly Reply[],
  scope: ServerScope,
): LocalServerState | null {
  if (!Array.isArray(viewReply)) return null;
  const [revision, infoReply, recordText, slowLogUpdate] = viewReply;
  const info = new Map([...infoFields(infoReply), ...infoFields(clusterInfo)]);
  const nodes = typeof nodesReply === 'string' ? parseClusterNodes(nodesReply) : [];
  const myself = nodes.find(({ flags }) => flags.has('myself'));
  if (info.get('loading') !== '0' || (nodesReply !== undefined && myself === undefined)) return null;
  const count = (name: string): number => Math.max(0, Number(info.get(name)) || 0);
  const isMaster = info.get('role') === 'master';
  const state = info.get('durable_state');
  const acknowledgements = count('min_replicas_to_acknowledge');
  const isLeading = isMaster && (state === undefined || state === 'leading');
  const isMember =
    state === undefined || (count('durable_counts') === 1 && count('durable_members_changing') === 0);
  const isLinkUp = info.get('master_link_status') === 'up';
  // `master_link_status` is not enough, because the link to a machine that has lost power stays up for a minute.
  const lostMaster = (['refused', 'silent'] as const).find((how) => how === info.get('durable_master_lost'));
  const isLinked = isLeading
    ? count('durable_members_connected') >= count('durable_replicas_needed') &&
      count('durable_isolated') === 0
    : isLinkUp && lostMaster === undefined;
  const replicas = [...listedReplicas(info).values()].map((fields) =>
    memberAt({ host: fields.get('ip') ?? '', port: Number(fields.get('port')) }, scope),
  );
  const master = memberAt({ host: info.get('master_host') ?? '', port: count('master_port') }, scope);
  const term = parseTerm(info.get('durable_history_term'));
  const membersOf = (servers?: readonly (string | undefined)[]): MemberName[] | undefined =>
    servers?.flatMap((name) => memberOfServer(name ?? '', scope.shard?.number) ?? []);
  const [list, voters] = ['durable_list', 'durable_voters'].map((name) =>
    membersOf(info.get(name)?.split(',')),
  );
  const record = typeof recordText === 'string' && recordText !== '' ? parseRecord(recordText) : null;
  const masterNode = nodes.find(({ id }) => id === myself?.masterId);
  const isInSync = isMember && isLinked && !hasFailed(masterNode);
  const shared: ServerView = {
    master: !isMaster && isMemberName(master) ? master : null,
    isLeading,
    isInSync,
    wait: waitIn(info, scope),
    isRecovering: count('durable_recovering') === 1,
    acknowledgements,
    recorded: membersOf(record?.members.map(({ name }) => name)),
    committed: list && voters && { list, voters },
    term: term?.number ?? 0,
    termOwner: term?.owner,
    offset: count(term === null ? 'master_repl_offset' : 'durable_history_offset'),
    replid: info.get('master_replid'),
    node: myself === undefined ? null : nodeStateOf(myself, masterNode, isInSync, info),
    lostMaster,
    isMasterMachineSilent: info.has('durable_master_machine_silent') || undefined,
    runId: info.get('run_id'),
    priority: isMaster ? undefined : count('slave_priority'),
    isHidden: info.get('replica_announced') === '0' || undefined,
    isLinkUp,
    isWholeVoter: count('durable_is_member') === 1,
    answersNeeded: count('durable_answers_needed'),
    refusal: info.get('durable_refusal') || undefined,
  };
  const slowLog =
    typeof slowLogUpdate === 'string' && slowLogUpdate !== ''
      ? parseJson(slowLogUpdate, slowLogUpdateShape)
      : null;
  return {
    shared,
    revision: Number(revision),
    isIdle: count('idle') === 1,
    info,
    record,
    replicas,
    nodes,
    slowLog,
  };
}

export function queueOverloadIn(info: InfoFields): OverloadReport | undefined {
  const [command, client] = [info.get('overload_command'), info.get('overload_client')];
  if (command === undefined || client === undefined) return undefined;
  return { cause: 'queue', command, client, sinceMs: Number(info.get('overload_since_ms')) };
}

export function readInfo(reply: Reply): ServerView | null {
  return readServer([[0, reply]], { list: { isCluster: false } })?.shared ?? null;
}

/** The server's replicas that belong to no member; undefined if there are none. */
export function externalReplicasOf(
  { info, shared }: LocalServerState,
  members: readonly MemberName[],
): HostAndPort[] | undefined {
  const known = [...members, ...(shared.recorded ?? [])];
  const ofMembers = info.get('replicas_of_members')?.split(',') ?? [];
  const outside = [...listedReplicas(info)]
    .flatMap(([text, fields]) =>
      fields.get('state') === 'refusing' || ofMembers.includes(text) ? [] : (parseAddress(text) ?? []),
    )
    .filter((address) => !known.includes(nameAt(address, 'server')));
  return outside.length === 0 ? undefined : outside;
}

function waitIn(info: InfoFields, scope: ServerScope): ServerWait | undefined {
  const wait = readWait(info);
  if (wait === null) return undefined;
  const voters = wait.voters.map(({ address, state, isWitness }) => {
    return { name: isWitness ? nameAt(address, 'peers') : memberAt(address, scope), state, isWitness };
  });
  return { ...wait, voters: voters.filter(({ name }) => isMemberName(name)) };
}

function nodeStateOf(
  myself: NodeView,
  master: NodeView | undefined,
  isInSync: boolean,
  info: InfoFields,
): ServerView['node'] {
  const [id, slots] = [myself.id, slotCountIn(myself)];
  if (myself.masterId === null) return { id, slots, ranges: rangesTextOf(myself) };
  if (isInSync) return { id, slots };
  const assignedRanges = master === undefined ? '' : rangesTextOf(master);
  return {
    id,
    slots,
    ranges: info.get('replicated_slots')?.replaceAll(' ', ',') ?? assignedRanges,
    assignedRanges,
  };
}

export function rangesTextOf(node: NodeView): string {
  return rangesOf(node)
    .map(({ first, last }) => `${first}-${last}`)
    .join();
}

/**
 * The memory that a master's data need; undefined for other servers. It is rounded up by at most 1/64 of itself or of the lowest limit,
 * because each change makes all members reconcile.
 * @param minLimitBytes the lowest limit that the result is compared with
 */
export function usedBytesIn({ info, shared }: LocalServerState, minLimitBytes: number): number | undefined {
  const bytes = Number(info.get('needed_bytes'));
  if (!shared.isLeading || !(bytes > 0)) return undefined;
  const scaleBytes = Math.max(bytes, Math.min(minLimitBytes, MAX_USAGE_SCALE_BYTES));
  const stepBytes = Math.max(MIN_USAGE_STEP_BYTES, 2 ** (Math.floor(Math.log2(scaleBytes)) - 6));
  return Math.ceil(bytes / stepBytes) * stepBytes;
}

export function keyCountIn({ info }: LocalServerState): number | undefined {
  return info.has('key_count') ? Number(info.get('key_count')) : undefined;
}

function hasFailed(node: NodeView | undefined): boolean {
  return ['fail', 'fail?', 'noaddr'].some((flag) => node?.flags.has(flag));
}
