/** The hash of elements: MurmurHash64A with Redis's seed, in halves of 32 bits, because bigints are allocated. */
import { viewOf } from '../../../base/resp/buffer-operations.js';
import { INDEX_BITS, REGISTERS, VALUE_BITS } from './header.js';

const SEED = 0xadc83b19;
const MULTIPLIER_LOW = 0x5bd1e995;
const MULTIPLIER_HIGH = 0xc6a4a793 | 0;
/** The algorithm shifts by 47 bits, which moves the high half into the low one. */
const SHIFT = 47 - 32;

function lowProduct(low: number): number {
  return Math.imul(low, MULTIPLIER_LOW);
}

function highProduct(low: number, high: number): number {
  // The product of doubles is off by far less than 2^31, so rounding gives the exact carry.
  const carry = (((low >>> 0) * MULTIPLIER_LOW - (lowProduct(low) >>> 0)) / 2 ** 32 + 0.5) | 0;
  return (carry + Math.imul(low, MULTIPLIER_HIGH) + Math.imul(high, MULTIPLIER_LOW)) | 0;
}

/** The register of an element in the low {@link INDEX_BITS}, and above them the value that the element gives it. */
export function hashElement(bytes: Buffer, start: number, end: number): number {
  const view = viewOf(bytes);
  let low = lowProduct(end - start) ^ SEED;
  let high = highProduct(end - start, 0);
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const word = view.getInt32(at, true);
    const wordHigh = highProduct(word, view.getInt32(at + 4, true));
    const wordLow = lowProduct(word) ^ (wordHigh >>> SHIFT);
    low ^= lowProduct(wordLow);
    high = highProduct(low, high ^ highProduct(wordLow, wordHigh));
    low = lowProduct(low);
  }
  if (at < end) {
    for (let i = 0; at + i < end; i++) {
      if (i < 4) low ^= bytes[at + i] << (8 * i);
      else high ^= bytes[at + i] << (8 * i - 32);
    }
    high = highProduct(low, high);
    low = lowProduct(low);
  }
  low ^= high >>> SHIFT;
  high = highProduct(low, high);
  low = lowProduct(low) ^ (high >>> SHIFT);
  const rest = low >>> INDEX_BITS;
  const zeros =
    rest !== 0 ? trailingZeros(rest) : high !== 0 ? 32 - INDEX_BITS + trailingZeros(high) : VALUE_BITS;
  return ((zeros + 1) << INDEX_BITS) | (low & (REGISTERS - 1));
}

function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word);
}
