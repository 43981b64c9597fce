/** Turns the elements of a compact encoding into packed ones, for a stream's node that the kernels have declined. */
import type { CompactElements } from '../rdb/compact-elements.js';
import { ByteRange } from '../../base/resp/byte-range.js';
import { allocateBytes } from '../../base/resp/buffer-operations.js';
import { integerLength, writeInteger } from '../../base/resp/in-buffer-numbers.js';
import { writeElement } from './packed-elements.js';

const SHARED_BYTES = 128 * 1024;
/** An element grows by at most this many bytes: an integer becomes its digits or a score, and gets the frame of a list. */
const GROWTH_BYTES = 14;

const shared = allocateBytes(SHARED_BYTES);
const element = new ByteRange();

class PackedBuilder {
  bytes = shared;
  length = 0;

  /** Starts a new output of up to this size. `reserve(0)` releases a large buffer. */
  reserve(sizeBytes: number): void {
    this.bytes = sizeBytes > SHARED_BYTES ? allocateBytes(sizeBytes) : shared;
    this.length = 0;
  }

  add(elements: CompactElements, index: number): void {
    const { bytes, length: at } = this;
    const integer = elements.safeIntegerAt(index);
    if (Number.isNaN(integer)) {
      const { bytes: source, start, end } = elements.range(index, element);
      this.length = writeElement(bytes, at, source, start, end);
      element.clear();
    } else this.length = writeInteger(bytes, at + 1, integer, (bytes[at] = integerLength(integer)));
  }
}

/** The room that some elements need in a packed form. */
export function maxPackedBytesOf({ sizeBytes, length }: CompactElements): number {
  return sizeBytes + length * GROWTH_BYTES;
}

/** The shared builder. Its bytes are valid until the next value is read. */
export const builder = new PackedBuilder();
