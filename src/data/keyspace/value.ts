/**
 * A value as bytes, whatever its type. It has one of two forms: a range of bytes with a count of elements (a string or a
 * packed collection), or a {@link LargeValue}. Only the handle of its type (value-types/) knows what the bytes mean.
 */
import { copyBytes, NO_BYTES } from '../../base/resp/buffer-operations.js';
import type { SharedBuffer } from '../../base/resp/shared-buffer.js';
import type { EncodingLimits } from './encoding-limits.js';
import { beginFrozen, endFrozen, freeValue } from './store/block-allocator.js';
import type { LargeValue } from './store/large-value.js';
import { LargeByteValue } from './store/large-byte-value.js';
import { MAX_INLINE_BYTES } from './store/key-records.js';

export const enum TypeCode {
  /** The key does not exist. */
  None,
  String,
  List,
  Set,
  SortedSet,
  Hash,
  Stream,
}

/** The bit of a variant that marks a value that needs an extension of the RDB format. A table lists the keys of such values. */
export const HAS_EXTENSION = 4;

export abstract class Value {
  type = TypeCode.None;
  /** {@link HAS_EXTENSION}, and two bits that the type defines, for example for its encoding. */
  variant = 0;
  /** The bytes of the value and their count of elements. Each change may move them, so read these fields again afterwards. */
  bytes = NO_BYTES;
  start = 0;
  length = 0;
  count = 0;
  /** The large form. The value then has no bytes. */
  large: LargeValue | null = null;
  /** The type-specific handles of this object, created on first use. */
  handles: unknown[] | null = null;
  /** The owner of the bytes, unless they lie in a record. */
  protected long: LargeByteValue | null = null;

  constructor(readonly limits: EncodingLimits) {}

  get end(): number {
    return this.start + this.length;
  }

  get size(): number {
    return this.large === null ? this.count : this.large.size;
  }

  /** The memory of the value alone. */
  get sizeBytes(): number {
    return this.external?.sizeBytes ?? this.length;
  }

  /** A collection without elements, which no key may hold. Strings and streams may be empty. */
  get isEmptied(): boolean {
    return this.type !== TypeCode.String && this.type !== TypeCode.Stream && this.size === 0;
  }

  /**
   * Replaces some bytes with space for others, which the caller writes.
   * @param at the offset from {@link start}
   * @param addedElements the change of {@link count}
   * @returns the position of the space in {@link bytes}
   */
  splice(at: number, removedBytes: number, insertedBytes: number, addedElements: number): number {
    const oldLength = this.length;
    const length = oldLength + insertedBytes - removedBytes;
    const tail = at + removedBytes;
    this.count += addedElements;
    if (length >= oldLength) this.resize(length, oldLength);
    if (length !== oldLength && tail < oldLength) {
      const { start } = this;
      this.bytes.copyWithin(start + at + insertedBytes, start + tail, start + oldLength);
    }
    if (length < oldLength) this.resize(length, length);
    return this.start + at;
  }

  /** The memory needed to grow to a length. While a long value is being moved, both its old and its new block count. */
  bytesToResize(length: number): number {
    const { long } = this;
    return long === null || long.keepsBlock(length, this.length) ? length - this.length : length;
  }

  /** Gives the bytes another length, and stores {@link count} and {@link variant}. The first `keptBytes` stay. */
  abstract resize(length: number, keptBytes: number): void;

  /** Replaces the content with a large form. The previous bytes or large form are freed. */
  abstract setLarge(large: LargeValue): void;

  setVariant(variant: number): void {
    this.variant = variant;
  }

  /** Parts of the value with an expire time up to this one have expired. Parts of a value without a key never expire. */
  get expiredUpToMs(): number {
    return -1;
  }

  /** Reports the earliest expire time of the value's parts to active expiry. The value has HAS_EXTENSION, or gets it next. */
  scheduleExpiry(_atMs: number): void {
    // Nothing to do, because active expiry visits a value as soon as it is stored under a key.
  }

  /** Replaces the whole value with space for bytes, which the caller writes. This also ends the large form. */
  reset(type: TypeCode, variant: number, length: number, count: number): void {
    if (this.large !== null) freeValue(this.detachExternal());
    this.type = type;
    this.variant = variant;
    this.count = count;
    this.resize(length, 0);
  }

  /**
   * Gives an empty value these bytes.
   * @param _mayBorrow the bytes stay unchanged until the value has been moved or dropped
   */
  fill(source: Buffer, start: number, length: number, count: number, _mayBorrow: boolean): void {
    this.count = count;
    this.resize(length, 0);
    copyBytes(source, start, this.bytes, this.start, length);
  }

  /** Moves the content of another value into this one, and leaves the source empty. Long and large values are not copied. */
  moveFrom(source: Value): void {
    const { type, variant, length, count } = source;
    if (source.large === null && length <= MAX_INLINE_BYTES) {
      this.reset(type, variant, length, count);
      copyBytes(source.bytes, source.start, this.bytes, this.start, length);
      if (source.long !== null) source.detachExternal().free();
      return;
    }
    this.type = type;
    this.variant = variant;
    this.setLarge(source.detachExternal());
  }

  /** The buffer of {@link bytes}, for a reader that wants to hold it; null if they lie in a record. */
  share(): SharedBuffer | null {
    return this.long?.share() ?? null;
  }

  copy(): DetachedValue {
    return this.copyTo(new DetachedValue(this.type, this.limits), this.external?.copy());
  }

  /** The current content for the type's `encode`; see {@link LargeValue.freeze}. The caller frees it afterwards. */
  freeze(): DetachedValue {
    const { external } = this;
    if (external === null) return this.copy();
    return this.copyTo(new FrozenValue(this.type, this.limits), external.freeze());
  }

  /** The part of the value that is stored outside its record. */
  protected get external(): LargeValue | null {
    return this.large ?? this.long;
  }

  /** Transfers the external part, which must exist, to the caller. The value is empty afterwards. */
  protected detachExternal(): LargeValue {
    const external = this.external as LargeValue;
    this.setExternal(null);
    return external;
  }

  /** Sets the fields for a value that does not lie in a record. */
  protected setExternal(external: LargeValue | null): void {
    const long = external instanceof LargeByteValue ? external : null;
    this.long = long;
    this.large = long === null ? external : null;
    this.bytes = long === null ? NO_BYTES : long.block;
    this.start = long === null ? 0 : long.start;
    this.length = long === null ? 0 : long.length;
    this.count = long === null ? 0 : long.count;
  }

  /** {@link resize} for bytes in a block of their own. */
  protected resizeLong(long: LargeByteValue, length: number, keptBytes: number): void {
    long.resize(length, keptBytes);
    long.count = this.count;
    this.setExternal(long);
  }

  protected copyTo(detached: DetachedValue, external: LargeValue | undefined): DetachedValue {
    detached.variant = this.variant;
    if (external !== undefined) detached.setLarge(external);
    else {
      detached.splice(0, 0, this.length, this.count);
      copyBytes(this.bytes, this.start, detached.bytes, 0, this.length);
    }
    return detached;
  }
}

/** A value that belongs to no key, because it is being loaded or computed. It can be moved into a key. */
export class DetachedValue extends Value {
  constructor(type: TypeCode, limits: EncodingLimits) {
    super(limits);
    this.type = type;
  }

  resize(length: number, keptBytes: number): void {
    this.resizeLong(this.long ?? new LargeByteValue(), length, keptBytes);
  }

  setLarge(large: LargeValue): void {
    this.external?.free();
    this.setExternal(large);
  }

  /** A short value is copied when it is moved into a key, so it needs no block of its own. */
  override fill(source: Buffer, start: number, length: number, count: number, mayBorrow: boolean): void {
    if (!mayBorrow || length > MAX_INLINE_BYTES) return super.fill(source, start, length, count, false);
    this.bytes = source;
    this.start = start;
    this.length = length;
    this.count = count;
  }

  /** As {@link LargeValue.freeze}, for a value that is a part of a large one. */
  freezePart(): DetachedValue {
    return this.copyTo(new DetachedValue(this.type, this.limits), this.external?.freeze());
  }

  relocate(): void {
    this.external?.relocate();
    this.setExternal(this.external);
  }

  /** Frees the memory immediately, unless the value has been moved into a key. */
  free(): void {
    if (this.external !== null) this.detachExternal().free();
  }
}

/** A value that reads the blocks of another one. */
class FrozenValue extends DetachedValue {
  constructor(type: TypeCode, limits: EncodingLimits) {
    super(type, limits);
    beginFrozen(this);
  }

  override free(): void {
    this.setExternal(null);
    endFrozen(this);
  }
}
