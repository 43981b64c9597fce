/** The maximum of each register over some HyperLogLogs. It is stored in the kernels' workspace, so only one union exists at a time. */
import { UNION } from '../../../data/kernels/code/areas.js';
import { kernels, staged, workspace } from '../../../data/kernels/workspace.js';
import type { Value } from '../../../data/keyspace/value.js';
import { copyBytes, withView } from '../../../base/resp/buffer-operations.js';
import { countValues } from './dense.js';
import { estimate } from './estimate.js';
import { DENSE_BYTES, Encoding, HEADER_BYTES, isSparse, REGISTERS, setEncoding } from './header.js';
import { mergeSparse, type FewRegisters } from './sparse.js';

export class Union implements FewRegisters {
  /** The registers in the dense encoding. They are undefined while the union is empty. */
  private readonly bytes = withView(workspace.subarray(UNION, UNION + DENSE_BYTES));
  /** Only sparse values keep these two fields up to date. */
  readonly histogram = new Int32Array(64);
  readonly raised = new Int32Array(REGISTERS / 32);
  private isEmpty = true;
  hasDense = false;

  get registers(): Buffer {
    if (this.isEmpty) {
      this.bytes.fill(0);
      this.raised.fill(0);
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
    if (isSparse(value)) return mergeSparse(this, value);
    if (this.isEmpty) copyBytes(value.bytes, value.start + HEADER_BYTES, this.bytes, 0, DENSE_BYTES);
    else
      kernels.mergeRegisters(
        UNION,
        staged(value.bytes, value.start + HEADER_BYTES, DENSE_BYTES),
        DENSE_BYTES,
      );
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
