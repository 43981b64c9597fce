/**
 * Redis's glob patterns over bytes: `*`, `?`, `[a-z]`, `[^a]`, backslash escapes.
 *
 * A match takes at most pattern length x text length steps, because the matcher only ever returns to the last `*`.
 * Two quirks of Redis's matcher are not copied: there, an empty text matches only an empty pattern, and a range
 * treats bytes above 0x7F as negative where C's `char` is signed.
 */
import { scratchBytesOf } from './buffer-operations.js';

/** A pattern with more asterisks matches nothing, as in Redis. The limit protects against expensive patterns. */
const MAX_ASTERISKS = 1000;

/** True if the whole text matches the pattern. `ignoreCase` ignores the case of A-Z. */
export function matchesGlob(pattern: string, text: string, ignoreCase = false): boolean {
  return rangeMatchesGlob(pattern, scratchBytesOf(text), 0, text.length, ignoreCase);
}

/** As {@link matchesGlob}, for a text that lies in a buffer. */
export function rangeMatchesGlob(
  pattern: string,
  bytes: Buffer,
  start: number,
  end: number,
  ignoreCase = false,
): boolean {
  let p = 0;
  let t = start;
  let starAt = -1;
  let starText = 0;
  /** The byte that must follow the last `*`; -1 if several can. */
  let afterStar = -1;
  let asterisks = 0;
  const { length } = pattern;
  while (t < end) {
    const code = p < length ? pattern.charCodeAt(p) : -1;
    const step = code === -1 || code === 42 ? -1 : matchOne(pattern, p, code, bytes[t], ignoreCase);
    if (step >= 0) {
      p = step;
      t++;
      continue;
    }
    if (code === 42) {
      if ((p === 0 || starAt !== p - 1) && ++asterisks > MAX_ASTERISKS) return false;
      if (p === length - 1) return true;
      starAt = p;
      starText = t;
      afterStar = ignoreCase ? -1 : plainByte(pattern.charCodeAt(p + 1));
    } else if (starAt >= 0) starText++;
    else return false;
    if (afterStar !== -1) while (starText < end && bytes[starText] !== afterStar) starText++;
    p = starAt + 1;
    t = starText;
  }
  while (p < pattern.length && pattern.charCodeAt(p) === 42) p++;
  return p === pattern.length;
}

function plainByte(code: number): number {
  return code === 42 || code === 63 || code === 91 || code === 92 ? -1 : code;
}

/** Matches one byte against the pattern element at `p`, which begins with `code`. Returns the position after the element, or -1. */
export function matchOne(
  pattern: string,
  p: number,
  code: number,
  byte: number,
  ignoreCase: boolean,
): number {
  if (code === 63) return p + 1;
  if (code === 91) return matchClass(pattern, p + 1, byte, ignoreCase);
  if (code === 92 && p + 1 < pattern.length) {
    return sameByte(pattern.charCodeAt(p + 1), byte, ignoreCase) ? p + 2 : -1;
  }
  return sameByte(code, byte, ignoreCase) ? p + 1 : -1;
}

function matchClass(pattern: string, start: number, byte: number, ignoreCase: boolean): number {
  let p = start;
  const negated = pattern.charCodeAt(p) === 94;
  if (negated) p++;
  let matched = false;
  const wanted = fold(byte, ignoreCase);
  for (; p < pattern.length && pattern.charCodeAt(p) !== 93; p++) {
    if (pattern.charCodeAt(p) === 92 && p + 1 < pattern.length) {
      p++;
      if (pattern.charCodeAt(p) === byte) matched = true;
    } else if (pattern.charCodeAt(p + 1) === 45 && p + 2 < pattern.length) {
      const from = pattern.charCodeAt(p);
      const to = pattern.charCodeAt(p + 2);
      const low = fold(Math.min(from, to), ignoreCase);
      const high = fold(Math.max(from, to), ignoreCase);
      if (wanted >= low && wanted <= high) matched = true;
      p += 2;
    } else if (fold(pattern.charCodeAt(p), ignoreCase) === wanted) {
      matched = true;
    }
  }
  const after = p < pattern.length ? p + 1 : p;
  return matched !== negated ? after : -1;
}

function sameByte(a: number, b: number, ignoreCase: boolean): boolean {
  return a === b || (ignoreCase && fold(a, true) === fold(b, true));
}

function fold(code: number, ignoreCase: boolean): number {
  return ignoreCase && code >= 65 && code <= 90 ? code + 32 : code;
}
