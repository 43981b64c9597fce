/** Checks whether a target keeps all data once it accepts writes. Pure. */
import type { InfoFields } from '../../../client/info.js';
import { formatBytes } from '../../../base/text/format.js';

/** The memory that a server compares with its `maxmemory`. */
export function countedBytes(info: InfoFields): number {
  return Number(info.get('used_memory') ?? 0) - Number(info.get('mem_not_counted_for_evict') ?? 0);
}

/**
 * Why the data do not fit; null if they do.
 * @param neededBytes by default the memory that the server uses now
 */
export function memoryError(name: string, info: InfoFields, neededBytes = countedBytes(info)): string | null {
  const limitBytes = Number(info.get('maxmemory') ?? 0);
  if (limitBytes === 0 || neededBytes <= limitBytes) return null;
  return (
    `The data need about ${formatBytes(neededBytes)} at ${name}, whose maxmemory is ${formatBytes(limitBytes)}, ` +
    'so it would evict keys or refuse writes. Raise maxmemory at all members.'
  );
}
