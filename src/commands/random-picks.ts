/** Random positions of elements for HRANDFIELD, SRANDMEMBER, SPOP and ZRANDMEMBER. */
import type { Randomness } from '../platform/platform.js';
import { INT64_MIN, parseInt64 } from '../resp/numbers.js';
import type { Client } from '../server/clients/client.js';
import { NOT_AN_INTEGER, OUT_OF_RANGE } from './error-texts.js';

/**
 * When more than one in this many elements is wanted, shuffling all positions is faster than drawing until
 * enough of them differ.
 */
const SHUFFLE_SHARE = 3;
/** The number of elements written between two checks of the client's output buffer. */
const ELEMENTS_PER_CHECK = 10_000;
/**
 * The largest reply, independent of the limits of output buffers. A larger one could exhaust the memory of
 * the process.
 */
const MAX_REPLY_BYTES = 2 ** 31;

/**
 * The count argument; a negative one permits repeated elements.
 * @param doubled each element comes with a value, so only half the range is valid
 */
export function pickCountArgument(client: Client, text: string, doubled: boolean): number {
  const count = parseInt64(text);
  if (count === null) {
    client.reply.error(NOT_AN_INTEGER);
    return NaN;
  }
  if (count === INT64_MIN) {
    client.reply.error(
      'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
    );
    return NaN;
  }
  const half = -INT64_MIN / 2n;
  if (doubled && (count >= half || count <= -half)) {
    client.reply.error(OUT_OF_RANGE);
    return NaN;
  }
  return Number(count);
}

/** `count` different positions below `size`, in ascending order; `count` is at most `size`. */
export function distinctPositions(random: Randomness, size: number, count: number): number[] {
  if (count * SHUFFLE_SHARE <= size) {
    const chosen = new Set<number>();
    while (chosen.size < count) chosen.add(random.integer(size));
    return [...chosen].sort((a, b) => a - b);
  }
  const positions = Array.from({ length: size }, (_, position) => position);
  for (let i = 0; i < count; i++) {
    const j = i + random.integer(size - i);
    const swapped = positions[i];
    positions[i] = positions[j];
    positions[j] = swapped;
  }
  return positions.slice(0, count).sort((a, b) => a - b);
}

/**
 * Writes `count` random elements, which may repeat. Stops when the client's output buffer exceeds its limit.
 */
export function writeRepeatedPicks(
  client: Client,
  size: number,
  count: number,
  writeAt: (position: number) => void,
): void {
  const { random } = client.server.platform;
  for (let i = 0; i < count; i++) {
    writeAt(random.integer(size));
    if (i % ELEMENTS_PER_CHECK !== 0) continue;
    client.server.clients.checkOutputLimit(client);
    if (client.pendingOutputBytes > MAX_REPLY_BYTES) client.close();
    if (client.closed) return;
  }
}
