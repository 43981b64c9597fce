/** A string or a packed collection in a block of its own, because it is too long for a record or belongs to no key. */
import { copyBytes, NO_BYTES } from '../../../base/resp/byte-ranges.js';
import { LONGEST_BUFFER_BYTES } from '../../../base/resp/string-limits.js';
import {
  allocateBlock,
  BLOCK_OVERHEAD_BYTES,
  freeBlock,
  freeSharedBlock,
  hasFrozenValues,
  relocateBlock,
} from './blocks.js';
import { LargeValue } from './large-value.js';

/** Bytes that grow get this share as spare room, so that growth takes constant time for each byte. */
const SPARE_SHARE = 1 / 4;
/** Shorter bytes belong to no key, and soon move into a record. They grow in few steps. */
const SMALL_BYTES = 8 * 1024;

export class LongBytes extends LargeValue {
  block = NO_BYTES;
  length = 0;
  count = 0;
  /** A frozen value reads the block, so it is copied before a change. */
  private isShared = false;

  get size(): number {
    return this.count;
  }

  get sizeBytes(): number {
    return this.block.length + BLOCK_OVERHEAD_BYTES;
  }

  /** Makes the block writable and gives it another length. The first `keptBytes` stay. Nothing changes if the allocation fails. */
  resize(length: number, keptBytes: number): void {
    const old = this.block;
    const roomBytes = old.length;
    if (this.keepsBlock(length, keptBytes)) {
      this.length = length;
      return;
    }
    const grownBytes =
      length < SMALL_BYTES ? 2 * length + 256 : keptBytes + Math.floor(keptBytes * SPARE_SHARE);
    const block = allocateBlock(
      Math.min(Math.max(length, length > roomBytes && keptBytes > 0 ? grownBytes : 0), LONGEST_BUFFER_BYTES),
    );
    copyBytes(old, 0, block, 0, keptBytes);
    this.free();
    this.block = block;
    this.length = length;
  }

  /** Whether {@link resize} needs no new block. */
  keepsBlock(length: number, keptBytes: number): boolean {
    const roomBytes = this.block.length;
    const isRoomy = roomBytes - length > (keptBytes === 0 ? length * SPARE_SHARE : length * 1.25) + 512;
    return length <= roomBytes && !isRoomy && !(this.isShared && hasFrozenValues());
  }

  copy(): LongBytes {
    const copy = new LongBytes();
    copy.resize(this.length, 0);
    copy.count = this.count;
    copyBytes(this.block, 0, copy.block, 0, this.length);
    return copy;
  }

  freeze(): LongBytes {
    const frozen = new LongBytes();
    frozen.block = this.block;
    frozen.length = this.length;
    frozen.count = this.count;
    this.isShared = true;
    return frozen;
  }

  relocate(): void {
    this.block = relocateBlock(this.block);
  }

  free(): void {
    if (this.isShared) freeSharedBlock(this.block);
    else freeBlock(this.block);
    this.block = NO_BYTES;
    this.isShared = false;
  }
}
