/**
 * A full resynchronization in which the replication stream is interleaved with the snapshot, so that the master need not buffer the writes
 * of that time. Only Vedette servers support it. Pure: no network, no files.
 *
 * The replica announces a capability, and the master adds the same word to `+FULLRESYNC`. Frames follow, each with one byte for its channel
 * and four for its length. The payload frames make up the bytes of snapshot-framing.ts. After the frame `End` the connection carries the
 * stream alone, as usual.
 */

export const INTERLEAVING_CAPABILITY = 'interleaved-stream';

export const enum Channel {
  Payload = 1,
  Stream = 2,
  /** The payload is complete. This frame has no body. */
  End = 3,
}

const HEADER_BYTES = 5;

export function frameHeader(channel: Channel, lengthBytes: number): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  header.writeUInt32BE(lengthBytes, header.writeUInt8(channel));
  return header;
}

/** Receives the bytes of each channel. The buffers are valid only during the call. */
export interface ChannelSink {
  onPayload(bytes: Buffer): void;
  onStream(bytes: Buffer): void;
  /** `rest` and all further bytes belong to the stream. The splitter ignores them. */
  onPayloadEnd(rest: Buffer): void;
  /** No other method is called afterwards. */
  onError(reason: string): void;
}

export class ChannelSplitter {
  private readonly header = Buffer.alloc(HEADER_BYTES);
  private headerBytes = 0;
  private channel = Channel.Payload;
  /** The bytes of the current frame that have not arrived yet. */
  private remainingBytes = 0;
  private isStopped = false;

  constructor(private readonly sink: ChannelSink) {}

  /** The chunk may be reused when this method returns. */
  push(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && !this.isStopped;) {
      if (this.remainingBytes === 0) {
        this.header[this.headerBytes++] = chunk[at++];
        if (this.headerBytes === HEADER_BYTES) this.beginFrame(chunk, at);
        continue;
      }
      const bytes = chunk.subarray(at, at + this.remainingBytes);
      at += bytes.length;
      this.remainingBytes -= bytes.length;
      if (this.channel === Channel.Payload) this.sink.onPayload(bytes);
      else this.sink.onStream(bytes);
    }
  }

  /** Ignores all further bytes. */
  stop(): void {
    this.isStopped = true;
  }

  private beginFrame(chunk: Buffer, at: number): void {
    const channel: Channel = this.header[0];
    this.headerBytes = 0;
    this.channel = channel;
    if (channel === Channel.Payload || channel === Channel.Stream) {
      this.remainingBytes = this.header.readUInt32BE(1);
    } else if (this.header.equals(frameHeader(Channel.End, 0))) {
      this.stop();
      this.sink.onPayloadEnd(chunk.subarray(at));
    } else {
      this.stop();
      this.sink.onError(`Bad protocol from MASTER, a part begins with 0x${this.header.toString('hex')}`);
    }
  }
}
