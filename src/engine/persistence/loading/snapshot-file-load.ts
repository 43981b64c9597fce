/** Loads a snapshot file in blocks, so that the server can reply -LOADING to clients in between. The file itself is never changed. */

import type { Platform, Timer } from '../../../base/platform/platform.js';
import { RdbError } from '../../../data/rdb/errors.js';
import { FileBlockReader, MAX_BLOCK_BYTES } from './file-block-reader.js';
import type { KeyspaceLoader } from './keyspace-loader.js';

export interface FileLoadOptions {
  readonly path: string;
  /** `loading-process-events-interval-bytes`. */
  readonly blockBytes: number;
  readonly onProgress: (loadedBytes: number) => void;
}

export class SnapshotFileLoad {
  private blocks: FileBlockReader | null = null;
  private timer: Timer | null = null;
  private isStopped = false;

  /** @param done called once, unless the load is stopped: with null, an RdbError, or a system error */
  constructor(
    private readonly platform: Platform,
    private readonly loader: KeyspaceLoader,
    private readonly options: FileLoadOptions,
    private readonly done: (error: Error | null) => void,
  ) {
    platform.disk.open(options.path, 'read', (error, handle) => {
      if (handle === null) return this.finish(error ?? new Error('the file could not be opened'));
      this.blocks = new FileBlockReader(handle, platform.timers, options.blockBytes, true);
      if (this.isStopped) this.close();
      else this.readBlock();
    });
  }

  /** `done` is not called afterwards. */
  stop(): void {
    this.isStopped = true;
    this.close();
  }

  private readBlock(): void {
    this.blocks?.next((error, block) => {
      if (error !== null) return this.finish(error);
      this.load(() => {
        if (block.length === 0) this.loader.reader.end();
        else this.loader.reader.push(block);
      });
    });
  }

  /** Runs the reader, then continues: after a delay, with the next block, or at the end. */
  private load(work: () => void): void {
    const { reader } = this.loader;
    try {
      work();
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      return this.finish(error);
    }
    this.options.onProgress(reader.offset);
    if (reader.isComplete) return this.finish(null);
    if (!reader.paused) return this.readBlock();
    this.timer = this.platform.timers.after(this.loader.takeDelayMs(), () => {
      this.load(() => reader.resume());
    });
  }

  private finish(error: Error | null): void {
    this.isStopped = true;
    this.close();
    this.done(error);
  }

  private close(): void {
    this.timer?.cancel();
    this.timer = null;
    this.blocks?.close();
    this.blocks = null;
  }
}

/**
 * Loads a snapshot file synchronously, for DEBUG RELOAD and small files.
 * @throws RdbError, or a system error
 */
export function loadFileSync(platform: Platform, loader: KeyspaceLoader, path: string): void {
  const bytes = platform.disk.readFileSync(path);
  const { reader } = loader;
  for (let at = 0; at < bytes.length && !reader.isComplete; at += MAX_BLOCK_BYTES) {
    reader.push(bytes.subarray(at, at + MAX_BLOCK_BYTES));
    while (reader.paused) {
      platform.processes.blockingSleep(loader.takeDelayMs());
      reader.resume();
    }
  }
  reader.end();
}
