/** The two shapes that most collections have in a snapshot. */
import { DECLINED, MAX_STRING, PACKED } from '../kernels/code/areas.js';
import { kernels, staged, workspace } from '../kernels/workspace.js';
import { hashBytes, type HashSeed } from '../keyspace/store/key-hash.js';
import type { Value } from '../keyspace/value.js';
import type { CompactElements, ExpansionCheck } from '../rdb/compact-elements.js';
import type { Blob } from '../rdb/compact-encodings.js';
import { corrupt } from '../rdb/errors.js';
import type { RdbInput } from '../rdb/input.js';
import { ByteRange } from '../../base/resp/byte-range.js';
import type { LoadStep } from './value-type.js';

const hashed = new ByteRange();
const sharedCells = new Int32Array(4096);

const readLength = (input: RdbInput): number => input.lengthOf();

/** Loads a count and that many pieces. @param readHead reads what precedes the pieces, and returns their number */
export function counted(readPiece: (input: RdbInput) => void, readHead = readLength): LoadStep {
  let remaining = -1;
  return (input) => {
    if (remaining === -1) remaining = readHead(input);
    else {
      readPiece(input);
      remaining--;
    }
    return remaining === 0;
  };
}

/**
 * As {@link counted}, for a collection that chooses its form by the count.
 * @param readItem returns false if it notices a duplicate item, which `LargeValue.endLoad` may also do
 * @param repeated the error message for a duplicate
 */
export function distinct(
  value: Value,
  expect: (count: number) => void,
  readItem: (input: RdbInput) => boolean,
  repeated: string,
  readCount = readLength,
): LoadStep {
  let remaining = -1;
  return (input) => {
    if (remaining === -1) {
      remaining = readCount(input);
      expect(remaining);
      value.large?.expect(remaining);
    } else if (readItem(input)) remaining--;
    else corrupt(repeated);
    if (remaining > 0) return false;
    return value.large?.endLoad() !== false || corrupt(repeated);
  };
}

/** Prepares a listpack for the kernels. Returns the number of its elements, or DECLINED. */
export function listElements({ bytes, start, end }: Blob): number {
  if (end - start > MAX_STRING) return DECLINED;
  const at = staged(bytes, start, end - start);
  return kernels.listElements(at, at + end - start);
}

/** Gives a value the packed form that a kernel has made. Returns false if the kernel has declined. */
export function fillPacked(value: Value, length: number, count: number, input: RdbInput): boolean {
  if (length !== DECLINED) value.fill(workspace, PACKED, length, count, input.lendsBytes);
  return length !== DECLINED;
}

/** A limit of the configuration as an argument of a kernel. */
export function limitForKernel(maxElementBytes: number): number {
  return Math.min(maxElementBytes, MAX_STRING);
}

export type CompactReader = (blob: Blob, name: string, mayExpand: ExpansionCheck | null) => CompactElements;

/**
 * One string in a compact encoding of Redis, such as a listpack.
 * @param name the name of the form in errors, for example `Hash listpack`
 * @param stride the number of elements for each item, of which the first is its field or member
 * @param add adds the item that begins at an index. No other item has the same first element.
 */
export function compact(
  value: Value,
  read: CompactReader,
  name: string,
  stride: number,
  add: (elements: CompactElements, index: number) => void,
): LoadStep {
  return (input) => {
    const elements = read(input.blob(), name, input.mayExpand);
    if (elements.length % stride !== 0) corrupt(`${name} with an incomplete item`);
    if (hasDuplicate(elements, stride, value.limits.hashSeed)) {
      const form = name.slice(name.lastIndexOf(' ') + 1).toLowerCase();
      corrupt(`${name} integrity check failed: ${form} with dup elements`);
    }
    for (let i = 0; i < elements.length; i += stride) add(elements, i);
    return true;
  };
}

/** Uses a hash table, because searching the packed value for each item would take quadratic time. */
function hasDuplicate(elements: CompactElements, stride: number, seed: HashSeed): boolean {
  const slots = 2 << (32 - Math.clz32(elements.length / stride));
  // Pairs of a hash and an index plus one.
  const cells =
    2 * slots <= sharedCells.length ? sharedCells.fill(0, 0, 2 * slots) : new Int32Array(2 * slots);
  for (let i = 0; i < elements.length; i += stride) {
    const { bytes, start, end } = elements.range(i, hashed);
    const hash = hashBytes(bytes, start, end, seed);
    let slot = hash & (slots - 1);
    for (; cells[2 * slot + 1] !== 0; slot = (slot + 1) & (slots - 1))
      if (cells[2 * slot] === hash && String(elements.at(cells[2 * slot + 1] - 1)) === String(elements.at(i)))
        return true;
    cells[2 * slot] = hash;
    cells[2 * slot + 1] = i + 1;
  }
  hashed.clear();
  return false;
}
