/** Reads the files of an AOF between events, without executing them. */
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import { FileBlockReader, MAX_BLOCK_BYTES } from '../loading/file-block-reader.js';
import { CommandReader } from './command-reader.js';

export interface AofVisitor {
  /**
   * The reader has a command or an annotation. Returns false to end the walk.
   * @param start the bytes of the file before the item
   */
  onItem(kind: 'command' | 'annotation', reader: CommandReader, start: number, fileIndex: number): boolean;
  /** @param isTorn the file ends inside an item, or with the zeros that a power failure can leave */
  onFileEnd(isTorn: boolean): void;
}

export function walkIncrements(
  server: Server,
  paths: readonly string[],
  visitor: AofVisitor,
  done: (problem: string | null) => void,
  fileIndex = 0,
): void {
  if (fileIndex === paths.length) return done(null);
  const reader = new CommandReader();
  let isStopped = false;
  let isCorrupt = false;
  const consumeBlock = (block: Buffer): boolean => {
    if (reader.malformation !== null) return !(isCorrupt = block.some((byte) => byte !== 0));
    reader.feed(block);
    while (!isStopped) {
      const start = reader.completeBytes;
      const kind = reader.next();
      if (kind === 'more') return true;
      if (kind === 'malformed') return !(isCorrupt = !reader.isRestZero);
      isStopped = !visitor.onItem(kind, reader, start, fileIndex);
    }
    return false;
  };
  readBlocks(server, paths[fileIndex], consumeBlock, (problem) => {
    if (isCorrupt) return done(`${paths[fileIndex]} is corrupt at byte ${reader.completeBytes}`);
    if (problem !== null || isStopped) return done(problem);
    visitor.onFileEnd(reader.isInsideItem);
    walkIncrements(server, paths, visitor, done, fileIndex + 1);
  });
}

/** Reads a file until its end, or until `consumeBlock` returns false. */
export function readBlocks(
  { platform }: Server,
  path: string,
  consumeBlock: (block: Buffer) => boolean,
  done: (problem: string | null) => void,
): void {
  const end = (error: Error | null): void => done(error && `${path}: ${systemErrorText(error)}`);
  platform.disk.open(path, 'read', (openError, handle) => {
    if (handle === null) return end(openError);
    const blocks = new FileBlockReader(handle, platform.timers, MAX_BLOCK_BYTES);
    const onBlock = (error: Error | null, block: Buffer): void => {
      if (error === null && block.length > 0 && consumeBlock(block)) return blocks.next(onBlock);
      blocks.close();
      end(error);
    };
    blocks.next(onBlock);
  });
}
