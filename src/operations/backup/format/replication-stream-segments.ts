/** A segment is one line of JSON, followed by the bytes of its pieces: as the servers sent them, or each encrypted with age. */
import type { Hashing } from '../../../base/platform/platform.js';
import { joined, readAll, type BackupLocation } from '../backup-location.js';
import { corrupt, encodeDocument, readDocument, sha256Of } from './documents.js';
import { decrypted } from './encryption.js';
import type { Piece, SegmentHeader } from './types.js';

const LF = 10;
const FIRST_READ_BYTES = 64 * 1024;
const MAX_HEADER_BYTES = 256 * 1024 * 1024;

export interface Segment extends SegmentHeader {
  readonly name: string;
  readonly pieces: readonly StoredPiece[];
}

export interface StoredPiece extends Piece {
  /** The name of the segment, and the offset of the piece's first byte in it. */
  readonly segment: string;
  readonly start: number;
}

export function encodeSegment(
  hash: Hashing,
  archive: string,
  header: SegmentHeader,
  bytes: Buffer[],
): Buffer {
  const isEncrypted = header.pieces.some(({ recipients }) => recipients !== undefined);
  return Buffer.concat([encodeDocument(hash, 'segment', archive, header, isEncrypted), ...bytes]);
}

export async function encodePiece(
  { hash, encryptor }: BackupLocation,
  piece: Omit<Piece, 'sha256'>,
  plain: Buffer,
): Promise<{ piece: Piece; bytes: Buffer }> {
  const bytes = encryptor === undefined ? plain : await joined(encryptor.apply([plain]));
  const encryption = encryptor && { recipients: encryptor.publicKeys, sizeBytes: bytes.length };
  return { piece: { ...piece, sha256: sha256Of(hash, bytes), ...encryption }, bytes };
}

function storedBytes({ sizeBytes, from, to }: Piece): number {
  return sizeBytes ?? to - from;
}

/** Reads the header, and checks that the last byte exists. */
export async function readSegment(
  location: BackupLocation,
  archive: string | null,
  name: string,
): Promise<Segment> {
  for (let length = FIRST_READ_BYTES; length <= MAX_HEADER_BYTES; length *= 8) {
    const bytes = await readAll(location, name, { start: 0, length });
    let end = bytes.indexOf(LF) + 1;
    if (end === 0 && bytes.length < length) break;
    if (end === 0) continue;
    const header = await readDocument(location, 'segment', archive, name, bytes.subarray(0, end));
    const pieces = header.pieces.map((piece) => {
      const start = end;
      end += storedBytes(piece);
      return { ...piece, segment: name, start };
    });
    if (end > bytes.length && (await readAll(location, name, { start: end - 1, length: 1 })).length === 0)
      throw corrupt(name, 'it is truncated');
    return { ...header, name, pieces };
  }
  throw corrupt(name, 'its header is unterminated');
}

/** Verifies the bytes of the piece. */
export async function readPiece(location: BackupLocation, piece: StoredPiece): Promise<Buffer> {
  return await joined(decrypted(location, piece.segment, piece, [await readStoredPiece(location, piece)]));
}

/** Verifies the stored bytes of a piece, without decrypting them. */
export async function readStoredPiece(location: BackupLocation, piece: StoredPiece): Promise<Buffer> {
  const length = storedBytes(piece);
  const bytes = await readAll(location, piece.segment, { start: piece.start, length });
  if (bytes.length < length) throw corrupt(piece.segment, 'it is truncated');
  if (sha256Of(location.hash, bytes) !== piece.sha256) throw corrupt(piece.segment, 'its checksum is wrong');
  return bytes;
}
