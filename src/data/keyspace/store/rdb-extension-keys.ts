/**
 * The keys of one type whose values need an extension of the RDB format, such as hashes with expiring fields, each with the time at which
 * active expiry has to visit it. That time may be too early, but never too late. So a new key is due immediately, wherever its value came
 * from, and a value whose fields get later times need not report that.
 */
import { AddressList } from './address-list.js';
import { HashIndex } from './hash-index.js';
import type { KeyRecords } from './key-records.js';
import { ExpiryQueue } from './expiry-queue.js';

interface StoredKeys {
  readonly records: KeyRecords;
  hashOf(address: number): number;
}

export class RdbExtensionKeys implements Iterable<string> {
  private readonly addresses = new AddressList();
  /** The references in this index are positions in the list plus one. */
  private readonly index = new HashIndex();
  private readonly times = new ExpiryQueue();

  constructor(private readonly table: StoredKeys) {}

  get size(): number {
    return this.addresses.length;
  }

  get sizeBytes(): number {
    return this.addresses.sizeBytes + this.index.sizeBytes + this.times.sizeBytes;
  }

  /** The record with the earliest time if that time has come, otherwise 0. */
  due(nowMs: number): number {
    return this.times.earliestMs <= nowMs ? this.addresses.at(this.times.earliestPosition) : 0;
  }

  /** Adds a record unless it is listed. */
  add(hash: number, address: number): void {
    if (this.positionOf(hash, address) === -1) this.schedule(hash, address, 0);
  }

  /** Sets the time of a record, which need not be listed yet. */
  schedule(hash: number, address: number, atMs: number): void {
    let position = this.positionOf(hash, address);
    if (position === -1) {
      position = this.addresses.push(address);
      this.index.insert(hash, position + 1);
    }
    this.times.set(position, atMs);
  }

  moved(hash: number, from: number, to: number): void {
    this.addresses.set(this.positionOf(hash, from), to);
  }

  remove(hash: number, address: number): void {
    const position = this.positionOf(hash, address);
    const last = this.addresses.pop();
    this.index.remove(hash, position + 1);
    this.times.remove(position, this.size);
    if (last === address) return;
    this.addresses.set(position, last);
    this.index.replace(this.table.hashOf(last), this.size + 1, position + 1);
  }

  relocate(): void {
    for (const part of [this.addresses, this.index, this.times]) part.relocate();
  }

  free(): void {
    for (const part of [this.addresses, this.index, this.times]) part.free();
  }

  *[Symbol.iterator](): Iterator<string> {
    for (let position = 0; position < this.size; position++)
      yield this.table.records.key(this.addresses.at(position));
  }

  private positionOf(hash: number, address: number): number {
    const { index } = this;
    for (let slot = index.find(hash, -1); slot !== -1; slot = index.find(hash, slot + 1)) {
      const position = index.referenceAt(hash, slot) - 1;
      if (this.addresses.at(position) === address) return position;
    }
    return -1;
  }
}
