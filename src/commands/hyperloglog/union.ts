/** The greatest value of each register over some HyperLogLogs. */
import type { Value } from '../../keyspace/value.js';
import { allocateBytes, copyBytes } from '../../resp/byte-ranges.js';
import { countValues, mergeDense } from './dense.js';
import { estimate } from './estimate.js';
import { DENSE_BYTES, Encoding, HEADER_BYTES, isSparse, REGISTERS, setEncoding } from './header.js';
import { mergeSparse } from './sparse.js';

export class Union {
  /** In the dense encoding. They are undefined while the union is empty. */
  private readonly bytes = allocateBytes(DENSE_BYTES);
  /** The number of registers for each value. Sparse values keep it up to date, which saves a pass over all registers. */
  private readonly histogram = new Int32Array(64);
  private isEmpty = true;
  hasDense = false;

  get registers(): Buffer {
    if (this.isEmpty) {
      this.bytes.fill(0);
      this.histogram.fill(0)[0] = REGISTERS;
      this.isEmpty = false;
    }
    return this.bytes;
  }

  clear(): this {
    this.isEmpty = true;
    this.hasDense = false;
    return this;
  }

  /** Returns false if the value is corrupt. */
  add(value: Value): boolean {
    if (isSparse(value)) return mergeSparse(this.registers, this.histogram, value);
    if (this.isEmpty) copyBytes(value.bytes, value.start + HEADER_BYTES, this.bytes, 0, DENSE_BYTES);
    else mergeDense(this.bytes, 0, value.bytes, value.start + HEADER_BYTES);
    this.isEmpty = false;
    this.hasDense = true;
    return true;
  }

  estimate(): number {
    const { registers, histogram } = this;
    if (this.hasDense) countValues(registers, histogram);
    return estimate(histogram);
  }

  storeDense(value: Value): void {
    const at = setEncoding(value, Encoding.Dense, DENSE_BYTES);
    copyBytes(this.registers, 0, value.bytes, at, DENSE_BYTES);
  }
}
