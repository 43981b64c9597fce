/** Copies the writes at the end of this server's stream into a file that a client can send to a server. */
import { dirname } from 'node:path';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { encodeCommands } from '../../../base/resp/command-writer.js';
import { Decoded, RequestDecoder } from '../../../base/resp/request-decoder.js';
import { Request } from '../../../base/resp/request.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { TemporaryFile, TemporaryFiles } from '../temporary-files.js';
import type { Server } from '../../server/server.js';
import { kindOfCommand } from './replicated-command-kinds.js';

/** The bytes that are copied in one turn. Clients wait for each slice. */
const SLICE_BYTES = 256 * 1024;

export interface TailSource {
  readonly sizeBytes: number;
  /** The database that the stream has selected at its end. */
  readonly lastDatabase: number;
  readonly open: (onReadable: () => void, onFailed: (problem: string) => void) => TailCursor;
}

interface TailCursor {
  /** Null until `onReadable` is called. */
  read(maxBytes: number): Buffer | null;
  close(): void;
}

/** No file is created if the tail has no writes. */
export type TailResult = { readonly writeCount: number } | { readonly problem: string };

export class BacklogTailExport {
  private readonly decoder = new RequestDecoder();
  private readonly request = new Request();
  private readonly cursor: TailCursor;
  private file: TemporaryFile | null = null;
  private output: Buffer[];
  private leftBytes: number;
  private writeCount = 0;
  private hasSelected = false;
  /** Writes came before the first SELECT, and the file assumes the last database for them. */
  private hasAssumedDatabase = false;
  private isEnded = false;

  constructor(
    private readonly server: Server,
    private readonly temporaries: TemporaryFiles,
    private readonly source: TailSource,
    private readonly path: string,
    private readonly done: (result: TailResult) => void,
  ) {
    this.decoder.maxBulkBytes = MAX_STRING_BYTES;
    this.leftBytes = source.sizeBytes;
    this.output = [encodeCommands([['SELECT', String(source.lastDatabase)]])];
    this.cursor = source.open(this.copySoon, (problem) => this.end({ problem }));
    this.copySoon();
  }

  /** Removes the unfinished file, and does not call back. */
  cancel(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.cursor.close();
    this.file?.discard();
  }

  private readonly copySoon = (): void => {
    this.server.platform.timers.endOfTurn(() => this.attempt(() => this.copySlice()));
  };

  private copySlice(): void {
    if (this.leftBytes > 0) {
      const bytes = this.cursor.read(Math.min(this.leftBytes, SLICE_BYTES));
      if (bytes === null) return;
      this.leftBytes -= bytes.length;
      const problem = this.collectCommands(bytes);
      if (problem !== null) return this.end({ problem });
      if (this.writeCount > 0) this.flush();
      return this.copySoon();
    }
    const { file, writeCount, path } = this;
    if (file === null) return this.end({ writeCount });
    const finish = (error: Error | null): void =>
      this.end(error === null ? { writeCount } : { problem: systemErrorText(error) });
    file.handle.sync((error) =>
      this.attempt(() => {
        if (error !== null) return finish(error);
        file.replace(path);
        this.server.platform.disk.syncDirectory(dirname(path), finish);
      }),
    );
  }

  /** Returns the reason why the tail cannot be copied, or null. */
  private collectCommands(bytes: Buffer): string | null {
    const { decoder, request } = this;
    decoder.feed(bytes);
    for (let decoded; (decoded = decoder.next(request)) === Decoded.Command || decoded === Decoded.Empty;) {
      const kind = decoded === Decoded.Empty ? 'other' : kindOfCommand(request);
      if (kind === 'other') continue;
      if (kind === 'write') {
        this.writeCount++;
        this.hasAssumedDatabase ||= !this.hasSelected;
      } else if (kind === 'select') {
        if (this.hasAssumedDatabase && !this.isOnlyDatabase(request.safeInteger(1)))
          return 'the database of the first writes is not known';
        this.hasSelected = true;
      }
      this.output.push(Buffer.from(request.buffer.subarray(request.start, request.end)));
    }
    decoder.retain();
    const isCut = this.leftBytes === 0 && decoder.unreturnedBytes > 0;
    return decoder.errorText !== '' || isCut ? 'the stream has bytes that are no command' : null;
  }

  /**
   * Whether a SELECT names the database that was assumed, and no other one has keys. A master repeats SELECT after a restart and for each
   * new replica.
   */
  private isOnlyDatabase(index: number): boolean {
    const { databases, size } = this.server.keyspace;
    return index === this.source.lastDatabase && databases.at(index)?.size === size;
  }

  private flush(): void {
    this.file ??= this.temporaries.create('stream');
    this.file.handle.writeSync(Buffer.concat(this.output));
    this.output = [];
  }

  private attempt(work: () => void): void {
    try {
      if (!this.isEnded) work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.end({ problem: systemErrorText(error) });
    }
  }

  private end(result: TailResult): void {
    if (this.isEnded) return;
    this.cancel();
    this.done(result);
  }
}
