/**
 * Splits the stream of a bus connection into messages.
 *
 * It parses only the start of each message, and allocates in proportion to the received bytes, not to an announced length. After invalid
 * bytes, or an announced length above the limit, the stream is unusable.
 */
import { NO_BYTES } from '../../base/resp/buffer-operations.js';
import { UNSHARED_BUFFERS } from '../../base/resp/shared-buffer.js';
import {
  HEADER_BYTES,
  HeaderOffset,
  MAX_MESSAGE_BYTES,
  MAX_PUBLISH_BYTES,
  SIGNATURE,
} from './wire-format.js';
import { MESSAGE_TYPES } from './message.js';

/** The length of the header up to and including the type, which determines the maximum length of the message. */
const HEAD_BYTES = HeaderOffset.type + 2;
const SIGNATURE_NUMBER = Buffer.from(SIGNATURE, 'latin1').readUInt32BE(0);
/** The buffer of an incomplete message is at most so many times as large as the received bytes. */
const RESERVE_FACTOR = 8;

export class FrameReader {
  /** The received bytes of an incomplete message. */
  heldBytes = 0;
  private partial = NO_BYTES;
  /** The length of the incomplete message; {@link HEAD_BYTES} until its first bytes have arrived. */
  private wantedBytes = HEAD_BYTES;
  private isBroken = false;

  constructor(private readonly memory = UNSHARED_BUFFERS) {}

  /**
   * Adds received bytes.
   * @param onMessage gets each whole message, which is valid only during the call. It returns false to stop
   * @returns false if the bytes are not messages: the caller must close the connection
   */
  push(chunk: Buffer, onMessage: (bytes: Buffer) => boolean): boolean {
    for (let rest = chunk; rest.length > 0 && !this.isBroken;) {
      if (this.heldBytes === 0 && rest.length >= HEAD_BYTES && !this.readHead(rest)) break;
      const piece = rest.subarray(0, this.wantedBytes - this.heldBytes);
      rest = rest.subarray(piece.length);
      const bytes = piece.length === this.wantedBytes ? piece : this.collect(piece);
      if (bytes.length < this.wantedBytes) break;
      if (this.wantedBytes === HEAD_BYTES) {
        this.readHead(bytes);
        continue;
      }
      const goesOn = onMessage(bytes);
      this.replacePartial(NO_BYTES);
      this.heldBytes = 0;
      this.wantedBytes = HEAD_BYTES;
      if (!goesOn) break;
    }
    return !this.isBroken;
  }

  /** Returns false if no message begins with these bytes. */
  private readHead(bytes: Buffer): boolean {
    const length = lengthOf(bytes);
    if (length === null) this.isBroken = true;
    else this.wantedBytes = length;
    return length !== null;
  }

  /** Copies a piece, because the connection reuses its buffer. Returns all bytes of the message so far. */
  private collect(piece: Buffer): Buffer {
    const neededBytes = this.heldBytes + piece.length;
    if (neededBytes > this.partial.length) {
      let sizeBytes = this.wantedBytes;
      while (sizeBytes > RESERVE_FACTOR * neededBytes) sizeBytes = Math.ceil(sizeBytes / RESERVE_FACTOR);
      const larger = this.memory.allocate(sizeBytes);
      this.partial.copy(larger, 0, 0, this.heldBytes);
      this.replacePartial(larger);
    }
    this.heldBytes += piece.copy(this.partial, this.heldBytes);
    return this.partial.subarray(0, neededBytes);
  }

  private replacePartial(buffer: Buffer): void {
    if (this.partial !== NO_BYTES) this.memory.free(this.partial);
    this.partial = buffer;
  }
}

/** The length of the message that begins here; null if this is not a message. */
function lengthOf(bytes: Buffer): number | null {
  if (bytes.readUInt32BE(HeaderOffset.signature) !== SIGNATURE_NUMBER) return null;
  const length = bytes.readUInt32BE(HeaderOffset.totalLength);
  const type = MESSAGE_TYPES[bytes.readUInt16BE(HeaderOffset.type)];
  const carriesUserData = type === 'publish' || type === 'publishshard' || type === 'module';
  return length < HEADER_BYTES || length > (carriesUserData ? MAX_PUBLISH_BYTES : MAX_MESSAGE_BYTES)
    ? null
    : length;
}
