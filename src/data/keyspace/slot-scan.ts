/**
 * Scans the keys of one hash slot in steps. A small slot takes one step. A large one is divided by the hashes of its keys, so a position
 * stays valid however the table changes, but only within this process.
 */
import type { SlotKeyLists } from './store/slot-key-lists.js';
import type { KeyTable } from './store/key-table.js';

/** A position stands for the upper bits of a hash. */
export const POSITION_COUNT = 2 ** 13;
const HASHES_PER_POSITION = 2 ** 32 / POSITION_COUNT;
/** A slot is returned in one step if it has at most this many keys more than were requested. */
const SLACK_KEYS = 100;
/** A step visits about this many keys for each key that it finds, unless the slot is larger than {@link MAX_WALK_KEYS}. */
const MAX_VISITS_PER_KEY = 32;
const MAX_WALK_KEYS = 131_072;
const KEYS_PER_BATCH = 256;

/**
 * @param stride a power of two. The step is that many times as large, and ends at a multiple of it.
 * @param found receives the addresses of the keys
 * @returns the next position; {@link POSITION_COUNT} at the end of the slot
 */
export function walkSlot(
  table: KeyTable,
  lists: SlotKeyLists,
  slot: number,
  { position: from, stride }: { readonly position: number; readonly stride: number },
  count: number,
  found: number[],
): number {
  const size = lists.countIn(slot);
  if (size <= count + SLACK_KEYS && from === 0) {
    lists.forEachIn(slot, (address) => found.push(address));
    return POSITION_COUNT;
  }
  // The steps are twice as large as requested, so that all attempts at a slot together need only the usual number of calls.
  const isSparse = table.size > MAX_VISITS_PER_KEY * size && size <= MAX_WALK_KEYS;
  const wanted = Math.max(2 * count, isSparse ? size / MAX_VISITS_PER_KEY : 0);
  const to = Math.min(POSITION_COUNT, from + stride * Math.ceil((POSITION_COUNT * wanted) / size));
  const collect = (address: number): void => {
    const position = Math.floor((table.hashOf(address) >>> 0) / HASHES_PER_POSITION);
    if (position >= from && position < to) found.push(address);
  };
  if (((to - from) * table.size) / POSITION_COUNT > size) {
    lists.forEachIn(slot, collect);
    return to;
  }
  let cursor = from * HASHES_PER_POSITION;
  do {
    const batch: number[] = [];
    cursor = table.index.scan(cursor, KEYS_PER_BATCH, batch);
    for (const address of batch) if (table.records.slot(address) === slot) collect(address);
  } while (cursor !== 0 && cursor < to * HASHES_PER_POSITION);
  return to;
}
