/** Functions of the nodes' views of a cluster. Pure. */
import { rangesOf, type NodeView } from '../../../client/cluster-nodes.js';

export function coversSlot(view: NodeView, slot: number): boolean {
  return rangesOf(view).some(({ first, last }) => slot >= first && slot <= last);
}

/** The part of a view that must be equal on all nodes, as text: roles, masters of replicas, and owners of slots. */
export function agreedConfiguration(views: readonly NodeView[]): string {
  return views
    .map((view) => `${view.id} ${view.masterId ?? `${view.configEpoch} ${view.slots.join(' ')}`}`)
    .sort()
    .join('\n');
}
