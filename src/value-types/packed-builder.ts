/**
 * Turns a compact encoding of Redis into the packed form in one pass. A loader that finds the result unusual (too large for the
 * packed form, or with a repeated name) drops it, and adds the items one by one with all checks.
 */
import type { CompactElements } from '../rdb/compact-elements.js';
import { ByteRange } from '../resp/byte-range.js';
import { allocateBytes, viewOf } from '../resp/byte-ranges.js';
import { integerLength, writeInteger } from '../resp/number-bytes.js';
import { writeElement } from './packed-elements.js';

const SHARED_BYTES = 128 * 1024;
/** An element grows by at most so many bytes: an integer becomes its digits or a score, and gets the frame of a list. */
const GROWTH_BYTES = 14;
/** The table of names is searched without a keyed hash, so their number is limited. */
const MOST_NAMES = 512;

const shared = allocateBytes(SHARED_BYTES);
const nameHashes = new Int32Array(4 * MOST_NAMES);
const wideInteger = new ByteRange();

class PackedBuilder {
  bytes = shared;
  length = 0;
  /** The length of the longest element, and where the bytes of the last one begin. */
  longestBytes = 0;
  lastStart = 0;
  private nameBits = 0;

  /** Begins a collection with so many distinct names. Returns false if it is too large. */
  begin(mostBytes: number, names: number): boolean {
    if (names > MOST_NAMES || mostBytes > SHARED_BYTES) return false;
    this.reserve(0);
    this.nameBits = 33 - Math.clz32(names);
    for (let slot = 0; slot < 1 << this.nameBits; slot++) nameHashes[slot] = 0;
    return true;
  }

  /** Begins bytes of any size. `reserve(0)` lets go of a large buffer. */
  reserve(sizeBytes: number): void {
    this.bytes = sizeBytes > SHARED_BYTES ? allocateBytes(sizeBytes) : shared;
    this.length = this.longestBytes = 0;
  }

  add(elements: CompactElements, index: number): void {
    const { bytes, length: at } = this;
    let elementBytes: number;
    if (elements.isRange(index)) {
      const start = elements.startOf(index);
      const end = elements.endOf(index);
      elementBytes = end - start;
      this.length = writeElement(bytes, at, elements.bytes, start, end);
    } else {
      const integer = elements.safeIntegerAt(index);
      if (Number.isNaN(integer)) {
        elementBytes = elements.range(index, wideInteger).length;
        this.length = writeElement(bytes, at, wideInteger.bytes, 0, elementBytes);
      } else {
        bytes[at] = elementBytes = integerLength(integer);
        this.length = writeInteger(bytes, at + 1, integer, elementBytes);
      }
    }
    this.lastStart = this.length - elementBytes;
    if (elementBytes > this.longestBytes) this.longestBytes = elementBytes;
  }

  /** As {@link add}, for a field or a member. Returns false if an earlier one may be equal. */
  addName(elements: CompactElements, index: number): boolean {
    const at = this.length;
    this.add(elements, index);
    return this.isNewName(at);
  }

  /** As {@link addName}, for a string of its own. */
  addPlainName({ bytes, start, end }: ByteRange): boolean {
    const at = this.length;
    this.length = writeElement(this.bytes, at, bytes, start, end);
    return this.isNewName(at);
  }

  /** Notes the hash of the last element, which begins at a position. */
  private isNewName(start: number): boolean {
    const view = viewOf(shared);
    const end = this.length;
    view.setInt32(end, 0);
    let hash = 0;
    for (let at = start; at < end; at += 4)
      hash = Math.imul(((hash << 15) | (hash >>> 17)) ^ view.getInt32(at, true), 0x9e3779b1);
    hash |= 1;
    const mask = (1 << this.nameBits) - 1;
    let slot = hash >>> (32 - this.nameBits);
    for (; nameHashes[slot] !== 0; slot = (slot + 1) & mask) if (nameHashes[slot] === hash) return false;
    nameHashes[slot] = hash;
    return true;
  }
}

/** The room that some elements need in a packed form. */
export function mostBytesOf({ sizeBytes, length }: CompactElements): number {
  return sizeBytes + length * GROWTH_BYTES;
}

/** Its bytes are valid until the next value is read. */
export const builder = new PackedBuilder();
