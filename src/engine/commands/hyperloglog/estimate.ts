/**
 * Estimates the cardinality from the registers, with the estimator of Otmar Ertl's "New cardinality
 * estimation algorithms for HyperLogLog sketches". It needs no correction for small or large sets.
 */
import { REGISTERS, VALUE_BITS } from './header.js';

const ALPHA_INFINITY = 0.72134752044448170368;
/** The greatest double in the range of an integer reply. Only registers that a client has set directly give more. */
const MAX_ESTIMATE = 2 ** 63 - 1024;

/** @param histogram the number of registers for each value */
export function estimate(histogram: Int32Array): number {
  let z = REGISTERS * tau((REGISTERS - histogram[VALUE_BITS + 1]) / REGISTERS);
  for (let value = VALUE_BITS; value >= 1; value--) {
    z += histogram[value];
    z *= 0.5;
  }
  z += REGISTERS * sigma(histogram[0] / REGISTERS);
  return Math.min(Math.round((ALPHA_INFINITY * REGISTERS * REGISTERS) / z), MAX_ESTIMATE);
}

function sigma(x: number): number {
  if (x === 1) return Infinity;
  let power = x;
  let factor = 1;
  let sum = x;
  for (let before = NaN; sum !== before;) {
    power *= power;
    before = sum;
    sum += power * factor;
    factor += factor;
  }
  return sum;
}

function tau(x: number): number {
  if (x === 0 || x === 1) return 0;
  let root = x;
  let factor = 1;
  let sum = 1 - x;
  for (let before = NaN; sum !== before;) {
    root = Math.sqrt(root);
    before = sum;
    factor *= 0.5;
    sum -= (1 - root) ** 2 * factor;
  }
  return sum / 3;
}
