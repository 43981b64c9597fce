/** A string or a packed collection in a block of its own, because it is too long for a record or belongs to no key. */
import { copyBytes, NO_BYTES } from '../../../base/resp/buffer-operations.js';
import { SharedBuffer } from '../../../base/resp/shared-buffer.js';
import { MAX_BUFFER_BYTES } from '../../../base/resp/string-limits.js';
import {
  allocateBlock,
  BLOCK_OVERHEAD_BYTES,
  freeBlock,
  freeSharedBlock,
  hasFrozenValues,
  relocateBlock,
} from './block-allocator.js';
import { LargeValue } from './large-value.js';

/** A growing value gets this fraction as spare capacity, so that growth takes amortized constant time per byte. */
const SPARE_SHARE = 1 / 4;
/** Values below this size belong to no key yet, and soon move into a record. They grow in few steps. */
const SMALL_BYTES = 8 * 1024;
/** A value stays in its request's buffer if it fills this fraction of it. Blocks are rounded up by up to a sixteenth anyway. */
const MIN_ADOPTED_SHARE = 7 / 8;

export class LargeByteValue extends LargeValue {
  block = NO_BYTES;
  start = 0;
  length = 0;
  count = 0;
  /** Set once other code may hold the block. While it does, the block is copied before a change. */
  private shared: SharedBuffer | null = null;
  /** A frozen value reads the block, so it is copied before a change. */
  private isFrozen = false;

  /** Holds a range of a block instead of copying it. Null if that would waste memory. */
  static adopt(shared: SharedBuffer, start: number, length: number): LargeByteValue | null {
    if (length < shared.bytes.length * MIN_ADOPTED_SHARE) return null;
    const long = new LargeByteValue();
    long.shared = shared.hold();
    long.block = shared.bytes;
    long.start = start;
    long.length = length;
    return long;
  }

  /** Lets others hold the current bytes. */
  share(): SharedBuffer {
    return (this.shared ??= new SharedBuffer(this.block, freeBlock));
  }

  get size(): number {
    return this.count;
  }

  get sizeBytes(): number {
    return this.block.length + BLOCK_OVERHEAD_BYTES;
  }

  /** Makes the block writable and gives it another length. The first `keptBytes` stay. Nothing changes if the allocation fails. */
  resize(length: number, keptBytes: number): void {
    const old = this.block;
    const roomBytes = old.length - this.start;
    if (this.keepsBlock(length, keptBytes)) {
      this.length = length;
      return;
    }
    const grownBytes =
      length < SMALL_BYTES ? 2 * length + 256 : keptBytes + Math.floor(keptBytes * SPARE_SHARE);
    const block = allocateBlock(
      Math.min(Math.max(length, length > roomBytes && keptBytes > 0 ? grownBytes : 0), MAX_BUFFER_BYTES),
    );
    copyBytes(old, this.start, block, 0, keptBytes);
    this.free();
    this.block = block;
    this.length = length;
  }

  /** Whether {@link resize} needs no new block. */
  keepsBlock(length: number, keptBytes: number): boolean {
    if (this.isHeldByOthers) return false;
    const roomBytes = this.block.length - this.start;
    const isRoomy = roomBytes - length > (keptBytes === 0 ? length * SPARE_SHARE : length * 1.25) + 512;
    return length <= roomBytes && !isRoomy && !(this.isFrozen && hasFrozenValues());
  }

  copy(): LargeByteValue {
    const copy = new LargeByteValue();
    copy.resize(this.length, 0);
    copy.count = this.count;
    copyBytes(this.block, this.start, copy.block, 0, this.length);
    return copy;
  }

  freeze(): LargeByteValue {
    const frozen = new LargeByteValue();
    frozen.block = this.block;
    frozen.start = this.start;
    frozen.length = this.length;
    frozen.count = this.count;
    this.isFrozen = true;
    return frozen;
  }

  relocate(): void {
    const block = relocateBlock(this.block, this.isHeldByOthers ? this.shared : null);
    if (block !== this.block) this.shared = null;
    this.block = block;
  }

  free(): void {
    if (this.isFrozen) freeSharedBlock(this.shared ?? this.block);
    else if (this.shared !== null) this.shared.release();
    else freeBlock(this.block);
    this.block = NO_BYTES;
    this.start = 0;
    this.shared = null;
    this.isFrozen = false;
  }

  private get isHeldByOthers(): boolean {
    return this.shared !== null && !this.shared.isExclusive;
  }
}
