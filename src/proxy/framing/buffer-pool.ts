/**
 * The large buffers of a proxy. They are reused, because new memory costs many times as much as the copy into it, and because V8
 * collects all garbage whenever its buffers have grown by 64 MiB.
 */
import type { Timers } from '../../base/platform/platform.js';
import { allocateBytes } from '../../base/resp/buffer-operations.js';
import { SharedBuffer } from '../../base/resp/shared-buffer.js';
import { FREED_BYTE, storeChecks } from '../../data/keyspace/store/memory-checks.js';

/** Sizes are rounded up to one of this many steps in each doubling, so that similar values fit into the same buffer. */
const STEPS_PER_DOUBLING = 8;
const MAX_SPARE_BUFFERS = 256;
/** A buffer that has been unused for this many ticks is left to the garbage collector. */
const IDLE_TICKS = 3;

interface Spare {
  readonly bytes: Buffer;
  readonly freedAtTick: number;
}

export class BufferPool {
  private readonly inUse = new WeakMap<ArrayBufferLike, SharedBuffer>();
  /** Views of a queue stay valid within a turn, so a buffer is reused only after the turn in which it was freed. */
  private readonly freed: Buffer[] = [];
  /** Oldest first. */
  private readonly spares: Spare[] = [];
  private spareBytes = 0;
  private ticks = 0;

  constructor(
    private readonly timers: Pick<Timers, 'endOfTurn'>,
    readonly minSharedBytes: number,
    private readonly maxSpareBytes: number,
  ) {}

  /** A buffer of at least this size, and at most half as much more. */
  acquire(minBytes: number): SharedBuffer {
    const { spares } = this;
    const index = spares.findLastIndex(
      ({ bytes }) => bytes.length >= minBytes && bytes.length <= 1.5 * minBytes,
    );
    const bytes = index < 0 ? allocateBytes(roundedSize(minBytes)) : this.removeSpare(index);
    const shared = new SharedBuffer(bytes, this.free);
    this.inUse.set(bytes.buffer, shared);
    return shared;
  }

  /** The buffer in use that a view belongs to; null for any other bytes. */
  ownerOf(view: Buffer): SharedBuffer | null {
    return this.inUse.get(view.buffer) ?? null;
  }

  /** Called each second. */
  tick(): void {
    this.ticks++;
    while (this.spares.length > 0 && this.ticks - this.spares[0].freedAtTick > IDLE_TICKS)
      this.removeSpare(0);
  }

  private readonly free = (bytes: Buffer): void => {
    this.inUse.delete(bytes.buffer);
    if (this.freed.push(bytes) === 1) this.timers.endOfTurn(this.recycle, true);
  };

  private readonly recycle = (): void => {
    for (const bytes of this.freed.splice(0)) {
      if (storeChecks.areOn) bytes.fill(FREED_BYTE);
      if (bytes.length > this.maxSpareBytes) continue;
      this.spares.push({ bytes, freedAtTick: this.ticks });
      this.spareBytes += bytes.length;
    }
    while (this.spareBytes > this.maxSpareBytes || this.spares.length > MAX_SPARE_BUFFERS)
      this.removeSpare(0);
  };

  private removeSpare(index: number): Buffer {
    const [{ bytes }] = this.spares.splice(index, 1);
    this.spareBytes -= bytes.length;
    return bytes;
  }
}

/** Joins the pieces in a copy. A large one lies in a buffer of the pool, whose hold is added to `holds`. */
export function pooledCopy(
  pool: BufferPool | undefined,
  pieces: readonly Buffer[],
  holds: SharedBuffer[],
): Buffer {
  const sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
  if (pool === undefined || sizeBytes < pool.minSharedBytes) return Buffer.concat(pieces, sizeBytes);
  const copy = pool.acquire(sizeBytes);
  holds.push(copy);
  let at = 0;
  for (const piece of pieces) at += piece.copy(copy.bytes, at);
  return copy.bytes.subarray(0, sizeBytes);
}

function roundedSize(minBytes: number): number {
  const stepBytes = Math.ceil(2 ** Math.floor(Math.log2(minBytes)) / STEPS_PER_DOUBLING);
  return Math.ceil(minBytes / stepBytes) * stepBytes;
}
