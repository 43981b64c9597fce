/** The part of a table that lets a pipeline bring its keys into the processor's cache (engine/server/dispatch/prefetch.ts). */

export interface Prefetchable {
  readonly size: number;
  hashOfBytes(bytes: Buffer, start: number, end: number): number;
  /** Reads the index and the entries of some hashes. It overwrites the hashes. */
  prefetch(hashes: Int32Array, count: number): void;
}

const CACHE_LINE_WORDS = 16;
const lastRead = new Int32Array(1);

/** Uses the result of a read, because the compiler would otherwise leave the read out. */
export function keepRead(word: number): void {
  lastRead[0] = word;
}

/** Reads two cache lines from a position on. */
export function touchWords(words: Int32Array, at: number): void {
  keepRead(words[at] ^ words[Math.min(at + CACHE_LINE_WORDS, words.length - 1)]);
}
