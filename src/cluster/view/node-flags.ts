/** A node's flags as names (CLUSTER NODES, nodes.conf) and as bits (headers, gossip). */
import { NodeFlag } from '../bus/message.js';
import type { KnownNode } from './node.js';

/** The flags in the order of a CLUSTER NODES line. `name` is null for flags that exist only as bits. */
const FLAGS: readonly {
  readonly name: string | null;
  readonly bit: number;
  readonly isSet: (node: KnownNode, isMyself: boolean) => boolean;
}[] = [
  { name: 'myself', bit: NodeFlag.myself, isSet: (_node, isMyself) => isMyself },
  { name: 'master', bit: NodeFlag.master, isSet: (node) => hasRole(node, 'master') },
  { name: 'slave', bit: NodeFlag.replica, isSet: (node) => hasRole(node, 'replica') },
  { name: 'fail?', bit: NodeFlag.suspected, isSet: (node) => node.health === 'suspected' },
  { name: 'fail', bit: NodeFlag.failed, isSet: (node) => node.health === 'failed' },
  { name: 'handshake', bit: NodeFlag.handshake, isSet: (node) => node.membership === 'handshake' },
  { name: 'noaddr', bit: NodeFlag.noAddress, isSet: (node) => node.hasNoAddress },
  { name: null, bit: NodeFlag.meet, isSet: (node) => node.sendsMeet },
  { name: null, bit: NodeFlag.acceptsMigration, isSet: (node) => node.acceptsMigration },
  { name: 'nofailover', bit: NodeFlag.neverFailsOver, isSet: (node) => node.neverFailsOver },
];

/** The role of a node is unknown until the handshake ends. */
function hasRole({ membership, role }: KnownNode, wanted: KnownNode['role']): boolean {
  return membership === 'member' && role === wanted;
}

export function flagNames(node: KnownNode, isMyself: boolean): string {
  const flags = FLAGS.filter(({ name, isSet }) => name !== null && isSet(node, isMyself));
  return flags.length === 0 ? 'noflags' : flags.map(({ name }) => name).join(',');
}

export function flagBits(node: KnownNode, isMyself: boolean): number {
  let bits = 0;
  for (const { bit, isSet } of FLAGS) if (isSet(node, isMyself)) bits |= bit;
  return bits;
}
