/** A backup location in memory. */
import {
  StorageError,
  type ByteRange,
  type Storage,
  type StorageAccess,
} from '../../../src/base/platform/backup-storage.js';

export class MemoryStorage implements Storage {
  readonly objects = new Map<string, Buffer>();

  constructor(readonly description: string) {}

  async list(directory: string, after = '', through = '~'): Promise<string[]> {
    return [...this.objects.keys()]
      .filter((name) => name.startsWith(directory) && name > after && name <= through)
      .sort();
  }

  async *read(
    name: string,
    { start, length }: ByteRange = { start: 0, length: Infinity },
  ): AsyncIterable<Buffer> {
    const bytes = this.objects.get(name);
    if (bytes === undefined) throw this.errorForMissing(name);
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

  protected errorForMissing(name: string): Error {
    return new StorageError('missing', name);
  }
}

/** Each directory is this storage. Buckets, encryption and plain files need the real machine. */
export function storageAccessTo(storage: Storage): StorageAccess {
  const refuse = (): never => {
    throw new Error('the simulator has only unencrypted backups in a directory');
  };
  return {
    directory: () => storage,
    bucket: refuse,
    encryptor: refuse,
    decryptor: refuse,
    spool: refuse,
    uncompressed: refuse,
    realPath: refuse,
    chownToOwnerOf: refuse,
  };
}
