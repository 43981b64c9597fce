/**
 * A glob pattern that is compiled for matching many texts, as by KEYS and the scans. Its literal prefix is compared a machine word at a
 * time. For the rest it keeps one bit for each pattern position that the text may have reached, so a byte costs one table lookup, whatever
 * the pattern has there.
 */
import { allocateBytes, equalBytes, writeLatin1 } from './buffer-operations.js';
import { matchOne, rangeMatchesGlob } from './glob.js';

/** The bits of a V8 small integer, minus the bit for the end of the pattern. */
const MAX_PATTERN_ELEMENTS = 29;
const MAX_PREPARED_LENGTH = 256;
const BYTE_VALUES = 256;
const UNKNOWN = -1;

class PreparedGlob {
  private pattern = '';
  private readonly prefix = allocateBytes(MAX_PREPARED_LENGTH);
  private prefixLength = 0;
  /** The positions of the elements after the prefix that match one byte. Null if they do not fit into the bits. */
  private elements: number[] | null = [];
  /** Bit `i` is set if an asterisk precedes element `i`, or the end. */
  private asterisks = 0;
  /** For each byte: the elements that match it. */
  private readonly masks = new Int32Array(BYTE_VALUES);

  /** Compiles a pattern. The calls of one scan have the same pattern, which is compiled only once. */
  prepare(pattern: string): this {
    if (pattern === this.pattern) return this;
    this.pattern = pattern;
    this.prefixLength = writeLatin1(this.prefix, 0, pattern.slice(0, pattern.search(/[*?[\\]|$/)));
    this.asterisks = 0;
    this.masks.fill(UNKNOWN);
    const elements: number[] = [];
    let at = this.prefixLength;
    while (at >= 0 && at < pattern.length && elements.length < MAX_PATTERN_ELEMENTS) {
      if (pattern[at] === '*') this.asterisks |= 1 << elements.length;
      else elements.push(at);
      at = endOfElement(pattern, at);
    }
    this.elements = at === pattern.length ? elements : null;
    return this;
  }

  matches(bytes: Buffer, start: number, end: number): boolean {
    const { prefixLength, elements, asterisks, masks } = this;
    if (end - start < prefixLength || !equalBytes(bytes, start, this.prefix, 0, prefixLength)) return false;
    if (elements === null) return rangeMatchesGlob(this.pattern, bytes, start, end);
    const complete = 1 << elements.length;
    const matchesAnyRest = complete & asterisks;
    let states = 1;
    for (let at = start + prefixLength; at < end && states !== 0 && (states & matchesAnyRest) === 0; at++) {
      const byte = bytes[at];
      if (masks[byte] === UNKNOWN) masks[byte] = this.maskOf(elements, byte);
      states = ((states & masks[byte]) << 1) | (states & asterisks);
    }
    return (states & complete) !== 0;
  }

  private maskOf(elements: readonly number[], byte: number): number {
    const { pattern } = this;
    let mask = 0;
    for (let i = 0; i < elements.length; i++)
      if (matchOne(pattern, elements[i], pattern.charCodeAt(elements[i]), byte, false) >= 0) mask |= 1 << i;
    return mask;
  }
}

/** -1 for a class that matches no byte. */
function endOfElement(pattern: string, at: number): number {
  if (pattern[at] !== '[') return Math.min(pattern.length, at + (pattern[at] === '\\' ? 2 : 1));
  let end = -1;
  for (let byte = 0; byte < BYTE_VALUES && end < 0; byte++)
    end = matchOne(pattern, at, pattern.charCodeAt(at), byte, false);
  return end;
}

export interface Glob {
  matches(bytes: Buffer, start: number, end: number): boolean;
}

const shared = new PreparedGlob();

/** The result is valid until the next call. */
export function prepareGlob(pattern: string): Glob {
  if (pattern.length <= MAX_PREPARED_LENGTH) return shared.prepare(pattern);
  return { matches: (bytes, start, end) => rangeMatchesGlob(pattern, bytes, start, end) };
}
