/** Makes a reply or a new sorted set of members with their scores. */
import { DetachedValue, TypeCode, type Value } from '../../../data/keyspace/value.js';
import type { ReplySink } from '../../../base/resp/reply-sink.js';
import type { Client } from '../../server/clients/client.js';
import { SortedSet, type Ranked } from '../../../data/value-types/sorted-set/sorted-set.js';
import { ELEMENT_OVERHEAD_BYTES, mayAllocate } from '../memory-check.js';

/** A member of a large sorted set is in a dictionary and in a tree. */
const SORTED_ELEMENT_BYTES = 1.5 * ELEMENT_OVERHEAD_BYTES;

/** Members alone, members and scores in turn, or an array for each member with its score. */
export type Layout = 'members' | 'flat' | 'pairs';

export function layoutFor({ protocol }: ReplySink, withScores: boolean): Layout {
  return !withScores ? 'members' : protocol === 3 ? 'pairs' : 'flat';
}

/** Writes an array of `count` members from a rank on. */
export function writeRange(
  reply: ReplySink,
  source: Ranked,
  rank: number,
  count: number,
  isReversed: boolean,
  layout: Layout,
): void {
  reply.arrayHeader(layout === 'flat' ? 2 * count : count);
  for (let i = 0; i < count; i++)
    writeMember(reply, source, isReversed ? rank + count - 1 - i : rank + i, layout);
}

export function writeMember(reply: ReplySink, source: Ranked, rank: number, layout: Layout): void {
  source.seek(rank);
  if (layout === 'pairs') reply.arrayHeader(2);
  reply.bulkBuffer(source.bytes, source.start, source.end);
  if (layout !== 'members') reply.double(source.score);
}

/** A new sorted set; see {@link SortedSet.fill}. Null after an error reply. */
export function collect(
  client: Client,
  source: Ranked,
  rank: number,
  count: number,
  maxElementBytes = 0,
): Value | null {
  let bytes = count * SORTED_ELEMENT_BYTES;
  for (let i = 0; i < count; i++) {
    source.seek(rank + i);
    bytes += source.end - source.start;
  }
  if (!mayAllocate(client, bytes)) return null;
  const set = new SortedSet(new DetachedValue(TypeCode.SortedSet, client.server.keyspace.limits));
  set.fill(source, rank, count, maxElementBytes);
  return set.value;
}
