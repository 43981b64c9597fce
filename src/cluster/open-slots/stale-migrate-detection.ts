/**
 * Recognizes keys that MIGRATE has sent from a master that has since been replaced. They are older than those of its successor, so the
 * target refuses them. The connection's name identifies the sender.
 */
import { toNodeId } from '../../failover/node-ids.js';
import { shardMasterOf } from '../rules/shard-master.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';

const PREFIX = 'migrate-from-';

export const REPLACED_SENDER = 'ERR The sender of this key is not the master of its shard';

export function senderNameOf({ id }: KnownNode): string {
  return PREFIX + id;
}

export function senderOf(view: ClusterView, clientName: string): KnownNode | undefined {
  return clientName.startsWith(PREFIX) ? view.find(toNodeId(clientName.slice(PREFIX.length))) : undefined;
}

export function isReplacedSender(view: ClusterView, clientName: string): boolean {
  const sender = senderOf(view, clientName);
  return sender !== undefined && shardMasterOf(view, sender) !== sender;
}
