/** The part of an AOF after a point: it can be copied into a file of its own, and cut off. */
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import type { Excerpt } from '../rescued-files/excerpt-writer.js';
import type { AofDirectory } from './aof-directory.js';
import type { AofPoint } from './aof-position-search.js';
import { walkIncrements, type AofVisitor } from './aof-walk.js';

type Done = (problem: string | null) => void;

export class AofTail implements Excerpt {
  constructor(
    private readonly server: Server,
    private readonly directory: AofDirectory,
    private readonly point: AofPoint,
  ) {}

  /** The last file comes first, so that a crash between two cuts leaves no gap in the AOF. */
  get cuts(): { readonly path: string; readonly bytes: number }[] {
    return this.paths.map((path, index) => ({ path, bytes: index === 0 ? this.point.bytes : 0 })).reverse();
  }

  /** The AOF must be closed. Each cut is durable before the next one. */
  cutOff(done: Done, [cut, ...rest] = this.cuts): void {
    if (cut === undefined) return done(null);
    this.directory.truncate(cut.path, cut.bytes, (error) =>
      error === null ? this.cutOff(done, rest) : done(`${cut.path}: ${systemErrorText(error)}`),
    );
  }

  get sizeBytes(): number {
    const { disk } = this.server.platform;
    return this.cuts.reduce(
      (sum, { path, bytes }) => sum + (disk.statusSync(path)?.sizeBytes ?? bytes) - bytes,
      0,
    );
  }

  /** Copies the commands, without annotations and records, so that a client can send them to a server. */
  copyTo(write: (bytes: Buffer) => boolean, done: Done): void {
    const { server, point } = this;
    let selection: Buffer | null = null;
    const visitor: AofVisitor = {
      onItem: (kind, { request }, start, fileIndex) => {
        if (kind !== 'command' || request.isWord(0, 'replconf')) return true;
        const isBefore = fileIndex === 0 && start < point.bytes;
        if (isBefore && !request.isWord(0, 'select')) return true;
        const bytes = request.buffer.subarray(request.start, request.end);
        const output = selection === null ? bytes : Buffer.concat([selection, bytes]);
        selection = isBefore ? Buffer.from(bytes) : null;
        return isBefore || write(output);
      },
      onFileEnd: () => undefined,
    };
    walkIncrements(server, this.paths, visitor, done);
  }

  private get paths(): string[] {
    const { directory } = this;
    return directory.manifest.increments
      .slice(this.point.fileIndex)
      .map(({ name }) => directory.pathOf(name));
  }
}
