/** The buffer that connections read into. */

/** The maximum that libuv reads in one call. */
const READ_BUFFER_BYTES = 64 * 1024;
const LARGE_READ_BUFFER_BYTES = 512 * 1024;
/** Views below this length are cached, because creating one would be a noticeable part of the cost of a short request. */
const MAX_CACHED_VIEW_BYTES = 2048;

export class ReadBuffer {
  readonly bytes: Buffer;
  private readonly views = new Array<Buffer | undefined>(MAX_CACHED_VIEW_BYTES);
  private largeBuffer: ReadBuffer | null = null;

  constructor(sizeBytes = READ_BUFFER_BYTES) {
    this.bytes = Buffer.allocUnsafeSlow(sizeBytes);
  }

  get isLarge(): boolean {
    return this.bytes.length === LARGE_READ_BUFFER_BYTES;
  }

  /** The buffer of the connections that read in large chunks. */
  get large(): ReadBuffer {
    return (this.largeBuffer ??= new ReadBuffer(LARGE_READ_BUFFER_BYTES));
  }

  /** The bytes of the last read. */
  filled(length: number): Buffer {
    if (length >= MAX_CACHED_VIEW_BYTES) return this.bytes.subarray(0, length);
    return (this.views[length] ??= this.bytes.subarray(0, length));
  }
}
