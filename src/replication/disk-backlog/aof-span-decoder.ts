/**
 * Decodes a span of the AOF into the bytes of the replication stream. It returns no byte before the checksum in the next position mark has
 * confirmed it. Pure.
 */
import { EDITS_PREFIX, type Span } from '../../engine/persistence/aof/backlog-index.js';
import { extendChecksum, formatChecksum } from '../../engine/persistence/aof/checksum.js';
import { isMark, isMarkWith, offsetOfMark } from '../../engine/persistence/aof/replication-offset-marks.js';
import { allocateBytes, copyBytes, NO_BYTES } from '../../base/resp/buffer-operations.js';
import { Request } from '../../base/resp/request.js';
import { applyEdits } from './aof-to-replication-edits.js';
import { MAX_SECTION_BYTES } from './replication-stream-recorder.js';

/** The bytes that are read and decoded in one turn, unless a section is larger. */
const BLOCK_BYTES = 128 * 1024;
/** The maximum size of a section with its edits, which may repeat all of the stream in base64. */
const MAX_INPUT_BYTES = 3 * MAX_SECTION_BYTES;
const LF = 10;
const HASH = 35;

export class AofSpanDecoder {
  /** The offset of the last byte that was decoded. */
  offset = 0;
  /** Why the rest of the span cannot be decoded; null if no corruption was found. */
  corruption: string | null = null;
  private readonly request = new Request();
  private input = NO_BYTES;
  /** The length of the file before `input`. */
  private bytesBefore = 0;
  private sectionStart = 0;
  private at = 0;
  private end = 0;
  /** The checksum of the file before the current section. */
  private checksum = 0;
  private edits: string[] = [];
  private output = NO_BYTES;
  private outputBytes = 0;

  get checkedBytes(): number {
    return this.bytesBefore + this.sectionStart;
  }

  begin({ offset, fileBytes, checksum }: Span): void {
    this.offset = offset;
    this.bytesBefore = fileBytes;
    this.checksum = checksum;
    this.sectionStart = this.at = this.end = 0;
    this.edits = [];
  }

  /** The buffer space for the next bytes of the file. It grows with an incomplete command, because that is parsed again each time. */
  freeSpace(): Buffer {
    const { input, sectionStart, end } = this;
    const freeBytes = Math.max(BLOCK_BYTES, end - this.at);
    if (end + freeBytes > input.length) {
      const keptBytes = end - sectionStart;
      if (keptBytes + freeBytes > input.length) this.input = allocateBytes(2 * keptBytes + BLOCK_BYTES);
      input.copy(this.input, 0, sectionStart, end);
      this.bytesBefore += sectionStart;
      this.at -= sectionStart;
      this.end = keptBytes;
      this.sectionStart = 0;
    }
    return this.input.subarray(this.end, this.end + freeBytes);
  }

  /** Consumes the next bytes of the file, which fit into the {@link freeSpace} and may already lie there. */
  feed(bytes: Buffer): void {
    if (bytes.buffer !== this.input.buffer) bytes.copy(this.input, this.end);
    this.end += bytes.length;
  }

  /** The stream of the next complete sections, up to an offset at most. It is valid until the next call, and empty if bytes are missing. */
  decode(endOffset: number): Buffer {
    const { input, end, request } = this;
    this.outputBytes = 0;
    while (this.offset < endOffset && this.outputBytes < BLOCK_BYTES && this.corruption === null) {
      const { at } = this;
      if (request.locate(input, at, end)) {
        this.at = request.end;
        continue;
      }
      const newline = at < end && input[at] === HASH ? input.indexOf(LF, at) : -1;
      if (newline === -1 || newline >= end) {
        if (end - this.sectionStart > MAX_INPUT_BYTES) this.corruption = 'no mark follows';
        break;
      }
      const line = input.latin1Slice(at, newline - 1);
      this.at = newline + 1;
      if (isMark(line)) this.corruption = this.endSection(line, at, endOffset);
      else if (line.startsWith(EDITS_PREFIX)) this.edits.push(line.slice(EDITS_PREFIX.length));
    }
    return this.output.subarray(0, this.outputBytes);
  }

  /** Whether the file before a mark is as it was written. */
  isConfirmed(mark: string, checksum: number): boolean {
    return isMarkWith(mark, formatChecksum(checksum));
  }

  /** Verifies and decodes the section that ends at a mark. Returns a description of the corruption, or null. */
  private endSection(mark: string, markStart: number, endOffset: number): string | null {
    const { input, sectionStart } = this;
    const checksum = extendChecksum(this.checksum, input, sectionStart, markStart);
    if (!this.isConfirmed(mark, checksum)) return 'the checksum of the next mark is wrong';
    const sizeBytes = offsetOfMark(mark, this.offset) - this.offset;
    const isPossible = sizeBytes >= 0 && sizeBytes <= Math.min(MAX_SECTION_BYTES, endOffset - this.offset);
    if (!isPossible || !this.addStream(markStart, sizeBytes)) return 'the offset of the next mark is wrong';
    this.outputBytes += sizeBytes;
    this.offset += sizeBytes;
    this.checksum = extendChecksum(checksum, input, markStart, this.at);
    this.sectionStart = this.at;
    this.edits.length = 0;
    return null;
  }

  private addStream(sectionEnd: number, sizeBytes: number): boolean {
    const { input, sectionStart, edits, outputBytes, output: former } = this;
    if (outputBytes + sizeBytes > former.length) {
      this.output = allocateBytes(2 * BLOCK_BYTES + sizeBytes);
      former.copy(this.output, 0, 0, outputBytes);
    }
    if (edits.length > 0) {
      const stream = this.output.subarray(outputBytes, outputBytes + sizeBytes);
      return applyEdits(edits, input.subarray(sectionStart, sectionEnd), stream);
    }
    if (sizeBytes !== sectionEnd - sectionStart) return false;
    copyBytes(input, sectionStart, this.output, outputBytes, sizeBytes);
    return true;
  }
}
