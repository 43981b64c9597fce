/** A place of backups in memory. */
import { BackupError } from '../../src/operations/backup/errors.js';
import type { Place } from '../../src/operations/backup/place.js';
import { NodeHashing } from '../../src/base/platform/node/hashing.js';
import type { ByteRange } from '../../src/base/platform/storage.js';

export class MemoryPlace implements Place {
  readonly description = 'memory';
  readonly hash = new NodeHashing();
  readonly objects = new Map<string, Buffer>();

  async list(folder: string, after = '', through = '~'): Promise<string[]> {
    return [...this.objects.keys()]
      .filter((name) => name.startsWith(folder) && name > after && name <= through)
      .sort();
  }

  async *read(
    name: string,
    { start, length }: ByteRange = { start: 0, length: Infinity },
  ): AsyncIterable<Buffer> {
    const bytes = this.objects.get(name);
    if (bytes === undefined) throw new BackupError('MISSING', name);
    yield bytes.subarray(start, start + length);
  }

  async create(name: string, bytes: Buffer): Promise<boolean> {
    return !this.objects.has(name) && Boolean(this.objects.set(name, bytes));
  }

  async upload(name: string, bytes: AsyncIterable<Buffer>): Promise<void> {
    const chunks: Buffer[] = [];
    for await (const chunk of bytes) chunks.push(chunk);
    this.objects.set(name, Buffer.concat(chunks));
  }

  async remove(name: string): Promise<void> {
    this.objects.delete(name);
  }

  async removeAbandoned(): Promise<void> {}
}
