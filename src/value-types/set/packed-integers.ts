/**
 * The packed form of a set of integers, which is Redis's intset: the width of a member in bytes and the number of members, a
 * word each, then the members in ascending order.
 */
import { narrowInteger } from '../../resp/numbers.js';
import type { IntegerMember } from '../values/integer-set.js';

export const INTSET_HEADER_BYTES = 8;

/** The smallest width that has room for a member. */
export function widthFor(member: IntegerMember): number {
  if (member >= -32768 && member <= 32767) return 2;
  return member >= -2147483648 && member <= 2147483647 ? 4 : 8;
}

export function widthOf(bytes: Buffer, start: number): number {
  return bytes[start];
}

export function countOf(bytes: Buffer, start: number): number {
  return bytes.readUInt32LE(start + 4);
}

export function writeIntsetHeader(bytes: Buffer, start: number, width: number, count: number): void {
  bytes.writeUInt32LE(width, start);
  bytes.writeUInt32LE(count, start + 4);
}

export function memberAt(bytes: Buffer, start: number, position: number): IntegerMember {
  const width = widthOf(bytes, start);
  const at = start + INTSET_HEADER_BYTES + position * width;
  return width === 8 ? narrowInteger(bytes.readBigInt64LE(at)) : bytes.readIntLE(at, width);
}

export function writeMember(bytes: Buffer, start: number, position: number, member: IntegerMember): void {
  const width = widthOf(bytes, start);
  const at = start + INTSET_HEADER_BYTES + position * width;
  if (width === 8) bytes.writeBigInt64LE(BigInt(member), at);
  else bytes.writeIntLE(Number(member), at, width);
}

/** The position of a member. If there is no such member, the result is negative: `~position` is where it belongs. */
export function positionOf(bytes: Buffer, start: number, member: IntegerMember): number {
  let low = 0;
  let high = countOf(bytes, start);
  while (low < high) {
    const middle = (low + high) >>> 1;
    const other = memberAt(bytes, start, middle);
    if (other === member) return middle;
    if (other < member) low = middle + 1;
    else high = middle;
  }
  return ~low;
}

/** @param members at least one, in ascending order */
export function packIntegers(members: readonly IntegerMember[]): Buffer {
  const width = Math.max(widthFor(members[0]), widthFor(members[members.length - 1]));
  const bytes = Buffer.allocUnsafe(INTSET_HEADER_BYTES + members.length * width);
  writeIntsetHeader(bytes, 0, width, members.length);
  members.forEach((member, position) => writeMember(bytes, 0, position, member));
  return bytes;
}

export function unpackIntegers(bytes: Buffer, start: number): IntegerMember[] {
  const members: IntegerMember[] = [];
  for (let i = 0, count = countOf(bytes, start); i < count; i++) members.push(memberAt(bytes, start, i));
  return members;
}
