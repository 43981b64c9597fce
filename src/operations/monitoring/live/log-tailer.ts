/** Reads the lines that a program appends to its log file. */
import type { Disk } from '../../../base/platform/platform.js';

export class LogTailer {
  private readBytes = 0;

  /** Skips the current content of the file. */
  constructor(
    private readonly disk: Pick<Disk, 'statusSync' | 'readFileSync'>,
    private readonly path: string,
  ) {
    this.readBytes = this.sizeBytes();
  }

  /** The lines that were completed since the last call. */
  newLines(): string[] {
    const sizeBytes = this.sizeBytes();
    // A shorter file means that the instance has restarted with a new log.
    if (sizeBytes < this.readBytes) this.readBytes = 0;
    if (sizeBytes === this.readBytes) return [];
    const added = this.disk.readFileSync(this.path).subarray(this.readBytes);
    const end = added.lastIndexOf('\n') + 1;
    this.readBytes += end;
    return added.subarray(0, end).toString('utf8').split('\n').slice(0, -1);
  }

  private sizeBytes(): number {
    return this.disk.statusSync(this.path)?.sizeBytes ?? 0;
  }
}
