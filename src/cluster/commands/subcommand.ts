/** Declarations of CLUSTER's subcommands, and parsers for their arguments. */
import { parseInteger } from '../../engine/commands/arguments.js';
import { toNodeId } from '../../failover/node-ids.js';
import type { SlotIndex } from '../../data/keyspace/slot-index.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandFlag, CommandSpec } from '../../engine/server/dispatch/command.js';
import type { Server } from '../../engine/server/server.js';
import type { ClusterActions } from '../cluster-actions.js';
import type { KnownNode } from '../view/node.js';
import { isSlot, type Slot } from '../view/slots.js';

export interface SubcommandContext {
  readonly server: Server;
  readonly actions: ClusterActions;
  readonly slotIndex: SlotIndex;
}

export interface ClusterSubcommand {
  readonly declaration: Omit<CommandSpec, 'handler'>;
  readonly run: (client: Client, args: string[], context: SubcommandContext) => void;
}

/** Queries about the dataset, which are refused while it is loading. */
export const QUERY_FLAGS: readonly CommandFlag[] = ['stale'];
/**
 * Flags for queries about the cluster. Redis refuses most of these while loading, but it serves no clients while it loads a small dataset.
 * Vedette serves clients even while a replica loads an empty dataset, so they would notice a refusal.
 */
export const QUERY_WHILE_LOADING_FLAGS: readonly CommandFlag[] = ['loading', 'stale'];
export const ADMIN_WHILE_LOADING_FLAGS: readonly CommandFlag[] = ['admin', 'loading', 'stale'];
export const ADMIN_FLAGS: readonly CommandFlag[] = ['admin', 'stale'];
export const CHANGE_FLAGS: readonly CommandFlag[] = ['no_async_loading', 'admin', 'stale'];

/** The reply to a command that would raise this node's epoch, which would take granted slots back. */
export const SLOTS_ARE_GRANTED = 'TRYAGAIN This node is handing whole slots over to another one';

const NOT_CONFIRMED = 'NOREPLICAS Too few replicas have confirmed the state of the slot in time.';

export const NONDETERMINISTIC: readonly string[] = ['nondeterministic_output'];

type Declaration = Pick<CommandSpec, 'name' | 'arity' | 'summary' | 'flags'> &
  Partial<
    Pick<
      CommandSpec,
      'syntax' | 'categories' | 'since' | 'changes' | 'complexity' | 'tips' | 'deprecatedSince' | 'replacedBy'
    >
  >;

export function subcommand(declaration: Declaration, run: ClusterSubcommand['run']): ClusterSubcommand {
  return { declaration: { since: '3.0.0', complexity: 'O(1)', ...declaration, group: 'cluster' }, run };
}

/**
 * Runs a subcommand or one step of it. If that changes the configuration, the reply is held until the change is on disk, because OK
 * guarantees that.
 */
export function replyingWhenSaved(client: Client, { actions }: SubcommandContext, run: () => void): void {
  const countBefore = actions.changesToSave;
  run();
  actions.openSlots.record();
  if (actions.changesToSave !== countBefore) actions.whenSaved(client.holdReplies());
}

/**
 * Blocks the client until this master's durable group has committed the records written so far, then continues the subcommand. It does not
 * wait inside a transaction or in a non-durable shard.
 */
export function whenConfirmed(client: Client, context: SubcommandContext, reply: () => void): void {
  const { server, actions } = context;
  const { blocking } = server;
  if (!actions.commitWaiter.isNeeded || !blocking.mayBlock(client)) return reply();
  const cancel = actions.commitWaiter.after(() => {
    replyingWhenSaved(client, context, reply);
    blocking.release(client);
  });
  const timeoutMs = server.config.values['min-replicas-acknowledge-timeout'];
  blocking.block(client, timeoutMs, () => client.reply.error(NOT_CONFIRMED), cancel);
}

/** Like {@link whenConfirmed}, for a reply about slot ownership, which is replicated only with shard elections. */
export function whenCommitted(client: Client, context: SubcommandContext, reply: () => void): void {
  if (context.actions.view.usesShardElections) whenConfirmed(client, context, reply);
  else reply();
}

/** Returns null after replying with an error. */
export function slotArgument(client: Client, text: string): Slot | null {
  const slot = parseInteger(text);
  if (isSlot(slot)) return slot;
  client.reply.error('ERR Invalid or out of range slot');
  return null;
}

/** Returns undefined after replying with an error. */
export function nodeArgument(
  client: Client,
  { actions }: SubcommandContext,
  text: string,
  error = `ERR Unknown node ${text}`,
): KnownNode | undefined {
  const node = actions.view.find(toNodeId(text));
  if (node === undefined) client.reply.error(error);
  return node;
}
