/** Reads a part of a file in blocks. */
import type { Disk } from '../../../base/platform/platform.js';
import { isSystemError } from '../../../base/platform/system-errors.js';

const BLOCK_BYTES = 1024 * 1024;

/** Stops early at the end of the file. A block is valid until `consumeBlock` returns, which may throw the system's error. */
export function readRange(
  disk: Disk,
  path: string,
  { start, end }: { readonly start: number; readonly end: number },
  consumeBlock: (block: Buffer) => void,
  done: (error: Error | null) => void,
): void {
  disk.open(path, 'read', (openError, handle) => {
    if (handle === null) return done(openError);
    const room = Buffer.allocUnsafeSlow(Math.min(BLOCK_BYTES, end - start));
    const finish = (error: Error | null): void => handle.close(() => done(error));
    const readFrom = (offset: number): void => {
      if (offset >= end) return finish(null);
      const onBlock = (error: Error | null, block: Buffer): void => {
        if (error !== null || block.length === 0) return finish(error);
        try {
          consumeBlock(block);
        } catch (thrown) {
          if (!isSystemError(thrown)) throw thrown;
          return finish(thrown);
        }
        readFrom(offset + block.length);
      };
      handle.read(Math.min(room.length, end - offset), onBlock, room);
    };
    handle.seek(start);
    readFrom(start);
  });
}
