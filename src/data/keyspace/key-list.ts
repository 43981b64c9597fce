/** The keys of a reply, as the addresses of their records. The records must not move until the list is written. */
import type { ReplySink } from '../../base/resp/reply-sink.js';
import type { KeyTable } from './store/key-table.js';
import { Word } from './store/key-records.js';

/** V8 keeps a typed array of up to 64 bytes on its heap, where it is cheap. */
const FIRST_LENGTH = 16;
/** The system backs only the pages that are used, so large growth steps save copies and cost no memory. */
const GROWTH_FACTOR = 16;
const KEYS_PER_BATCH = 32;

export class KeyList {
  count = 0;
  private addresses = new Int32Array(FIRST_LENGTH);

  constructor(private readonly table: KeyTable) {}

  add(address: number): void {
    const { addresses, count } = this;
    if (count === addresses.length)
      (this.addresses = new Int32Array(Math.min(GROWTH_FACTOR * count, count + this.table.size))).set(
        addresses,
      );
    this.addresses[this.count++] = address;
  }

  /** Writes the keys without the header of an array. */
  write(reply: ReplySink): void {
    for (let from = 0; from < this.count; from += KEYS_PER_BATCH)
      this.writeSome(reply, from, Math.min(this.count, from + KEYS_PER_BATCH));
  }

  private writeSome(reply: ReplySink, from: number, to: number): void {
    const { addresses } = this;
    const { records } = this.table;
    // Prefetches all records, so that their cache misses overlap.
    for (let i = from; i < to; i++) records.touch(addresses[i]);
    for (let i = from; i < to; i++) {
      const address = addresses[i];
      const start = records.keyStart(address);
      reply.bulkBuffer(records.bytesOf(address), start, start + records.word(address, Word.KeyLength));
    }
  }
}
