/** Finds the elements of an array that passes in pieces, and keeps only the first bytes of each. */
import { BEGINNING_BYTES, ReplyScanner } from './reply-scanner.js';

const NO_BYTES = Buffer.alloc(0);

export class ArrayElementPrefixes {
  private readonly scanner = new ReplyScanner();
  private index = 0;
  private beginning = NO_BYTES;

  /** @param onElement called at the end of each element */
  constructor(private readonly onElement: (index: number, beginning: Buffer) => void) {}

  /** Adds the next piece after the array's header. A piece ends where a {@link ReplyScanner} has stopped. */
  add(bytes: Buffer, start: number, end: number): void {
    for (let at = start; at < end;) {
      const next = this.scanner.scan(bytes, at, end);
      const keptEnd = Math.min(next < 0 ? end : next, at + BEGINNING_BYTES - this.beginning.length);
      if (keptEnd > at) this.beginning = Buffer.concat([this.beginning, bytes.subarray(at, keptEnd)]);
      if (next < 0) return;
      this.onElement(this.index++, this.beginning);
      this.beginning = NO_BYTES;
      at = next;
    }
  }
}
