/**
 * The file of volume-rollback-detector.ts. It changes every second under load, and replacing it would commit the file system's journal twice,
 * which delays the server's fsyncs. So the file has two slots of equal size, which are overwritten alternately. Each slot is one line with
 * a checksum, JSON and padding. A power failure can tear only the slot that is being written.
 */
import * as v from 'valibot';
import { count, hex, parseJson } from '../../base/platform/json-schemas.js';
import type { Platform } from '../../base/platform/platform.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import { textIn } from '../directory/server-files.js';

/** Slots are padded to this size, so that they share no disk block. */
const BLOCK_BYTES = 4096;
const CHECKSUM_LENGTH = 16;

/** The volume generation of each member, including this one, by member id. */
export type Generations = Readonly<Record<string, number>>;
const generationsShape = v.record(hex, count);

export class VolumeGenerationsFile {
  /** The size of one slot; 0 unless this process has written the entire file, and no write has failed since. */
  private slotBytes = 0;
  private nextSlot = 0;

  constructor(
    private readonly platform: Pick<Platform, 'disk' | 'hash'>,
    readonly path: string,
  ) {}

  /** Merges both slots by taking the higher generations, because generations only grow. Returns null if neither slot is intact. */
  read(): Generations | null {
    const text = textIn(this.platform.disk, this.path);
    if (text === null) return {};
    const middle = Math.floor(text.length / 2);
    const slots = [text.slice(0, middle), text.slice(middle)].map((slot) => this.decode(slot));
    const merged: Record<string, number> = {};
    for (const [id, generation] of slots.flatMap((slot) => Object.entries<number>(slot ?? {})))
      merged[id] = Math.max(merged[id] ?? 0, generation);
    return slots.every((slot) => slot === null) ? null : merged;
  }

  writeSync(generations: Generations): void {
    const slot = this.encode(generations);
    this.slotBytes = 0;
    this.platform.disk.replaceFileSync(this.path, Buffer.concat([slot, slot]), PRIVATE_FILE_MODE);
  }

  /** The caller must not start a write while another one is in progress. */
  write(generations: Generations, callback: (error: Error | null) => void): void {
    const { disk } = this.platform;
    const slot = this.encode(generations);
    const finish = (error: Error | null): void => {
      this.slotBytes = error === null ? slot.length : 0;
      this.nextSlot = 1 - this.nextSlot;
      callback(error);
    };
    if (slot.length !== this.slotBytes)
      return disk.replaceFile(this.path, Buffer.concat([slot, slot]), PRIVATE_FILE_MODE, finish);
    disk.open(this.path, 'update', (openError, file) => {
      if (file === null) return finish(openError);
      const close = (error: Error | null): void => file.close((closeError) => finish(error ?? closeError));
      file.seek(this.nextSlot * slot.length);
      file.write(slot, (error) => (error === null ? file.sync(close) : close(error)));
    });
  }

  private encode(generations: Generations): Buffer {
    const json = JSON.stringify(generations);
    const line = `${this.checksumOf(json)} ${json}`;
    return Buffer.from(`${line.padEnd(BLOCK_BYTES * Math.ceil((line.length + 1) / BLOCK_BYTES) - 1)}\n`);
  }

  private decode(slot: string): Generations | null {
    const json = slot.slice(CHECKSUM_LENGTH).trim();
    return slot.startsWith(this.checksumOf(json)) ? parseJson(json, generationsShape) : null;
  }

  private checksumOf(json: string): string {
    return this.platform.hash.sha256Hex(json).slice(0, CHECKSUM_LENGTH);
  }
}
