/**
 * Finds out whether this server can load a snapshot, while its bytes arrive. Each value is decoded as in a load and then
 * dropped, so the check needs memory for one value. A key that appears twice is found only by the load.
 */
import type { Server } from '../../server/server.js';
import { RdbError } from '../../../data/rdb/errors.js';
import { RdbReader, type RdbEntry, type RdbSink } from '../rdb/reader.js';
import { databaseOf } from './keyspace-loader.js';

export class SnapshotCheck implements RdbSink {
  readonly reader: RdbReader;
  /** The number of keys checked so far, counted as in a load. */
  keysLoaded = 0;
  keysAnnounced = 0;
  private readonly functions: string[] = [];

  constructor(private readonly server: Pick<Server, 'config' | 'keyspace' | 'ports'>) {
    const { keyspace, config } = server;
    this.reader = new RdbReader(this, {
      limits: keyspace.limits,
      verifyChecksum: config.values.rdbchecksum,
      lendsEntries: true,
    });
  }

  /** Returns the reason why the snapshot cannot be loaded, or null. */
  push(bytes: Buffer): string | null {
    return this.reader.isComplete ? null : refusalOf(() => this.reader.push(bytes));
  }

  /** Called after the last bytes. Returns the reason why the snapshot cannot be loaded, or null. */
  end(): string | null {
    return (
      refusalOf(() => this.reader.end()) ??
      this.server.ports.scripting.functions?.check(this.functions) ??
      null
    );
  }

  onFunction(source: string): void {
    this.functions.push(source);
  }

  onSelectDatabase(index: number): void {
    databaseOf(this.server.keyspace, index, this.reader);
  }

  // The following items need no check, because a load never refuses them once the reader has accepted them.

  onAux(): void {}
  onSizeHint(keys: number): void {
    this.keysAnnounced += keys;
  }
  onEntry({ value }: RdbEntry): void {
    this.keysLoaded++;
    value.free();
  }
  onEmptyKey(): void {}
  onModuleAux(): void {}
  onEnd(): void {}
}

export function refusalOf(read: () => void): string | null {
  try {
    read();
    return null;
  } catch (error) {
    if (error instanceof RdbError) return error.message;
    throw error;
  }
}
