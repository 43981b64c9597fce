/** Collects the frames of a shared link, and writes them together. */
import type { Knobs } from '../platform/tuning-constants.js';
import type { Connection } from '../platform/platform.js';
import {
  allocateBytes,
  copyBytes,
  hasView,
  NO_BYTES,
  withView,
  writeLatin1,
} from '../resp/buffer-operations.js';
import { Frame, HEADER_BYTES, writeHeader } from './frames.js';

const FIRST_CAPACITY_BYTES = 4096;
/**
 * An offset that keeps copies fast. On AMD's Zen 3 a long copy takes 17 times as long if its target is 1 to 31 bytes further into a page
 * than its source. Large buffers tend to begin at the same offset in their pages, and a header adds 8 bytes.
 */
const STAGGER_BYTES = 2048;

export class FrameWriter {
  /** The number of collected bytes. */
  length = 0;
  /** Nothing is written while this is set. */
  isHeld = false;
  private buffer = NO_BYTES;
  private capacity = 0;
  /** The buffer that the connection owns until its output has drained. */
  private inFlightBuffer = NO_BYTES;
  /** Output beyond this size is written without waiting for the end of the turn. */
  private readonly batchBytes: number;
  private readonly shortDataBytes: number;

  constructor(
    private readonly connection: Connection,
    knobs: Knobs,
  ) {
    this.batchBytes = 2 * (HEADER_BYTES + knobs.linkFrameBytes);
    this.shortDataBytes = knobs.linkShortDataBytes;
  }

  /** Whether a frame with this much data may be added. If not, the connection is congested, and reports when it has drained. */
  makeRoom(sizeBytes: number): boolean {
    if (this.length + sizeBytes <= this.batchBytes) return true;
    this.flush();
    // While the peer is not reading, short frames get extra room, so that they can overtake the waiting large values.
    return this.length === 0 || (sizeBytes <= this.shortDataBytes && this.length < 2 * this.batchBytes);
  }

  data(number: number, bytes: Buffer, start: number, end: number): void {
    const at = this.begin(number, Frame.Data, end - start, end - start);
    // A long buffer, or one that would first need a view, is cheaper to copy as a whole.
    if (start === 0 && (end > this.shortDataBytes || !hasView(bytes)) && end === bytes.length)
      this.buffer.set(bytes, at);
    else copyBytes(bytes, start, this.buffer, at, end - start);
  }

  open(number: number, address: string): void {
    const at = this.begin(number, Frame.Open, address.length, address.length);
    writeLatin1(this.buffer, at, address);
  }

  credit(number: number, bytes: number): void {
    this.begin(number, Frame.Credit, bytes, 0);
  }

  close(number: number): void {
    this.begin(number, Frame.Close, 0, 0);
  }

  clientEnd(number: number): void {
    this.begin(number, Frame.ClientEnd, 0, 0);
  }

  position(number: number, position: number): void {
    this.begin(number, Frame.Position, position, 0);
  }

  probe(): void {
    this.begin(0, Frame.Probe, 0, 0);
  }

  flush(): void {
    const { connection, buffer, length } = this;
    if (length === 0 || this.isHeld || connection.bufferedBytes > 0) return;
    this.length = 0;
    const written = connection.tryWrite?.(buffer, length) ?? 0;
    if (written === length) return;
    connection.write(buffer.subarray(written, length));
    if (connection.bufferedBytes === 0) return;
    this.buffer = this.inFlightBuffer;
    this.capacity = this.inFlightBuffer.length;
    this.inFlightBuffer = buffer;
  }

  /** Writes a frame header, and returns the offset of the payload. */
  private begin(number: number, kind: Frame, size: number, payloadBytes: number): number {
    const at = this.length;
    const end = at + HEADER_BYTES + payloadBytes;
    if (end > this.capacity) this.grow(end);
    writeHeader(this.buffer, at, number, kind, size);
    this.length = end;
    return at + HEADER_BYTES;
  }

  private grow(neededBytes: number): void {
    this.capacity = Math.max(FIRST_CAPACITY_BYTES, 2 * neededBytes);
    const buffer = withView(allocateBytes(STAGGER_BYTES + this.capacity).subarray(STAGGER_BYTES));
    this.buffer.copy(buffer, 0, 0, this.length);
    this.buffer = buffer;
  }
}
