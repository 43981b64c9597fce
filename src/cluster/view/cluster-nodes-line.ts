/**
 * A node as one line of text, for CLUSTER NODES, CLUSTER REPLICAS and nodes.conf. Tools split it at the blanks.
 *
 * Reference: the CLUSTER commands of Redis 7.2.
 */
import { pushAll } from '../../base/platform/arrays.js';
import { rangeText } from '../../client/cluster-nodes.js';
import type { ClusterView } from './cluster-view.js';
import { flagNames } from './node-flags.js';
import type { KnownNode } from './node.js';
import { clientPort } from './ports.js';

/**
 * Formats the line, without its line feed.
 * @param auxFields the text after the address: empty, or beginning with a comma
 * @param isTls whether the line has the TLS port
 */
export function nodeLine(node: KnownNode, view: ClusterView, auxFields: string, isTls: boolean): string {
  const isMyself = node === view.myself;
  const fields = [
    node.id,
    `${node.host}:${clientPort(node, view, isTls)}@${node.busPort}${auxFields}`,
    flagNames(node, isMyself),
    node.master?.id ?? '-',
    String(node.pingSentMs),
    String(node.pongReceivedMs),
    String(node.effectiveConfigEpoch),
    isMyself || node.isLinked ? 'connected' : 'disconnected',
    ...node.slots.ranges().map(rangeText),
  ];
  if (isMyself) pushAll(fields, openSlots(view));
  return fields.join(' ');
}

/** The slots that this node is migrating or importing, in ascending order. */
function openSlots({ migratingTo, importingFrom }: ClusterView): string[] {
  const moves = [
    ...[...migratingTo].map(([slot, node]) => ({ slot, text: `[${slot}->-${node.id}]` })),
    ...[...importingFrom].map(([slot, node]) => ({ slot, text: `[${slot}-<-${node.id}]` })),
  ];
  return moves.sort((a, b) => a.slot - b.slot).map(({ text }) => text);
}
