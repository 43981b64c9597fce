/** Writes a snapshot to a temporary file, which gets its final name when it is completely on disk. */
import type { Disk, FileHandle, Platform } from '../../base/platform/platform.js';
import { removeLeftovers, temporaryPath, UNIQUE_DIGITS } from '../../base/platform/temporary-paths.js';
import type { SnapshotTarget } from '../../client/wire/snapshot-transfer.js';

type Operation<Result> = (done: (error: Error | null, result: Result) => void) => void;

export class SnapshotFile implements SnapshotTarget {
  private constructor(
    private readonly disk: Disk,
    private readonly path: string,
    private readonly temporaryPath: string,
    private readonly file: FileHandle,
  ) {}

  static async create(
    platform: Pick<Platform, 'disk' | 'processes' | 'random'>,
    path: string,
  ): Promise<SnapshotFile> {
    const { disk, processes, random } = platform;
    const prefix = `${path}.part`;
    removeLeftovers(platform, prefix);
    const partPath = temporaryPath(prefix, processes.pid, random.hex(UNIQUE_DIGITS));
    const file = await promised<FileHandle | null>((done) => disk.open(partPath, 'create', done));
    return new SnapshotFile(disk, path, partPath, file!);
  }

  write(bytes: Buffer, done: (error: Error | null) => void): void {
    this.file.write(bytes, done);
  }

  /** Syncs the file and gives it its final name. */
  async publish(): Promise<void> {
    const { disk, file } = this;
    await promised<void>((done) => file.sync((error) => done(error)));
    await promised<void>((done) => file.close((error) => done(error)));
    await promised<void>((done) => disk.rename(this.temporaryPath, this.path, (error) => done(error)));
  }

  discard(): void {
    this.file.close(() => this.disk.unlink(this.temporaryPath, () => undefined));
  }
}

function promised<Result>(start: Operation<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    start((error, result) => {
      if (error === null) resolve(result);
      else reject(error);
    });
  });
}
