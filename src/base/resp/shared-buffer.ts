/**
 * A large, reference-counted buffer that several components use without a copy. Its holders include the request decoder,
 * a string value, the AOF, the backlog, and output until its connection has drained. Each counts the bytes as if it had a copy, so that
 * limits do not depend on sharing. A small range is copied instead, so that it does not keep a large buffer.
 *
 * **Whoever keeps bytes beyond a call holds their buffer. Only an exclusive holder may change bytes that have been written, and the last
 * release frees the buffer.** A holder that cannot tell when its use ends never releases, and leaves the buffer to the garbage collector.
 * That holder must then stay reachable as long as any view of the bytes.
 */
import { allocateBytes } from './buffer-operations.js';

/** Provides reusable buffers. New memory costs several times as much as a copy into memory that was used before. */
export interface BufferSource {
  /** Fewer bytes are cheaper to copy than to share. */
  readonly minSharedBytes: number;
  /** A buffer of at least this size. Its content is undefined. */
  readonly allocate: (sizeBytes: number) => Buffer;
  readonly free: (bytes: Buffer) => void;
}

/** Shares nothing, and leaves its buffers to the garbage collector. */
export const UNSHARED_BUFFERS: BufferSource = {
  minSharedBytes: Infinity,
  allocate: allocateBytes,
  free: () => undefined,
};

/** A range of a shared buffer, with a reference that its user holds. */
export interface HeldRange {
  readonly shared: SharedBuffer;
  readonly start: number;
  readonly end: number;
}

export class SharedBuffer {
  /** The reference count. The creator is the first holder. */
  private count = 1;

  constructor(
    readonly bytes: Buffer,
    private readonly free: (bytes: Buffer) => void,
  ) {}

  static allocate(source: BufferSource, sizeBytes: number): SharedBuffer {
    return new SharedBuffer(source.allocate(sizeBytes), source.free);
  }

  get holderCount(): number {
    return this.count;
  }

  get isExclusive(): boolean {
    return this.count === 1;
  }

  /**
   * Whether to hold the buffer rather than copy from it. Holders account only for the bytes that they use, so they copy a small part
   * instead of keeping the whole buffer in memory.
   */
  isWorthHolding(usedBytes: number): boolean {
    return 4 * usedBytes >= 3 * this.bytes.length;
  }

  hold(): this {
    if (this.count === 0) throw new Error('shared buffer: it is held after its last release');
    this.count++;
    return this;
  }

  release(): void {
    if (this.count === 0) throw new Error('shared buffer: it is released too often');
    if (--this.count === 0) this.free(this.bytes);
  }
}

/** Also empties the list. */
export function releaseAll(holds: SharedBuffer[]): void {
  for (let shared; (shared = holds.pop()) !== undefined;) shared.release();
}
