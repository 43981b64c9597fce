/**
 * The format of a journal segment. A record is a copy of one write to an increment of the AOF. It begins at a block boundary, so no write
 * touches a block of an earlier record, and a power failure can tear only the last one.
 *
 * | bytes | little-endian |
 * |---|---|
 * | 8 | the lap: random, and the same in all records since the segment was last reused |
 * | 6 | the sequence number of the increment |
 * | 6 | the offset in the increment |
 * | 4 | the length of the write |
 * | 4 | the checksum of the increment up to that offset |
 * | 4 | that checksum, extended by the write and then by the fields above |
 */
import { extendChecksum } from '../checksum.js';

/** A page of the kernel's cache, and the largest usual sector. */
export const BLOCK_BYTES = 4096;
export const HEADER_BYTES = 32;
export const LAP_BYTES = 8;
const SEQUENCE_AT = 8;
const OFFSET_AT = 14;
const WIDE_BYTES = 6;
const LENGTH_AT = 20;
const PREFIX_CHECKSUM_AT = 24;
const CHECKSUM_AT = 28;

export interface PendingWrite {
  readonly length: number;
  /** The checksums of the increment before and after the write. */
  readonly startChecksum: number;
  readonly endChecksum: number;
  copyTo(target: Buffer, start: number): void;
}

/** Consecutive bytes of an increment. */
export interface JournaledBytes {
  readonly sequence: number;
  readonly offset: number;
  /** The checksum of the increment before these bytes. It shows whether they belong to a file. */
  readonly prefixChecksum: number;
  readonly bytes: Buffer;
}

export function recordBytes(writeBytes: number): number {
  return Math.ceil((HEADER_BYTES + writeBytes) / BLOCK_BYTES) * BLOCK_BYTES;
}

/** @param target begins with the lap */
export function encodeRecord(target: Buffer, sequence: number, offset: number, write: PendingWrite): void {
  target.writeUIntLE(sequence, SEQUENCE_AT, WIDE_BYTES);
  target.writeUIntLE(offset, OFFSET_AT, WIDE_BYTES);
  target.writeUInt32LE(write.length, LENGTH_AT);
  target.writeInt32LE(write.startChecksum, PREFIX_CHECKSUM_AT);
  target.writeInt32LE(extendChecksum(write.endChecksum, target, 0, CHECKSUM_AT), CHECKSUM_AT);
  write.copyTo(target, HEADER_BYTES);
}

/**
 * The last consecutive bytes that the segments have; null without a valid record. Anything before a gap was synced in the AOF itself,
 * because a write is journaled only when all earlier ones are durable.
 */
export function lastJournaledBytes(segments: readonly Buffer[]): JournaledBytes | null {
  const records = segments.flatMap(decodeSegment).sort(byPosition);
  const start = records.findLastIndex((record, index) => index === 0 || !follows(record, records[index - 1]));
  if (start === -1) return null;
  return { ...records[start], bytes: Buffer.concat(records.slice(start).map(({ bytes }) => bytes)) };
}

function follows({ sequence, offset }: JournaledBytes, earlier: JournaledBytes): boolean {
  return sequence === earlier.sequence && offset === earlier.offset + earlier.bytes.length;
}

/**
 * Whether a valid record follows an invalid one of the same lap. Each record is synced before the next is written, so that cannot be a torn
 * write. Only the first record of a new lap can leave the rest of the former lap like that, and then the other segment has later records.
 */
export function isCorruptJournal(segments: readonly Buffer[]): boolean {
  const decoded = segments.map(decodeSegment);
  return segments.some((segment, index) => {
    const validBytes = decoded[index].reduce((sum, { bytes }) => sum + recordBytes(bytes.length), 0);
    const latest = decoded.flat().sort(byPosition).at(-1);
    for (let start = validBytes + BLOCK_BYTES; start < segment.length; start += BLOCK_BYTES) {
      const stranded = decodeRecord(segment, start);
      if (stranded !== null) return latest === undefined || byPosition(stranded, latest) > 0;
    }
    return false;
  });
}

function byPosition(a: JournaledBytes, b: JournaledBytes): number {
  return a.sequence - b.sequence || a.offset - b.offset;
}

function decodeSegment(segment: Buffer): JournaledBytes[] {
  const records: JournaledBytes[] = [];
  for (let start = 0, record; (record = decodeRecord(segment, start)) !== null;) {
    records.push(record);
    start += recordBytes(record.bytes.length);
  }
  return records;
}

/** What remains of an earlier lap may be the middle of a client's value, so only the lap of the first record counts. */
function decodeRecord(segment: Buffer, start: number): JournaledBytes | null {
  const record = segment.subarray(start);
  if (record.length < HEADER_BYTES || record.compare(segment, 0, LAP_BYTES, 0, LAP_BYTES) !== 0) return null;
  const length = record.readUInt32LE(LENGTH_AT);
  if (length === 0 || HEADER_BYTES + length > record.length) return null;
  const bytes = record.subarray(HEADER_BYTES, HEADER_BYTES + length);
  const prefixChecksum = record.readInt32LE(PREFIX_CHECKSUM_AT);
  const checksum = extendChecksum(extendChecksum(prefixChecksum, bytes), record, 0, CHECKSUM_AT);
  if (checksum !== record.readInt32LE(CHECKSUM_AT)) return null;
  const sequence = record.readUIntLE(SEQUENCE_AT, WIDE_BYTES);
  return { sequence, offset: record.readUIntLE(OFFSET_AT, WIDE_BYTES), prefixChecksum, bytes };
}
