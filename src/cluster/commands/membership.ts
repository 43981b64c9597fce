/** Subcommands that add and remove nodes, and change their roles. */
import { parseInteger } from '../../engine/commands/arguments.js';
import { SYNTAX_ERROR } from '../../engine/commands/error-texts.js';
import { subcommandError } from '../../engine/commands/subcommand-error.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import { isWord } from '../../base/resp/ascii.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import { toNodeId } from '../../failover/node-ids.js';
import type { ClusterActions } from '../cluster-actions.js';
import type { ManualFailoverKind } from '../elections/manual-failover.js';
import { BUS_PORT_OFFSET } from '../nodes-file/codec.js';
import {
  ADMIN_FLAGS,
  CHANGE_FLAGS,
  nodeArgument,
  subcommand,
  type SubcommandContext,
  type ClusterSubcommand,
} from './subcommand.js';

const SAVING_DATA = 'TRYAGAIN This node may have the last copy of its keys, and first saves them to a file';

export const membershipSubcommands: readonly ClusterSubcommand[] = [
  subcommand(
    {
      name: 'meet',
      syntax: 'ip port:integer [cluster-bus-port:integer^4.0.0]',
      arity: -4,
      summary: 'Begins a handshake with a node.',
      changes: ['4.0.0 the port of the bus'],
      flags: CHANGE_FLAGS,
    },
    meet,
  ),
  subcommand(
    {
      name: 'forget',
      syntax: 'node-id',
      arity: 3,
      summary: 'Removes a node from what this one knows.',
      flags: CHANGE_FLAGS,
    },
    forget,
  ),
  subcommand(
    {
      name: 'replicate',
      syntax: 'node-id',
      arity: 3,
      summary: 'Makes this node a replica of a master.',
      flags: CHANGE_FLAGS,
    },
    replicate,
  ),
  subcommand(
    {
      name: 'failover',
      syntax: '[options<FORCE|TAKEOVER>]',
      arity: -2,
      summary: 'Makes this replica take over from its master.',
      flags: CHANGE_FLAGS,
    },
    failOver,
  ),
  subcommand(
    {
      name: 'reset',
      syntax: '[reset-type<HARD|SOFT>]',
      arity: -2,
      summary: 'Forgets the cluster.',
      flags: [...ADMIN_FLAGS, 'noscript'],
      complexity: 'O(N) in the nodes, and in the keys of a replica',
    },
    reset,
  ),
];

function meet(client: Client, args: readonly string[], { actions }: SubcommandContext): void {
  const { reply } = client;
  if (args.length > 5) return reply.error(subcommandError('cluster', args[1]));
  const [, , host, portText, busPortText] = args;
  const port = parseInteger(portText);
  if (Number.isNaN(port)) return reply.error(`ERR Invalid base port specified: ${portText}`);
  const busPort = args.length === 5 ? parseInteger(busPortText) : port + BUS_PORT_OFFSET;
  if (Number.isNaN(busPort)) return reply.error(`ERR Invalid bus port specified: ${busPortText}`);
  if (!isNumericAddress(host) || !isPort(port) || !isPort(busPort))
    return reply.error(`ERR Invalid node address specified: ${host}:${portText}`);
  actions.meet(host, port, busPort);
  reply.ok();
}

function isPort(number: number): boolean {
  return number > 0 && number <= 65535;
}

function forget(client: Client, args: readonly string[], context: SubcommandContext): void {
  const [, , id] = args;
  const { reply } = client;
  const { actions } = context;
  const { view } = actions;
  if (view.find(toNodeId(id)) === undefined && actions.isForgotten(id)) {
    reply.ok();
    return;
  }
  const node = nodeArgument(client, context, id);
  if (node === undefined) return;
  if (node === view.myself) {
    reply.error("ERR I tried hard but I can't forget myself...");
  } else if (!view.myself.isMaster && view.myself.master === node) {
    reply.error("ERR Can't forget my master!");
  } else {
    actions.forget(node);
    reply.ok();
  }
}

function replicate(client: Client, args: readonly string[], context: SubcommandContext): void {
  const { reply, server } = client;
  const { actions } = context;
  const { myself } = actions.view;
  const master = nodeArgument(client, context, args[2]);
  if (master === undefined) return;
  const hasSomethingToLose = myself.slots.size > 0 || server.keyspace.databases[0].size > 0;
  if (master === myself) {
    reply.error("ERR Can't replicate myself");
  } else if (!master.isMaster) {
    reply.error('ERR I can only replicate a master, not a replica.');
  } else if (myself.isMaster && hasSomethingToLose) {
    reply.error('ERR To set a master the node must be empty and without assigned slots.');
  } else if (master.shardId !== myself.shardId && !mayLeaveShard(server, actions)) {
    reply.error(SAVING_DATA);
  } else {
    actions.replicate(master);
    reply.ok();
  }
}

function failOver({ reply, server }: Client, args: readonly string[], { actions }: SubcommandContext): void {
  const kind = failoverKind(args[2]);
  const { myself } = actions.view;
  const acceptsLoss = args.length === 4 && kind !== 'coordinated' && isWord(args[3], 'accept-loss');
  // ACCEPT-LOSS is also allowed on a master: one whose group cannot confirm its leadership may still have the most data.
  const confirmsMaster = acceptsLoss && kind === 'takeover' && server.config.isDurable;
  if (args.length > 3 && !acceptsLoss) {
    reply.error(subcommandError('cluster', args[1]));
  } else if (kind === null) {
    reply.error(SYNTAX_ERROR);
  } else if (myself.isMaster && !confirmsMaster) {
    reply.error('ERR You should send CLUSTER FAILOVER to a replica');
  } else if (!myself.isMaster && myself.master === null) {
    reply.error("ERR I'm a replica but my master is unknown to me");
  } else if (kind === 'coordinated' && !canReachMaster(actions)) {
    reply.error('ERR Master is down or failed, please use CLUSTER FAILOVER FORCE');
  } else {
    actions.failOver(kind, acceptsLoss);
    reply.ok();
  }
}

function failoverKind(option: string | undefined): ManualFailoverKind | null {
  if (option === undefined) return 'coordinated';
  if (isWord(option, 'force')) return 'force';
  return isWord(option, 'takeover') ? 'takeover' : null;
}

function canReachMaster({ view }: ClusterActions): boolean {
  const { master } = view.myself;
  return master !== null && master.health !== 'failed' && master.isLinked;
}

function reset(client: Client, args: readonly string[], { actions, server }: SubcommandContext): void {
  const { reply } = client;
  if (args.length > 3) return reply.error(subcommandError('cluster', args[1]));
  const [, , option = 'soft'] = args;
  const isHard = isWord(option, 'hard');
  if (!isHard && !isWord(option, 'soft')) return reply.error(SYNTAX_ERROR);
  const { myself } = actions.view;
  if (myself.isMaster && server.keyspace.databases[0].size > 0)
    return reply.error("ERR CLUSTER RESET can't be called with master nodes containing keys");
  if (!mayLeaveShard(server, actions)) return reply.error(SAVING_DATA);
  if (!myself.isMaster) dropDataset(server);
  actions.reset(isHard);
  reply.ok();
}

/**
 * The guard applies only under `vedette serve`, whose member sends and retries these commands automatically. An operator's command is
 * always obeyed.
 */
function mayLeaveShard({ ports: { administration } }: Server, actions: ClusterActions): boolean {
  return !administration.policy.isSupervised || actions.mayLeaveShard();
}

/** A replica deletes its dataset, because the data belongs to its former master. */
function dropDataset({ keyspace, blocking }: Server): void {
  for (const database of keyspace.databases) {
    database.flush();
    blocking.databaseReplaced(database);
  }
}
