/**
 * Random numbers that can be repeated: the same seed gives the same numbers, on every machine and version of Node.
 *
 * The generator is xoshiro128** (Blackman and Vigna). Its state is filled by splitmix32.
 */
import type { Randomness, Secret } from '../platform.js';

export class SeededRandom implements Randomness {
  private s0: number;
  private s1: number;
  private s2: number;
  private s3: number;

  constructor(seed: string) {
    let state = hashText(seed);
    const next = (): number => {
      state = (state + 0x9e3779b9) | 0;
      let z = state;
      z = Math.imul(z ^ (z >>> 16), 0x21f0aaad);
      z = Math.imul(z ^ (z >>> 15), 0x735a2d97);
      return z ^ (z >>> 15);
    };
    this.s0 = next();
    this.s1 = next();
    this.s2 = next();
    this.s3 = next();
  }

  fraction(): number {
    return (this.uint32() * 2 ** 21 + (this.uint32() >>> 11)) / 2 ** 53;
  }

  integer(bound: number): number {
    return Math.floor(this.fraction() * bound);
  }

  /** A simulation has no attacker, so the second word is derived from the first. */
  secret(): Secret {
    const first = this.integer(2 ** 32);
    return Int32Array.of(first, Math.imul(first, 0x9e3779b1) ^ 0x5bd1e995);
  }

  hex(length: number): string {
    let text = '';
    while (text.length < length) text += this.uint32().toString(16).padStart(8, '0');
    return text.slice(0, length);
  }

  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  private uint32(): number {
    const result = Math.imul(rotateLeft(Math.imul(this.s1, 5), 7), 9) >>> 0;
    const shifted = this.s1 << 9;
    this.s2 ^= this.s0;
    this.s3 ^= this.s1;
    this.s1 ^= this.s2;
    this.s0 ^= this.s3;
    this.s2 ^= shifted;
    this.s3 = rotateLeft(this.s3, 11);
    return result;
  }
}

/** A well-mixed 32-bit number from a text (FNV-1a, then an avalanche step). */
export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index++) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) >>> 0;
}

function rotateLeft(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}
