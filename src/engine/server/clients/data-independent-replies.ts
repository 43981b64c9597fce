/**
 * Decides which replies reveal nothing of the dataset. In a durable group these plain replies do not wait for replicas, so that a master
 * without replicas can still report its state.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Command } from '../dispatch/command.js';
import { HELLO_CHANNEL } from '../hello-channel.js';
import type { Client } from './client.js';

/**
 * Whether the reply to this call may depend on what clients have written. EXEC is judged by its queue, and by the watched keys, because it
 * reveals whether they have changed.
 */
export function revealsData(client: Client, command: Command, request: Request): boolean {
  if (!command.revealsData) return false;
  if (command.name === 'exec') {
    return client.transaction?.revealsData === true || client.watched !== null;
  }
  return !command.isPubSub || request.count < 2 || !request.is(1, HELLO_CHANNEL);
}

/** Whether an error reply reveals something of the dataset: these redirections say that a key is not on this node. */
export function refusalRevealsData(text: string): boolean {
  return text.startsWith('ASK ') || text.startsWith('TRYAGAIN ');
}
