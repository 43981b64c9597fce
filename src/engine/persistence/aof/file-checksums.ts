/**
 * Verifies the checksums in one file of an AOF. They are in position marks, and with `aof-checksum` a write without a position ends with
 * the annotation `#CRC:<checksum>`. Each covers all commands and annotations before it.
 *
 * The last one decides, because a deliberate edit is accepted by appending a correct checksum.
 */
import { writeLatin1 } from '../../../base/resp/buffer-operations.js';
import { writeLineEnd } from '../../../base/resp/in-buffer-numbers.js';
import { formatChecksum, writeChecksum } from './checksum.js';

export const CHECKSUM_LINE_BYTES = 15;
const PREFIX = '#CRC:';
const WITH_CHECKSUM = /^#(?:CRC|REPL:(?:\+|\w{40}:)\d+:\d+):[0-9a-f]{8}$/;
const MAX_LINE_BYTES = 128;

export interface ChecksumLine {
  readonly start: number;
  readonly checksum: number;
}

/** Returns the position after the line. */
export function writeChecksumLine(target: Buffer, start: number, checksum: number): number {
  return writeLineEnd(target, writeChecksum(target, writeLatin1(target, start, PREFIX), checksum));
}

export function checksumLine(checksum: number): Buffer {
  const line = Buffer.alloc(CHECKSUM_LINE_BYTES);
  writeChecksumLine(line, 0, checksum);
  return line;
}

export function hasChecksum(annotation: string, checksum: number): boolean {
  return annotation.endsWith(formatChecksum(checksum));
}

/** The lines that have the form of a checksum, in bytes that cannot be parsed. They may be part of a value. */
export function* checksumLinesIn(bytes: Buffer): Generator<ChecksumLine> {
  for (let at = bytes.indexOf('\n#'); at >= 0; at = bytes.indexOf('\n#', at + 1)) {
    const start = at + 1;
    const [line] = bytes.latin1Slice(start, Math.min(start + MAX_LINE_BYTES, bytes.length)).split('\r', 1);
    if (WITH_CHECKSUM.test(line)) yield { start, checksum: Number.parseInt(line.slice(-8), 16) | 0 };
  }
}

export class FileChecksums {
  /** The end of the first wrong checksum after {@link verifiedBytes}. */
  private mismatchEnd: number | null = null;

  /** @param verifiedBytes the file is intact up to here */
  constructor(public verifiedBytes = 0) {}

  get mismatch(): string | null {
    const { verifiedBytes, mismatchEnd } = this;
    return mismatchEnd === null ? null : `Checksum mismatch in bytes ${verifiedBytes} to ${mismatchEnd}`;
  }

  /**
   * @param checksum that of the file before the annotation
   * @param end the length of the file after it
   */
  onAnnotation(annotation: string, checksum: number, end: number): void {
    if (hasChecksum(annotation, checksum)) {
      this.verifiedBytes = end;
      this.mismatchEnd = null;
    } else if (WITH_CHECKSUM.test(annotation)) this.mismatchEnd ??= end;
  }
}
