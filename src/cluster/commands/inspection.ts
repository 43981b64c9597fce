/** Subcommands that only show this node's view of the cluster: INFO, NODES, REPLICAS, LINKS, ids. */
import { writeMap } from '../../base/resp/reply-sink.js';
import { writeHistory } from '../../engine/commands/failover-history.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { ClusterActions } from '../cluster-actions.js';
import { clusterInfo } from './info-text.js';
import type { ClusterView } from '../view/cluster-view.js';
import { nodeLine } from '../view/cluster-nodes-line.js';
import type { KnownNode } from '../view/node.js';
import {
  ADMIN_WHILE_LOADING_FLAGS,
  QUERY_WHILE_LOADING_FLAGS,
  NONDETERMINISTIC,
  nodeArgument,
  subcommand,
  type SubcommandContext,
  type ClusterSubcommand,
} from './subcommand.js';

const PER_NODE = 'O(N) in the nodes';

const REPLICAS = {
  syntax: 'node-id',
  arity: 3,
  flags: ADMIN_WHILE_LOADING_FLAGS,
  summary: 'Shows the replicas of a master.',
  complexity: 'O(N) in the replicas',
  tips: NONDETERMINISTIC,
};

export const inspectionSubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'history',
      arity: 2,
      summary: 'Shows the steps of the last failovers.',
      flags: ADMIN_WHILE_LOADING_FLAGS,
      tips: NONDETERMINISTIC,
    },
    ({ reply }, _request, { actions }) => writeHistory(reply, actions.history),
  ),
  subcommand(
    {
      name: 'info',
      arity: 2,
      summary: 'Shows the state.',
      flags: QUERY_WHILE_LOADING_FLAGS,
      tips: NONDETERMINISTIC,
    },
    ({ reply }, _args, { actions }) => reply.verbatim('txt', clusterInfo(actions)),
  ),
  subcommand(
    {
      name: 'nodes',
      arity: 2,
      summary: 'Shows all known nodes, a line each.',
      flags: QUERY_WHILE_LOADING_FLAGS,
      complexity: PER_NODE,
      tips: NONDETERMINISTIC,
    },
    ({ reply, isTls }, _args, { actions }) => reply.verbatim('txt', nodesText(actions, isTls)),
  ),
  subcommand({ ...REPLICAS, name: 'replicas', since: '5.0.0' }, writeReplicas),
  subcommand(
    { ...REPLICAS, name: 'slaves', deprecatedSince: '5.0.0', replacedBy: '`CLUSTER REPLICAS`' },
    writeReplicas,
  ),
  subcommand(
    {
      name: 'links',
      arity: 2,
      since: '7.0.0',
      summary: 'Shows the connections of the bus.',
      flags: QUERY_WHILE_LOADING_FLAGS,
      complexity: PER_NODE,
      tips: NONDETERMINISTIC,
    },
    writeLinks,
  ),
  subcommand(
    { name: 'myid', arity: 2, summary: 'Tells the id of this node.', flags: QUERY_WHILE_LOADING_FLAGS },
    ({ reply }, _args, { actions }) => reply.bulk(actions.view.myself.id),
  ),
  subcommand(
    {
      name: 'myshardid',
      arity: 2,
      since: '7.2.0',
      summary: 'Tells the id of the shard of this node.',
      flags: QUERY_WHILE_LOADING_FLAGS,
      tips: NONDETERMINISTIC,
    },
    ({ reply }, _args, { actions }) => reply.bulk(actions.view.myself.shardId),
  ),
  subcommand(
    {
      name: 'count-failure-reports',
      syntax: 'node-id',
      arity: 3,
      summary: 'Counts the masters that lately said of a node that it is down.',
      flags: ADMIN_WHILE_LOADING_FLAGS,
      complexity: 'O(N) in the reports',
      tips: NONDETERMINISTIC,
    },
    (client, args, context) => {
      const node = nodeArgument(client, context, args[2]);
      if (node !== undefined) client.reply.integer(context.actions.failureReportsAbout(node));
    },
  ),
];

function nodesText(actions: ClusterActions, isTls: boolean): string {
  return Array.from(actions.view.nodes, (node) => `${lineOf(node, actions.view, isTls)}\n`).join('');
}

function lineOf(node: KnownNode, view: ClusterView, isTls: boolean): string {
  return nodeLine(node, view, node.hostname === '' ? '' : `,${node.hostname}`, isTls);
}

function writeReplicas(client: Client, args: readonly string[], context: SubcommandContext): void {
  const { actions } = context;
  const master = nodeArgument(client, context, args[2]);
  if (master === undefined) return;
  if (!master.isMaster) return client.reply.error('ERR The specified node is not a master');
  client.reply.arrayHeader(master.replicas.size);
  for (const replica of master.replicas) client.reply.bulk(lineOf(replica, actions.view, client.isTls));
}

function writeLinks({ reply }: Client, _args: readonly string[], { actions }: SubcommandContext): void {
  const links = [...actions.links];
  reply.arrayHeader(links.length);
  for (const link of links) {
    writeMap(reply, {
      direction: link.direction,
      node: link.node.id,
      'create-time': link.createdAtMs,
      events: link.canWrite ? 'rw' : 'r',
      'send-buffer-allocated': link.sendBufferAllocatedBytes,
      'send-buffer-used': link.sendBufferUsedBytes,
    });
  }
}
