/** Sets the scores of members for ZADD, ZINCRBY and GEOADD. */
import { keyEvent } from '../../../data/keyspace/key-events.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { SORTED_SET } from '../../../data/value-types/sorted-set/type.js';
import { writeAs } from '../typed-key-lookup.js';

/** Up to this many members, reserving space in advance saves no move of the record. */
const FEW_MEMBERS = 3;

const ZADD = keyEvent('SortedSet', 'zadd');
const ZINCR = keyEvent('SortedSet', 'zincr');

export const NX = 1;
export const XX = 2;
export const CH = 4;
export const GT = 8;
export const LT = 16;
export const INCR = 32;

/** The bit of the option in an argument; 0 if it is none. */
export function addOptionAt(request: Request, index: number): number {
  if (request.lengthOf(index) !== 2) return request.isWord(index, 'incr') ? INCR : 0;
  if (request.isWord(index, 'nx')) return NX;
  if (request.isWord(index, 'xx')) return XX;
  if (request.isWord(index, 'ch')) return CH;
  if (request.isWord(index, 'gt')) return GT;
  return request.isWord(index, 'lt') ? LT : 0;
}

/**
 * Sets the scores and replies. Returns whether the set has changed.
 * @param first the index of the first member
 * @param step the distance to the next one
 * @param scoreFor reads the score of a member from the arguments before it, which the caller has checked
 */
export function addMembers(
  client: Client,
  request: Request,
  options: number,
  first: number,
  step: number,
  scoreFor: (request: Request, memberIndex: number) => number,
): boolean {
  const { reply } = client;
  const { buffer, count } = request;
  const entry = client.database.at(request, 1);
  const set = writeAs(client, entry, SORTED_SET);
  if (set === null) return false;
  if (!entry.exists) {
    set.expect((count - 1 - first) / step + 1, 0);
    // A member with its score takes fewer bytes than in the request.
    if (count - first > FEW_MEMBERS * step) entry.expectBytes(request.end - request.startOf(first));
  }
  const increments = (options & INCR) !== 0;
  let added = 0;
  let updated = 0;
  let result = NaN;
  for (let i = first; i < count; i += step) {
    const start = request.startOf(i);
    const end = request.endOf(i);
    let score = scoreFor(request, i);
    const exists = set.find(buffer, start, end);
    if ((options & (exists ? NX : XX)) !== 0) continue;
    if (exists && increments) score += set.score;
    if (Number.isNaN(score)) {
      reply.error('ERR resulting score is not a number (NaN)');
      return false;
    }
    if (!exists) {
      set.insert(buffer, start, end, score);
      added++;
    } else if (score === set.score) {
      // -0 and 0 compare equal, so the existing one stays, as in Redis.
      if ((options & (GT | LT)) !== 0) continue;
    } else {
      if ((options & (score > set.score ? LT : GT)) !== 0) continue;
      set.rescore(buffer, start, end, score);
      updated++;
    }
    result = score;
  }
  entry.trim();
  if (!increments) reply.integer((options & CH) !== 0 ? added + updated : added);
  else if (Number.isNaN(result)) reply.nullBulk();
  else reply.double(result);
  if (added + updated > 0) entry.changed(increments ? ZINCR : ZADD, added + updated);
  return added + updated > 0;
}
