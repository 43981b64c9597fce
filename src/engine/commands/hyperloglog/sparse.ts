/**
 * The sparse encoding: runs of equal registers. 00nnnnnn is n+1 zeros, 01nnnnnn nnnnnnnn is n+1 zeros, and 1vvvvvnn is the
 * value v+1, n+1 times. A client can set any bytes, so no function relies on the sum of the runs.
 */
import type { Value } from '../../../data/keyspace/value.js';
import { allocateBytes, copyBytes } from '../../../base/resp/buffer-operations.js';
import { raiseDense, registerAt } from './dense.js';
import { Encoding, HEADER_BYTES, REGISTERS, setEncoding } from './header.js';

const LONG_ZEROS = 0x40;
const VALUES = 0x80;
const MAX_SHORT_ZERO_RUN = 64;
const MAX_VALUE_RUN = 4;
const MAX_VALUE = 32;
/** After a change, Redis merges equal runs within this many runs. The same rule gives the same bytes. */
const JOINED_RUNS = 5;

/** Encoded runs on their way into a value. No run takes more bytes than it has registers. */
const runs = allocateBytes(REGISTERS);

export const enum Raise {
  Unchanged,
  Raised,
  NeedsDense,
  Corrupt,
}

function runBytes(code: number): number {
  return (code & 0xc0) === LONG_ZEROS ? 2 : 1;
}

function runValue(code: number): number {
  return code < VALUES ? 0 : ((code >> 2) & 31) + 1;
}

function runLength(bytes: Buffer, at: number): number {
  const code = bytes[at];
  if (code >= VALUES) return (code & 3) + 1;
  return code < LONG_ZEROS ? code + 1 : (((code & 63) << 8) | bytes[at + 1]) + 1;
}

/** Writes a run unless it is empty. Returns the position after it. */
function writeRun(target: Buffer, at: number, value: number, length: number): number {
  const last = length - 1;
  if (length === 0) return at;
  if (value === 0 && length > MAX_SHORT_ZERO_RUN) {
    target[at] = LONG_ZEROS | (last >> 8);
    target[at + 1] = last;
    return at + 2;
  }
  target[at] = value === 0 ? last : VALUES | ((value - 1) << 2) | last;
  return at + 1;
}

export function setEmpty(value: Value): void {
  const at = setEncoding(value, Encoding.Sparse, 2);
  writeRun(value.bytes, at, 0, REGISTERS);
}

/** Splits the run that contains the register, unless the value would grow beyond `maxBytes`. */
export function raiseSparse(value: Value, index: number, wanted: number, maxBytes: number): Raise {
  if (wanted > MAX_VALUE) return Raise.NeedsDense;
  const { bytes, start, end } = value;
  let at = start + HEADER_BYTES;
  let previous = at;
  let first = 0;
  let length = 0;
  for (; at < end; at += runBytes(bytes[at])) {
    length = runLength(bytes, at);
    if (index < first + length) break;
    first += length;
    previous = at;
  }
  if (at >= end || at + runBytes(bytes[at]) > end) return Raise.Corrupt;
  const old = runValue(bytes[at]);
  if (old >= wanted) return Raise.Unchanged;
  const oldBytes = runBytes(bytes[at]);
  const raisedEnd = writeRun(runs, writeRun(runs, 0, old, index - first), wanted, 1);
  const newBytes = writeRun(runs, raisedEnd, old, first + length - index - 1);
  if (newBytes > oldBytes && value.length + newBytes - oldBytes > maxBytes) return Raise.NeedsDense;
  const room = value.splice(at - start, oldBytes, newBytes, 0);
  copyBytes(runs, 0, value.bytes, room, newBytes);
  joinRuns(value, previous - start);
  return Raise.Raised;
}

function joinRuns(value: Value, from: number): void {
  for (let left = JOINED_RUNS, offset = from; left > 0 && offset + 1 < value.length; left--) {
    const { bytes } = value;
    const at = value.start + offset;
    const code = bytes[at];
    const length = (code & 3) + (bytes[at + 1] & 3) + 2;
    if (code >= VALUES && code >> 2 === bytes[at + 1] >> 2 && length <= MAX_VALUE_RUN) {
      writeRun(bytes, at, runValue(code), length);
      value.splice(offset + 1, 1, 0, 0);
    } else offset += runBytes(code);
  }
}

/** Dense registers that only sparse values have raised, with the facts that save a pass over all of them. */
export interface FewRegisters {
  readonly registers: Buffer;
  /** The number of registers for each value. */
  readonly histogram: Int32Array;
  /** A bit for each register above zero, the highest bit of a word first. */
  readonly raised: Int32Array;
}

/** Raises registers to those of a sparse value. Returns false if the value is corrupt. */
export function mergeSparse(
  { registers, histogram, raised }: FewRegisters,
  { bytes, start, end }: Value,
): boolean {
  let index = 0;
  let at = start + HEADER_BYTES;
  for (; at < end; at += runBytes(bytes[at])) {
    const next = index + runLength(bytes, at);
    if (next > REGISTERS) return false;
    for (const value = runValue(bytes[at]); value > 0 && index < next; index++) {
      const old = raiseDense(registers, 0, index, value);
      raised[index >> 5] |= 1 << (31 - (index & 31));
      histogram[old]--;
      histogram[Math.max(old, value)]++;
    }
    index = next;
  }
  return index === REGISTERS && at === end;
}

/** Gives a value these dense registers. Returns false, without a change, if they need the dense encoding. */
export function setSparse(value: Value, { registers, raised }: FewRegisters, maxBytes: number): boolean {
  let at = 0;
  let current = 0;
  // The run of equal values that has not been written yet.
  let first = 0;
  let end = 0;
  for (let word = 0; word < raised.length; word++) {
    for (let bits = raised[word]; bits !== 0;) {
      const bit = Math.clz32(bits);
      bits ^= 1 << (31 - bit);
      const index = (word << 5) + bit;
      const register = registerAt(registers, 0, index);
      if (register > MAX_VALUE) return false;
      if (register !== current || index > end || end - first === MAX_VALUE_RUN) {
        at = writeRun(runs, writeRun(runs, at, current, end - first), 0, index - end);
        current = register;
        first = index;
      }
      end = index + 1;
    }
  }
  at = writeRun(runs, writeRun(runs, at, current, end - first), 0, REGISTERS - end);
  if (HEADER_BYTES + at > maxBytes) return false;
  const room = setEncoding(value, Encoding.Sparse, at);
  copyBytes(runs, 0, value.bytes, room, at);
  return true;
}

/** The reply of PFDEBUG DECODE, for a value that is not corrupt. */
export function describeRuns({ bytes, start, end }: Value): string {
  const texts: string[] = [];
  for (let at = start + HEADER_BYTES; at < end; at += runBytes(bytes[at])) {
    const code = bytes[at];
    const kind = code >= VALUES ? `v:${runValue(code)},` : code >= LONG_ZEROS ? 'Z:' : 'z:';
    texts.push(`${kind}${runLength(bytes, at)}`);
  }
  return texts.join(' ');
}
