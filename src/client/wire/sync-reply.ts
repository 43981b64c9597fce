/**
 * Parses a master's answer to SYNC or PSYNC: a status line, the snapshot unless the stream continues, and the start
 * of the replication stream. Pure.
 */
import { PayloadFraming, type PayloadFrame } from '../../base/resp/snapshot-framing.js';

const LF = 10;

/** Called in this order. `onStream` or `onRefused` is the last call. */
export interface SyncReplyListener {
  /** For PSYNC only: `+FULLRESYNC ...` or `+CONTINUE ...`. */
  onPsyncReply(line: string): void;
  onFrame(frame: PayloadFrame): void;
  /** A part of the snapshot. The bytes are only valid during the call. */
  onSnapshot(bytes: Buffer): void;
  /** The stream starts. `first` has its first bytes and may be empty. */
  onStream(first: Buffer): void;
  /** @param line the master's error, or a line that is not an answer to SYNC */
  onRefused(line: string): void;
}

export class SyncReply {
  private readonly framing: PayloadFraming;
  /** The status line so far; null once the snapshot has started. */
  private line: string | null = '';

  constructor(private readonly listener: SyncReplyListener) {
    this.framing = new PayloadFraming({
      onFrame: (frame) => listener.onFrame(frame),
      onBytes: (bytes) => listener.onSnapshot(bytes),
      onEnd: (rest) => listener.onStream(rest),
      onError: (reason) => listener.onRefused(reason),
    });
  }

  /** Parses received bytes until the stream starts. */
  push(chunk: Buffer): void {
    let rest = chunk;
    while (this.line !== null) {
      const end = rest.indexOf(LF);
      this.line += rest.latin1Slice(0, end === -1 ? rest.length : end);
      if (end === -1) return;
      rest = rest.subarray(end + 1);
      const line = this.line.replace(/\r$/, '');
      this.line = '';
      if (line.startsWith('-')) {
        this.listener.onRefused(line);
        return;
      }
      if (line.startsWith('+CONTINUE')) {
        this.listener.onPsyncReply(line);
        this.listener.onStream(rest);
        return;
      }
      if (line.startsWith('+FULLRESYNC')) {
        this.listener.onPsyncReply(line);
      } else if (line !== '') {
        this.line = null;
        this.framing.push(Buffer.from(`${line}\r\n`, 'latin1'));
      }
    }
    if (rest.length > 0) this.framing.push(rest);
  }
}
