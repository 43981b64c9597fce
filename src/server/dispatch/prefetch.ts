/**
 * Brings the keys of a pipeline into the processor's cache before their commands run. In a large database a look-up waits
 * for memory twice: for the index and for the record. The processor can wait for many places at once, but only if the code
 * asks for them right after each other.
 */
import type { Prefetchable } from '../../keyspace/store/prefetchable.js';
import type { KeyTable } from '../../keyspace/store/key-table.js';
import { HashValue } from '../../keyspace/values/hash-value.js';
import { SetValue } from '../../keyspace/values/set-value.js';
import { compareBytes } from '../../resp/byte-ranges.js';
import { Request } from '../../resp/request.js';

/** A smaller table stays in the cache by itself. */
const FEWEST_KEYS = 16 * 1024;
const COMMANDS_AT_ONCE = 32;

const next = new Request();
const hashes = new Int32Array(COMMANDS_AT_ONCE);

/**
 * Prefetches for a command and for those behind it in the input. It takes their first arguments for keys. If the first two
 * commands have the same key, it takes the second arguments for members of its hash or set. A wrong guess only costs time.
 * @returns the position in the input from which on another call is useful
 */
export function prefetchKeys(keys: KeyTable, first: Request): number {
  const { buffer } = first;
  if (first.count < 2 || !next.locate(buffer, first.end)) return buffer.length;
  const argument = haveSameKey(first, next) ? 2 : 1;
  const table = argument === 1 ? keys : membersOf(keys, first);
  if (table === null || table.size < FEWEST_KEYS || first.count <= argument) return buffer.length;
  hashes[0] = table.hashOfBytes(buffer, first.starts[argument], first.ends[argument]);
  let count = 1;
  let end = first.end;
  while (next.count > argument) {
    hashes[count++] = table.hashOfBytes(buffer, next.starts[argument], next.ends[argument]);
    end = next.end;
    if (count === COMMANDS_AT_ONCE || !next.locate(buffer, end)) break;
  }
  table.prefetch(hashes, count);
  return end;
}

function haveSameKey({ buffer, starts, ends }: Request, other: Request): boolean {
  const length = ends[1] - starts[1];
  if (other.count < 2 || other.ends[1] - other.starts[1] !== length) return false;
  return compareBytes(buffer, starts[1], buffer, other.starts[1], length) === 0;
}

function membersOf(keys: KeyTable, { buffer, starts, ends }: Request): Prefetchable | null {
  const address = keys.findBytes(buffer, starts[1], ends[1]);
  const value = address === 0 ? null : keys.records.object(address);
  return value instanceof HashValue || value instanceof SetValue ? value.table : null;
}
