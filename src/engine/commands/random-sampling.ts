/** Random positions of elements for HRANDFIELD, SRANDMEMBER, SPOP and ZRANDMEMBER. */
import type { Randomness } from '../../base/platform/platform.js';
import { INT64_MIN } from '../../base/resp/numbers.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import type { ValueType } from '../../data/value-types/value-type.js';
import { NOT_AN_INTEGER, OUT_OF_RANGE, SYNTAX_ERROR } from './error-texts.js';
import { readAs } from './typed-key-lookup.js';
import type { Scannable } from './scanning.js';

/** When more than one in this many elements is wanted, a choice at each position is faster than drawing positions. */
const DRAWN_SHARE = 3;
/** Up to this length insertion is faster than Array.prototype.sort. */
const SHORT_LIST = 32;
/** The number of elements written between two checks of the client's output buffer. */
const ELEMENTS_PER_CHECK = 10_000;
/** A larger reply could exhaust the memory of the process, so this limit is independent of the output buffer limits. */
const MAX_REPLY_BYTES = 2 ** 31;

/**
 * HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
 * @param valuesOption the option that adds the values; null if there is none
 * @param write writes the current element
 * @param candidatesOf returns the ascending positions from which a number of elements are picked; null for all
 */
export function pickRandom<Handle extends Scannable>(
  client: Client,
  request: Request,
  type: ValueType<Handle>,
  valuesOption: string | null,
  write: (client: Client, handle: Handle, withValues: boolean) => void,
  candidatesOf?: (client: Client, handle: Handle, picks: number) => number[] | null,
): void {
  const { reply, server } = client;
  const { random } = server.platform;
  const hasCount = request.count > 2;
  const withValues = request.count === 4 && valuesOption !== null && request.isWord(3, valuesOption);
  if (request.count > 3 && valuesOption === null) return reply.error(SYNTAX_ERROR);
  const count = hasCount ? pickCount(client, request, withValues) : -1;
  if (Number.isNaN(count)) return;
  if (request.count > 3 && !withValues) return reply.error(SYNTAX_ERROR);
  const handle = readAs(client, request, 1, type);
  if (handle === null) return;
  const candidates = candidatesOf?.(client, handle, Math.abs(count)) ?? null;
  const size = candidates?.length ?? handle.value.size;
  if (size === 0) return hasCount ? reply.arrayHeader(0) : reply.nullBulk();
  const picks = count < 0 ? -count : Math.min(count, size);
  const distinct = count < 0 ? null : distinctPositions(random, size, picks);
  // With values, a RESP3 reply is an array of pairs and a RESP2 reply is one flat array.
  if (hasCount) reply.arrayHeader(withValues && reply.protocol === 2 ? picks * 2 : picks);
  handle.rewind();
  for (let i = 0; i < picks; i++) {
    const picked = distinct === null ? random.integer(size) : distinct[i];
    handle.seek(candidates === null ? picked : candidates[picked]);
    if (withValues && reply.protocol === 3) reply.arrayHeader(2);
    write(client, handle, withValues);
    if (i % ELEMENTS_PER_CHECK !== ELEMENTS_PER_CHECK - 1) continue;
    server.clients.checkOutputLimit(client);
    if (client.pendingOutputBytes > MAX_REPLY_BYTES) server.clients.dismiss(client, 'its reply is too large');
    if (client.closed) return;
  }
}

/**
 * The count argument; a negative one permits repeated elements. NaN after an error reply.
 * @param doubled each element comes with a value, so only half the range is valid
 */
function pickCount({ reply }: Client, request: Request, doubled: boolean): number {
  const safe = request.safeInteger(2);
  if (!Number.isNaN(safe)) return safe;
  const count = request.int64(2);
  const half = -INT64_MIN / 2n;
  if (count === null) reply.error(NOT_AN_INTEGER);
  else if (count === INT64_MIN)
    reply.error('ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807');
  else if (doubled && (count >= half || count <= -half)) reply.error(OUT_OF_RANGE);
  else return Number(count);
  return NaN;
}

/** `count` different positions below `size`, in ascending order; `count` is at most `size`. */
export function distinctPositions(random: Randomness, size: number, count: number): number[] {
  if (count <= SHORT_LIST && count < size) return fewPositions(random, size, count);
  if (count * DRAWN_SHARE <= size) {
    const positions: number[] = [];
    while (positions.length < count) {
      for (let i = positions.length; i < count; i++) positions.push(random.integer(size));
      positions.sort((a, b) => a - b);
      let distinct = 1;
      for (let i = 1; i < count; i++)
        if (positions[i] !== positions[i - 1]) positions[distinct++] = positions[i];
      if (distinct < count) positions.length = distinct;
    }
    return positions;
  }
  const positions = new Array<number>(count);
  for (let position = 0, wanted = count; wanted > 0; position++) {
    const left = size - position;
    if (wanted === left || random.integer(left) < wanted) positions[count - wanted--] = position;
  }
  return positions;
}

/** Draws each position among those that are still free, and inserts it in order. */
function fewPositions(random: Randomness, size: number, count: number): number[] {
  const positions = new Array<number>(count);
  for (let drawn = 0; drawn < count; drawn++) {
    const rank = random.integer(size - drawn);
    let to = drawn;
    // `positions[i] - i` free positions lie below `positions[i]`.
    for (; to > 0 && positions[to - 1] - (to - 1) > rank; to--) positions[to] = positions[to - 1];
    positions[to] = rank + to;
  }
  return positions;
}
