/** The part of an AOF after a point: it can be copied into a file of its own, and cut off. */
import { dirname } from 'node:path';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import type { TemporaryFile } from '../temporary-files.js';
import type { AofDirectory } from './aof-directory.js';
import type { AofPoint } from './aof-position-search.js';
import { walkIncrements, type AofVisitor } from './aof-walk.js';

type Done = (problem: string | null) => void;

export class AofTail {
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

  /** Writes the commands, without annotations and records, so that a client can send the file to a server. */
  copyTo(path: string, done: Done): void {
    const { server, directory, point } = this;
    let file: TemporaryFile;
    let problem: string | null = null;
    const attempt = (work: () => void): boolean => {
      try {
        if (problem === null) work();
      } catch (error) {
        problem = `${path}: ${systemErrorText(error)}`;
      }
      return problem === null;
    };
    // An attempt before a crash has already copied the tail, and may have truncated part of it.
    if (server.platform.disk.statusSync(path) !== null) return this.syncName(path, done);
    if (!attempt(() => (file = directory.temporaries.create('base')))) return done(problem);
    let selection: Buffer | null = null;
    const visitor: AofVisitor = {
      onItem: (kind, { request }, start, fileIndex) => {
        if (kind !== 'command' || request.isWord(0, 'replconf')) return true;
        const isBefore = fileIndex === 0 && start < point.bytes;
        if (isBefore && !request.isWord(0, 'select')) return true;
        const bytes = request.buffer.subarray(request.start, request.end);
        const output = selection === null ? bytes : Buffer.concat([selection, bytes]);
        selection = isBefore ? Buffer.from(bytes) : null;
        return isBefore || attempt(() => file.handle.writeSync(output));
      },
      onFileEnd: () => undefined,
    };
    walkIncrements(server, this.paths, visitor, (walkProblem) =>
      file.handle.sync((error) => {
        problem ??= walkProblem ?? (error && `${path}: ${systemErrorText(error)}`);
        attempt(() => file.replace(path));
        file.discard();
        if (problem === null) this.syncName(path, done);
        else done(problem);
      }),
    );
  }

  private syncName(path: string, done: Done): void {
    this.server.platform.disk.syncDirectory(dirname(path), (error) => done(error && systemErrorText(error)));
  }

  private get paths(): string[] {
    const { directory } = this;
    return directory.manifest.increments
      .slice(this.point.fileIndex)
      .map(({ name }) => directory.pathOf(name));
  }
}
