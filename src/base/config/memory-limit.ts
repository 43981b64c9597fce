/** The share of `maxmemory` that one server may use. The servers of a machine share it under `vedette serve --shards`. */
import type { ConfigValues } from './directives/index.js';

/** This server's memory limit; 0 for no limit. */
export function memoryLimitBytes(values: Pick<ConfigValues, 'maxmemory' | 'memory-limit-divisor'>): number {
  return Math.ceil(values.maxmemory / values['memory-limit-divisor']);
}

/**
 * The limit above which a master evicts keys or refuses writes; 0 for none. A member raises it to fit the data inherited from a master with
 * more memory.
 */
export function evictionLimitBytes(values: ConfigValues): number {
  return values.maxmemory === 0 ? 0 : Math.max(memoryLimitBytes(values), values['memory-limit-floor']);
}
