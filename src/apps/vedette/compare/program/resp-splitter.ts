/** Cuts one direction of a connection into whole commands or replies. */
import { INCOMPLETE, type Scanner } from '../../../../proxy/framing/scanner.js';

const EMPTY = Buffer.alloc(0);

export class RespSplitter {
  /** The scanned parts of the frame that is not complete yet. */
  private scanned: Buffer[] = [];
  private unscanned = EMPTY;
  private isInvalid = false;

  constructor(private readonly scanner: Scanner) {}

  /** @returns the frames that the chunk completes, and all bytes from the first protocol error on */
  feed(chunk: Buffer): { readonly frames: readonly Buffer[]; readonly invalid: Buffer } {
    // This is a copy, because the chunk is valid during the call only.
    const bytes = Buffer.concat([this.unscanned, chunk]);
    this.unscanned = EMPTY;
    const frames: Buffer[] = [];
    let at = 0;
    while (at < bytes.length && !this.isInvalid) {
      const end = this.scanner.scan(bytes, at, bytes.length);
      if (end === INCOMPLETE) {
        this.scanned.push(bytes.subarray(at, this.scanner.position));
        this.unscanned = bytes.subarray(this.scanner.position);
        return { frames, invalid: EMPTY };
      }
      if (end < 0) this.isInvalid = true;
      else frames.push(this.withScanned(bytes.subarray(at, (at = end))));
    }
    return { frames, invalid: this.withScanned(bytes.subarray(at)) };
  }

  private withScanned(rest: Buffer): Buffer {
    return this.scanned.length === 0 ? rest : Buffer.concat([...this.scanned.splice(0), rest]);
  }
}
