/**
 * CLUSTER SLOTS and CLUSTER SHARDS, from which client libraries build their slot map.
 *
 * Reference: the CLUSTER commands of Redis 7.2.
 */
import { writeMap } from '../../base/resp/reply-sink.js';
import type { Client } from '../../engine/server/clients/client.js';
import { endpointHost, endpointIp, endpointPort, type EndpointType } from '../endpoint.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';
import type { SlotRange } from '../view/slots.js';
import {
  QUERY_WHILE_LOADING_FLAGS,
  NONDETERMINISTIC,
  subcommand,
  type SubcommandContext,
  type ClusterSubcommand,
} from './subcommand.js';

const PER_NODE = 'O(N) in the nodes';

export const topologySubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'slots',
      arity: 2,
      summary: 'Tells which nodes serve which slots.',
      changes: ['4.0.0 the ids of nodes', '7.0.0 further addresses of nodes'],
      flags: QUERY_WHILE_LOADING_FLAGS,
      complexity: PER_NODE,
      tips: NONDETERMINISTIC,
      deprecatedSince: '7.0.0',
      replacedBy: '`CLUSTER SHARDS`',
    },
    (client, _args, context) => writeSlots(client, context),
  ),
  subcommand(
    {
      name: 'shards',
      arity: 2,
      since: '7.0.0',
      summary: 'Tells of each shard which slots it has and which nodes it is made of.',
      flags: QUERY_WHILE_LOADING_FLAGS,
      complexity: PER_NODE,
      tips: NONDETERMINISTIC,
    },
    (client, _args, context) => writeShards(client, context),
  ),
];

function preferredEndpoint({ server }: SubcommandContext): EndpointType {
  return server.config.values['cluster-preferred-endpoint-type'];
}

function writeSlots(client: Client, context: SubcommandContext): void {
  const { reply, isTls } = client;
  const { view } = context.actions;
  const ranges = ownedRanges(view);
  reply.arrayHeader(ranges.length);
  for (const { first, last, owner } of ranges) {
    const replicas = [...owner.replicas].filter((replica) => isServingReplica(replica, context));
    reply.arrayHeader(3 + replicas.length);
    reply.integer(first);
    reply.integer(last);
    for (const node of [owner, ...replicas]) {
      writeSlotsNode(client, node, endpointPort(node, view, isTls), preferredEndpoint(context));
    }
  }
}

interface OwnedRange extends SlotRange {
  readonly owner: KnownNode;
}

/** Runs of slots with one owner, in the order of the slots. */
function ownedRanges(view: ClusterView): OwnedRange[] {
  return [...view.nodes]
    .flatMap((owner) => owner.slots.ranges().map((range) => ({ ...range, owner })))
    .sort((a, b) => a.first - b.first);
}

function writeSlotsNode(client: Client, node: KnownNode, port: number, preferred: EndpointType): void {
  const { reply } = client;
  reply.arrayHeader(4);
  if (preferred === 'unknown-endpoint') reply.nullBulk();
  else reply.bulk(endpointHost(node, preferred, client));
  reply.integer(port);
  reply.bulk(node.id);
  writeMap(reply, {
    ip: preferred === 'ip' ? undefined : endpointIp(node, client),
    hostname: preferred === 'hostname' || node.hostname === '' ? undefined : node.hostname,
  });
}

function writeShards(client: Client, context: SubcommandContext): void {
  const { reply } = client;
  const shards = shardsOf(context.actions.view);
  reply.arrayHeader(shards.length);
  for (const nodes of shards) {
    const master = nodes.find(({ isMaster, slots }) => isMaster && slots.size > 0);
    const ranges = master?.slots.ranges() ?? [];
    reply.mapHeader(2);
    reply.bulk('slots');
    reply.arrayHeader(ranges.length * 2);
    for (const { first, last } of ranges) {
      reply.integer(first);
      reply.integer(last);
    }
    reply.bulk('nodes');
    reply.arrayHeader(nodes.length);
    for (const node of nodes) writeShardsNode(client, node, context);
  }
}

/** Nodes that are known to be members, by the shard they belong to. */
function shardsOf(view: ClusterView): KnownNode[][] {
  const members = [...view.nodes].filter(({ membership }) => membership === 'member');
  return [...Map.groupBy(members, ({ shardId }) => shardId).values()];
}

function writeShardsNode(client: Client, node: KnownNode, context: SubcommandContext): void {
  const preferred = preferredEndpoint(context);
  const { view } = context.actions;
  const [plainPort, tlsPort] = [endpointPort(node, view, false), endpointPort(node, view, true)];
  writeMap(client.reply, {
    id: node.id,
    port: plainPort === 0 ? undefined : plainPort,
    'tls-port': tlsPort === 0 ? undefined : tlsPort,
    ip: endpointIp(node, client),
    endpoint: preferred === 'unknown-endpoint' ? '' : endpointHost(node, preferred, client),
    hostname: node.hostname === '' ? undefined : node.hostname,
    role: node.role,
    'replication-offset': replicationOffsetOf(node, context),
    health: healthText(node, context),
  });
}

/** The replication offset; 0: a replica that never had a dataset. */
function replicationOffsetOf(node: KnownNode, { actions }: SubcommandContext): number {
  return node === actions.view.myself ? actions.offset : node.replicationOffset;
}

/** Whether CLUSTER SLOTS lists a replica. */
function isServingReplica(node: KnownNode, context: SubcommandContext): boolean {
  return node.health !== 'failed' && replicationOffsetOf(node, context) !== 0;
}

function healthText(node: KnownNode, context: SubcommandContext): 'fail' | 'loading' | 'online' {
  if (node.health === 'failed') return 'fail';
  return !node.isMaster && replicationOffsetOf(node, context) === 0 ? 'loading' : 'online';
}
