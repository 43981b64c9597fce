/**
 * Prefetches the keys of several commands into the CPU cache before the commands run. In a large database a lookup has two cache misses:
 * for the index and for the record. The CPU can overlap many cache misses, but only if the code issues the reads right after each other.
 */
import type { KeyTable } from '../../../data/keyspace/store/key-table.js';
import type { Prefetchable } from '../../../data/keyspace/store/cpu-cache-prefetch.js';
import { equalBytes } from '../../../base/resp/buffer-operations.js';
import { MAX_HASHED_ARGUMENTS, type Request } from '../../../base/resp/request.js';
import type { Command } from './command.js';

/** A smaller table stays in the cache by itself. */
const MIN_KEYS = 4 * 1024;
/** A shorter batch has so few keys that finding them costs more than their cache misses. */
const MIN_ARGUMENTS = 11;
/** For a longer command, finding all keys costs more than prefetching its first keys gains. Its handler calls {@link prefetchAhead}. */
const MAX_ARGUMENTS = 16 * 1024;
const MAX_KEYS = 128;
const KEYS_AHEAD = 32;

const hashes = new Int32Array(MAX_KEYS);

/** The hashes of the keys stay in the requests for the lookups. A wrong guess only costs time. */
export function prefetchKeys(
  table: KeyTable,
  requests: readonly Request[],
  commands: readonly (Command | undefined)[],
  count: number,
): void {
  let argumentCount = 0;
  for (let i = 0; i < count; i++) argumentCount += requests[i].count;
  if (argumentCount < MIN_ARGUMENTS || argumentCount > MAX_ARGUMENTS) return;
  if (count > 1 && prefetchMembers(table, requests, count)) return;
  if (table.size < MIN_KEYS) return;
  let found = 0;
  for (let i = 0; i < count; i++) {
    const request = requests[i];
    const { buffer, keyHashes } = request;
    const command = commands[i]?.calledBy(request);
    if (command === undefined || keyHashes === null || !command.acceptsArgumentCount(request.count)) continue;
    const keys = command.keys.find(request);
    for (let k = 0; k < keys.count && found < MAX_KEYS; k++) {
      const index = keys.positions[k];
      const hash = table.hashOfBytes(buffer, request.startOf(index), request.endOf(index));
      hashes[found++] = hash;
      if (index >= MAX_HASHED_ARGUMENTS) continue;
      keyHashes[index] = hash;
      request.hashedKeys |= 1 << index;
    }
  }
  if (found > 1) table.prefetch(hashes, found);
}

/** For each round of a loop over the arguments of one long command, which are keys or members of this table. */
export function prefetchAhead(
  table: Prefetchable | null | undefined,
  request: Request,
  index: number,
  step = 1,
): void {
  if (index < MAX_KEYS || index % KEYS_AHEAD >= step || !table || table.size < MIN_KEYS) return;
  let found = 0;
  for (let i = index; i < Math.min(index + KEYS_AHEAD, request.count); i += step)
    hashes[found++] = table.hashOfBytes(request.buffer, request.startOf(i), request.endOf(i));
  table.prefetch(hashes, found);
}

/** If the first two commands use the same large collection, the arguments after the key are assumed to be its members. */
function prefetchMembers(table: KeyTable, requests: readonly Request[], count: number): boolean {
  const first = requests[0];
  const second = requests[1];
  if (first.count < 3 || second.count < 3) return false;
  const { buffer } = first;
  const start = first.startOf(1);
  const length = first.lengthOf(1);
  if (second.lengthOf(1) !== length || !equalBytes(buffer, start, second.buffer, second.startOf(1), length))
    return false;
  const members = table.membersOf(buffer, start, start + length);
  if (members === null || members.size < MIN_KEYS) return false;
  let found = 0;
  for (; found < count && requests[found].count > 2; found++) {
    const request = requests[found];
    hashes[found] = members.hashOfBytes(request.buffer, request.startOf(2), request.endOf(2));
  }
  members.prefetch(hashes, found);
  return true;
}
