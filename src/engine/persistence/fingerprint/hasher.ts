/**
 * A fast 64-bit hash that allocates nothing. It detects accidents, and does not resist an attacker.
 * Servers compare its results, so any change needs a new protocol version (replication/consistency/protocol.ts).
 */
import { viewOf } from '../../../base/resp/buffer-operations.js';

const ODD_A = 0x9e3779b1 | 0;
const ODD_B = 0x85ebca77 | 0;
const scratch = new DataView(new ArrayBuffer(8));

export class Hasher {
  high = 0;
  low = 0;

  reset(): this {
    this.high = ODD_A;
    this.low = ODD_B;
    return this;
  }

  args(first: number, second: number): this {
    this.high = round(this.high, first);
    this.low = round(this.low ^ this.high, second);
    return this;
  }

  number(value: number): this {
    // Adding 0 turns -0 into 0, as some encodings do.
    scratch.setFloat64(0, value + 0, true);
    return this.args(scratch.getInt32(0, true), scratch.getInt32(4, true));
  }

  /** Adds the bytes and their length. */
  range(bytes: Buffer, start: number, end: number): this {
    const view = viewOf(bytes);
    let high = this.high | 0;
    let low = this.low | 0;
    let at = start;
    for (; at + 8 <= end; at += 8) {
      high = round(high, view.getInt32(at, true));
      low = round(low ^ high, view.getInt32(at + 4, true));
    }
    let word = 0;
    if (at + 4 <= end) {
      word = view.getInt32(at, true);
      at += 4;
    }
    let rest = end - start;
    for (; at < end; at++) rest = (rest << 8) | view.getUint8(at);
    this.high = high = round(high, word);
    this.low = round(low ^ high, rest);
    return this;
  }

  text(text: string): this {
    for (let i = 0; i < text.length; i++) this.args(text.charCodeAt(i), 0);
    return this.args(text.length, 1);
  }

  /** Spreads each input bit over both words, so that results can be summed. */
  finish(): this {
    this.high = avalanche(this.high ^ this.low);
    this.low = avalanche((this.low + this.high) | 0);
    return this;
  }

  /** Adds an element of a collection whose order does not matter. */
  addUnordered(element: Hasher): void {
    element.finish();
    this.high = (this.high + element.high) | 0;
    this.low = (this.low + element.low) | 0;
  }

  toString(): string {
    return `${(this.high >>> 0).toString(36)}.${(this.low >>> 0).toString(36)}`;
  }
}

function round(state: number, word: number): number {
  const sum = (state + Math.imul(word, ODD_B)) | 0;
  return Math.imul((sum << 13) | (sum >>> 19), ODD_A);
}

function avalanche(word: number): number {
  const mixed = Math.imul(word ^ (word >>> 15), ODD_B);
  return mixed ^ (mixed >>> 13);
}
