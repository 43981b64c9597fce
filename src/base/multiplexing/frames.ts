/**
 * The frames of a shared link. A frame begins with eight bytes: the number of its virtual connection (four), its kind (one) and a
 * size (three), in network order. Only `Open` and `Data` have a payload, of that size.
 */
import { DEFAULT_KNOBS } from '../platform/tuning-constants.js';
import { allocateBytes, copyBytes, viewOf } from '../resp/buffer-operations.js';

export const enum Frame {
  /** Sent only by the side that opened the link. The payload is the address of its client. */
  Open = 1,
  Data = 2,
  /** The receiver of this frame may send `size` more bytes of data. */
  Credit = 3,
  /** The sender has closed both directions. */
  Close = 4,
  /** Has the connection number 0, because it is for the link itself. The side that opened the link echoes it. */
  Probe = 5,
  /** The next frames of the connection come on this subflow. They follow the first `size` bytes of its data, counted modulo 2^24. */
  Position = 6,
  /** Sent only by the side that opened the link, when its client has closed its side. */
  ClientEnd = 7,
}

/** The argument of SESSION SHARES and SESSION SHARE. */
export const FRAME_VERSION = 2;

export const HEADER_BYTES = 8;
const MAX_DATA_BYTES = DEFAULT_KNOBS.linkFrameBytes;
export const POSITION_MASK = 0xffffff;
export const MAX_ADDRESS_BYTES = 128;
/** A connection number is never reused on a link. This maximum is still a small integer for V8. */
export const MAX_CONNECTION_NUMBER = 2 ** 30 - 1;
/** The maximum to which the window of a connection can grow. */
export const MAX_WINDOW_BYTES = 4 * 1024 * 1024;

export function writeHeader(target: Buffer, at: number, number: number, kind: Frame, size: number): void {
  const view = viewOf(target);
  view.setInt32(at, number);
  view.setInt32(at + 4, (kind << 24) | size);
}

export interface FrameHandler {
  onOpenFrame(number: number, address: string): void;
  /** Gets the payload in the pieces in which it arrives. The bytes are only valid during the call. */
  onDataFrame(number: number, bytes: Buffer, start: number, end: number): void;
  onCreditFrame(number: number, bytes: number): void;
  onCloseFrame(number: number): void;
  onPositionFrame(number: number, position: number): void;
  onClientEndFrame(number: number): void;
  onProbeFrame(): void;
  onInvalidFrame(problem: string): void;
}

/** Cuts the input of a link into frames. It keeps no more than a header and an address. */
export class FrameReader {
  /** Counts the bytes in long data frames, until the owner resets it. */
  longDataBytes = 0;
  private readonly header = allocateBytes(HEADER_BYTES);
  private headerBytes = 0;
  /** The connection number of the frame whose payload is arriving. */
  private number = 0;
  private missingBytes = 0;
  /** Null unless the arriving frame is `Open`. */
  private address: string | null = null;
  private isStopped = false;

  constructor(
    private readonly handler: FrameHandler,
    private readonly shortDataBytes = DEFAULT_KNOBS.linkShortDataBytes,
  ) {}

  /** Ignores all further input, including the rest of the current chunk. */
  stop(): void {
    this.isStopped = true;
  }

  read(chunk: Buffer): void {
    const end = chunk.length;
    for (let at = 0; at < end && !this.isStopped;) {
      if (this.missingBytes > 0) {
        const start = at;
        at = Math.min(end, start + this.missingBytes);
        this.missingBytes -= at - start;
        if (this.address === null) this.handler.onDataFrame(this.number, chunk, start, at);
        else this.readAddress(this.address + chunk.latin1Slice(start, at));
      } else if (this.headerBytes === 0 && at + HEADER_BYTES <= end) {
        this.readHeader(chunk, at);
        at += HEADER_BYTES;
      } else {
        const length = Math.min(end - at, HEADER_BYTES - this.headerBytes);
        copyBytes(chunk, at, this.header, this.headerBytes, length);
        at += length;
        this.headerBytes = (this.headerBytes + length) % HEADER_BYTES;
        if (this.headerBytes === 0) this.readHeader(this.header, 0);
      }
    }
  }

  private readHeader(bytes: Buffer, at: number): void {
    const view = viewOf(bytes);
    const number = view.getInt32(at);
    const word = view.getInt32(at + 4);
    const kind: Frame = word >>> 24;
    const size = word & 0xffffff;
    if (number === 0 && kind === Frame.Probe && size === 0) {
      this.handler.onProbeFrame();
    } else if (number < 1 || number > MAX_CONNECTION_NUMBER || !isValid(kind, size)) {
      this.stop();
      this.handler.onInvalidFrame(`a frame has the number ${number}, the kind ${kind} and the size ${size}`);
    } else if (kind === Frame.Credit) {
      this.handler.onCreditFrame(number, size);
    } else if (kind === Frame.Close) {
      this.handler.onCloseFrame(number);
    } else if (kind === Frame.ClientEnd) {
      this.handler.onClientEndFrame(number);
    } else if (kind === Frame.Position) {
      this.handler.onPositionFrame(number, size);
    } else {
      if (size > this.shortDataBytes) this.longDataBytes += size;
      this.number = number;
      this.missingBytes = size;
      if (kind === Frame.Open) this.address = '';
    }
  }

  private readAddress(address: string): void {
    this.address = this.missingBytes > 0 ? address : null;
    if (this.missingBytes === 0) this.handler.onOpenFrame(this.number, address);
  }
}

function isValid(kind: Frame, size: number): boolean {
  switch (kind) {
    case Frame.Data:
      return size > 0 && size <= MAX_DATA_BYTES;
    case Frame.Open:
      return size > 0 && size <= MAX_ADDRESS_BYTES;
    case Frame.Credit:
      return size > 0 && size <= MAX_WINDOW_BYTES;
    case Frame.Close:
    case Frame.ClientEnd:
      return size === 0;
    case Frame.Position:
      return true;
    default:
      return false;
  }
}
