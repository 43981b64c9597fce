/** A backup location in memory. */
import { BackupError } from '../../src/operations/backup/errors.js';
import type { BackupLocation } from '../../src/operations/backup/backup-location.js';
import { NodeHashing } from '../../src/base/platform/node/hashing.js';
import { MemoryStorage } from '../simulator/commands/memory-storage.js';

export class MemoryBackupLocation extends MemoryStorage implements BackupLocation {
  readonly hash = new NodeHashing();

  constructor() {
    super('memory');
  }

  protected override errorForMissing(name: string): Error {
    return new BackupError('MISSING', name);
  }
}
