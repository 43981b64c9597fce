/**
 * The keyed hash of databases and dictionaries: HalfSipHash-1-2 over bytes.
 *
 * Clients choose the keys, so a client that does not know the seed must not be able to construct collisions.
 * The SipHash family has this property (stock Redis uses SipHash-1-2). The half-width form computes with
 * 32-bit words, which JavaScript handles fast; it costs about as much as FNV.
 */
import type { Secret } from '../../../base/platform/platform.js';
import { scratchBytesOf, viewOf } from '../../../base/resp/buffer-operations.js';

/** One per server is enough. */
export type HashSeed = Secret;

/** As {@link hashBytes}, for a byte string. */
export function hashKey(key: string, seed: HashSeed): number {
  return hashBytes(scratchBytesOf(key), 0, key.length, seed);
}

/** Hashes the bytes from `start` up to but not including `end` to a signed 32-bit integer. */
export function hashBytes(bytes: Buffer, start: number, end: number, seed: HashSeed): number {
  const length = end - start;
  const view = viewOf(bytes);
  let v0 = seed[0];
  let v1 = seed[1];
  let v2 = 0x6c796765 ^ v0;
  let v3 = 0x74656462 ^ v1;
  const lastWord = start + (length & ~3);
  let i = start;
  // The last word carries the remaining bytes and the length; it takes the same round as the others.
  for (;;) {
    let word: number;
    if (i < lastWord) {
      word = view.getInt32(i, true);
    } else {
      word = length << 24;
      for (let shift = 0, j = i; j < end; j++, shift += 8) word |= view.getUint8(j) << shift;
    }
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
    if (i >= lastWord) break;
    i += 4;
  }
  v2 ^= 0xff;
  for (let round = 0; round < 2; round++) {
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
  }
  return v1 ^ v3;
}
