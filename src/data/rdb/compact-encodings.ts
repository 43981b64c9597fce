/**
 * Reads the packed forms of small collections: listpack, intset, and the old ziplist and zipmap. Every offset and
 * length is checked against the blob before it is used. A blob that breaks its format is refused.
 */

import type { ByteRange } from '../../base/resp/byte-range.js';
import { viewOf } from '../../base/resp/buffer-operations.js';
import { CompactElements, type ExpansionCheck } from './compact-elements.js';
import { backLengthSize } from './listpack-size.js';
import { corrupt } from './errors.js';

const END_MARK = 0xff;

/** The bytes of an encoding. */
export type Blob = Readonly<Pick<ByteRange, 'bytes' | 'start' | 'end'>>;

function broken(name: string): never {
  return corrupt(`${name} integrity check failed.`);
}

/** @param name the name for error texts */
export function readListpack(
  { bytes, start: blobStart, end: blobEnd }: Blob,
  name = 'Listpack',
  mayExpand: ExpansionCheck | null = null,
): CompactElements {
  const view = viewOf(bytes);
  const blobBytes = blobEnd - blobStart;
  const end = blobEnd - 1;
  if (blobBytes < 7 || view.getUint32(blobStart, true) !== blobBytes || bytes[end] !== END_MARK) broken(name);
  const elements = new CompactElements(bytes, blobBytes, mayExpand);
  let at = blobStart + 6;
  // An element that reaches beyond the end is added without being read, and fails the check of its back length.
  while (at < end) {
    const start = at;
    const first = bytes[at];
    if (first < 0x80) {
      elements.addInteger(first);
      at += 1;
    } else if (first < 0xc0) {
      at += 1 + (first & 0x3f);
      elements.addRange(start + 1, at);
    } else if (first < 0xe0) {
      elements.addInteger((view.getUint16(at) << 19) >> 19);
      at += 2;
    } else if (first < 0xf0) {
      at += 2 + (view.getUint16(at) & 0xfff);
      elements.addRange(start + 2, at);
    } else if (first === 0xf0) {
      if (at + 5 > end) broken(name);
      at += 5 + view.getUint32(at + 1, true);
      elements.addRange(start + 5, at);
    } else {
      const width = first === 0xf4 ? 8 : first - 0xef;
      if (first > 0xf4 || at + 1 + width > end) broken(name);
      elements.addIntegerAt(at + 1, width);
      at += 1 + width;
    }
    if (at >= end) broken(name);
    const sizeBytes = at - start;
    if (sizeBytes <= 127) {
      if (bytes[at++] !== sizeBytes) broken(name);
    } else {
      const backBytes = backLengthSize(sizeBytes, bytes[at] === 0 ? 'long' : 'short');
      at += backBytes;
      if (at > end || !isBackLength(bytes, at, backBytes, sizeBytes)) broken(name);
    }
  }
  const storedCount = view.getUint16(blobStart + 4, true);
  if (storedCount !== 65535 && storedCount !== elements.length) broken(name);
  return elements;
}

/** Whether the size of an element is stored behind it, seven bits a byte. */
function isBackLength(blob: Buffer, end: number, size: number, sizeBytes: number): boolean {
  let rest = sizeBytes;
  for (let i = 1; i <= size; i++) {
    if (blob[end - i] !== ((rest & 0x7f) | (i < size ? 0x80 : 0))) return false;
    rest = Math.floor(rest / 128);
  }
  return true;
}

export function readIntset(
  { bytes, start, end }: Blob,
  name = 'Intset',
  mayExpand: ExpansionCheck | null = null,
): CompactElements {
  if (end - start < 8) broken(name);
  const width = bytes.readUInt32LE(start);
  const count = bytes.readUInt32LE(start + 4);
  if ((width !== 2 && width !== 4 && width !== 8) || end - start !== 8 + count * width) broken(name);
  const members = new CompactElements(bytes, end - start, mayExpand);
  for (let i = 0; i < count; i++) {
    members.addIntegerAt(start + 8 + i * width, width);
    if (i === 0 || members.safeIntegerAt(i) > members.safeIntegerAt(i - 1)) continue;
    if (members.at(i) <= members.at(i - 1)) broken(name);
  }
  return members;
}

/** @param name the name for error texts */
export function readZiplist(
  { bytes, start: blobStart, end: blobEnd }: Blob,
  name = 'Ziplist',
  mayExpand: ExpansionCheck | null = null,
): CompactElements {
  const blob = bytes.subarray(blobStart, blobEnd);
  if (blob.length < 11 || blob.readUInt32LE(0) !== blob.length || blob[blob.length - 1] !== END_MARK)
    broken(name);
  const elements = new CompactElements(blob, blob.length, mayExpand);
  const end = blob.length - 1;
  let at = 10;
  let last = at;
  let previousBytes = 0;
  while (at < end) {
    const start = at;
    const isLong = blob[at] === 0xfe;
    if (at + (isLong ? 5 : 1) >= end) broken(name);
    if ((isLong ? blob.readUInt32LE(at + 1) : blob[at]) !== previousBytes) broken(name);
    at += isLong ? 5 : 1;
    const first = blob[at];
    if (first < 0xc0) {
      const { length, headerBytes } = ziplistStringLength(blob, at, end) ?? broken(name);
      at += headerBytes;
      elements.addRange(at, checkedEnd(at + length, end, name));
      at += length;
    } else if (first >= 0xf1 && first <= 0xfd) {
      elements.addInteger((first & 0x0f) - 1);
      at += 1;
    } else {
      const width = ziplistIntegerWidth(first) ?? broken(name);
      if (at + 1 + width > end) broken(name);
      elements.addIntegerAt(at + 1, width);
      at += 1 + width;
    }
    last = start;
    previousBytes = at - start;
  }
  const storedCount = blob.readUInt16LE(8);
  if ((storedCount !== 65535 && storedCount !== elements.length) || blob.readUInt32LE(4) !== last)
    broken(name);
  return elements;
}

function ziplistStringLength(
  blob: Buffer,
  at: number,
  end: number,
): { length: number; headerBytes: number } | null {
  const first = blob[at];
  if (first < 0x40) return { length: first, headerBytes: 1 };
  if (first < 0x80) {
    return at + 2 > end ? null : { length: ((first & 0x3f) << 8) | blob[at + 1], headerBytes: 2 };
  }
  return at + 5 > end ? null : { length: blob.readUInt32BE(at + 1), headerBytes: 5 };
}

function ziplistIntegerWidth(encoding: number): number | null {
  switch (encoding) {
    case 0xc0:
      return 2;
    case 0xd0:
      return 4;
    case 0xe0:
      return 8;
    case 0xf0:
      return 3;
    case 0xfe:
      return 1;
    default:
      return null;
  }
}

/** Fields and values of a zipmap, alternating. */
export function readZipmap(
  { bytes, start, end: blobEnd }: Blob,
  name = 'Zipmap',
  mayExpand: ExpansionCheck | null = null,
): CompactElements {
  const blob = bytes.subarray(start, blobEnd);
  if (blob.length < 2 || blob[blob.length - 1] !== END_MARK) broken(name);
  const pieces = new CompactElements(blob, blob.length, mayExpand);
  const end = blob.length - 1;
  let at = 1;
  while (at < end) {
    const isValue = pieces.length % 2 === 1;
    let length = blob[at++];
    if (length === 0xfe) {
      if (at + 4 > end) broken(name);
      length = blob.readUInt32LE(at);
      at += 4;
    } else if (length === END_MARK) {
      broken(name);
    }
    let unused = 0;
    if (isValue) {
      if (at >= end) broken(name);
      unused = blob[at++];
    }
    pieces.addRange(at, checkedEnd(at + length, end, name));
    at += length + unused;
    if (at > end) broken(name);
  }
  // Redis never writes an empty zipmap, because a hash without fields does not exist.
  if (pieces.length === 0 || pieces.length % 2 !== 0) broken(name);
  return pieces;
}

function checkedEnd(end: number, limit: number, name: string): number {
  return end <= limit ? end : broken(name);
}
