/** Compares the values of keys that exist at two nodes. Equal values can be overwritten without loss. */
import { ReplyError, type Reply } from '../../../client/reply.js';
import { FOOTER_BYTES } from '../../../data/rdb/format.js';
import { NodeReplyError } from './errors.js';
import type { ClusterNode } from './node.js';

type ComparedNode = Pick<ClusterNode, 'address' | 'request'>;

/** The reply of DEBUG DIGEST-VALUE for a missing key. */
const DIGEST_OF_NOTHING = '0'.repeat(40);

/** @returns the keys with different values at the two nodes. @throws NodeReplyError when a node returns an error */
export async function findDifferentValues(
  source: ComparedNode,
  target: ComparedNode,
  keys: readonly string[],
): Promise<string[]> {
  const nodes = [source, target];
  const digests = await Promise.all(nodes.map((node) => digestsOf(node, keys)));
  // DEBUG is disabled by default. Equal serializations also mean equal values.
  const [here, there] = digests.every((list) => list !== null)
    ? digests
    : await Promise.all(nodes.map((node) => Promise.all(keys.map((key) => serialization(node, key)))));
  return keys.filter((_, index) => {
    const [one, other] = [here[index], there[index]];
    return one !== null && other !== null && one !== other;
  });
}

/** Returns a digest for each key, null for a missing key. The whole list is null if the node refuses DEBUG. */
async function digestsOf(node: ComparedNode, keys: readonly string[]): Promise<(string | null)[] | null> {
  const digests = await node.request('DEBUG', 'DIGEST-VALUE', keys);
  if (!Array.isArray(digests)) return null;
  return digests.map((digest) => (digest === DIGEST_OF_NOTHING ? null : String(digest)));
}

async function serialization(node: ComparedNode, key: string): Promise<string | null> {
  // A node that is importing the slot needs ASKING. The other node ignores it.
  const [, dump] = await Promise.all([node.request('ASKING'), node.request('DUMP', key)]);
  return dumpOf(node, dump);
}

function dumpOf(node: ComparedNode, dump: Reply): string | null {
  // The footer differs between servers for the same value.
  if (!(dump instanceof ReplyError)) return typeof dump === 'string' ? dump.slice(0, -FOOTER_BYTES) : null;
  // A node that is migrating the slot replies with ASK for a key that it does not have.
  if (dump.code === 'ASK') return null;
  throw new NodeReplyError(node.address, dump.message);
}
