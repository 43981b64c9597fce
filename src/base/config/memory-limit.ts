/** The part of `maxmemory` that one server may use. The servers of a machine share it under `vedette serve --shards`. */
import type { ConfigValues } from './directives/index.js';

/** 0 for no limit. */
export function memoryLimitBytes(values: Pick<ConfigValues, 'maxmemory' | 'memory-limit-divisor'>): number {
  return Math.ceil(values.maxmemory / values['memory-limit-divisor']);
}
