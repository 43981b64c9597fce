/** A node's flags as names (CLUSTER NODES, nodes.conf) and as bits (headers, gossip). */
import { NodeFlag } from '../bus/message.js';
import type { KnownNode } from './node.js';

/** The flags in the order of a CLUSTER NODES line. `name` is null for flags that exist only as bits. */
const FLAGS: readonly {
  readonly word: string | null;
  readonly bit: number;
  readonly isSet: (node: KnownNode, isMyself: boolean) => boolean;
}[] = [
  { word: 'myself', bit: NodeFlag.myself, isSet: (_node, isMyself) => isMyself },
  { word: 'master', bit: NodeFlag.master, isSet: (node) => hasRole(node, 'master') },
  { word: 'slave', bit: NodeFlag.replica, isSet: (node) => hasRole(node, 'replica') },
  { word: 'fail?', bit: NodeFlag.suspected, isSet: (node) => node.health === 'suspected' },
  { word: 'fail', bit: NodeFlag.failed, isSet: (node) => node.health === 'failed' },
  { word: 'handshake', bit: NodeFlag.handshake, isSet: (node) => node.membership === 'handshake' },
  { word: 'noaddr', bit: NodeFlag.noAddress, isSet: (node) => node.hasNoAddress },
  { word: null, bit: NodeFlag.meet, isSet: (node) => node.sendsMeet },
  { word: null, bit: NodeFlag.acceptsMigration, isSet: (node) => node.acceptsMigration },
  { word: 'nofailover', bit: NodeFlag.neverFailsOver, isSet: (node) => node.neverFailsOver },
];

/** The role of a node is unknown until the handshake ends. */
function hasRole({ membership, role }: KnownNode, wanted: KnownNode['role']): boolean {
  return membership === 'member' && role === wanted;
}

/** The node's flags as a comma-separated list. */
export function flagWords(node: KnownNode, isMyself: boolean): string {
  const words = FLAGS.filter(({ word, isSet }) => word !== null && isSet(node, isMyself));
  return words.length === 0 ? 'noflags' : words.map(({ word }) => word).join(',');
}

export function flagBits(node: KnownNode, isMyself: boolean): number {
  let bits = 0;
  for (const { bit, isSet } of FLAGS) if (isSet(node, isMyself)) bits |= bit;
  return bits;
}
