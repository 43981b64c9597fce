/** The writes at the end of this server's stream, as commands that a client can send to a server. Without writes it is empty. */
import { encodeCommands } from '../../../base/resp/command-writer.js';
import { Decoded, RequestDecoder } from '../../../base/resp/request-decoder.js';
import { Request } from '../../../base/resp/request.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { Server } from '../../server/server.js';
import type { Excerpt } from './excerpt-writer.js';

/** The bytes that are copied in one turn. Clients wait for each slice. */
const SLICE_BYTES = 256 * 1024;

const WITHOUT_DATA = ['ping', 'replconf', 'publish', 'spublish'];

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

export class BacklogTailExport implements Excerpt {
  readonly sizeBytes: number;
  private readonly decoder = new RequestDecoder();
  private readonly request = new Request();
  private readonly cursor: TailCursor;
  private readonly output: Buffer[];
  private leftBytes: number;
  private hasWrites = false;
  private hasSelected = false;
  /** Writes came before the first SELECT, and the file assumes the last database for them. */
  private hasAssumedDatabase = false;
  private isClosed = false;
  private copySoon = (): void => undefined;
  private readProblem: string | null = null;

  /** Opens the cursor immediately, because the backlog keeps the bytes only for a cursor. */
  constructor(
    private readonly server: Pick<Server, 'keyspace' | 'platform'>,
    private readonly source: TailSource,
  ) {
    this.decoder.maxBulkBytes = MAX_STRING_BYTES;
    this.sizeBytes = this.leftBytes = source.sizeBytes;
    this.output = [encodeCommands([['SELECT', String(source.lastDatabase)]])];
    this.cursor = source.open(
      () => this.copySoon(),
      (problem) => {
        this.readProblem = problem;
        this.copySoon();
      },
    );
  }

  copyTo(write: (bytes: Buffer) => boolean, done: (problem: string | null) => void): void {
    const end = (problem: string | null): void => {
      if (this.isClosed) return;
      this.close();
      done(problem);
    };
    const copySlice = (): void => {
      if (this.isClosed || this.readProblem !== null || this.leftBytes === 0) return end(this.readProblem);
      const bytes = this.cursor.read(Math.min(this.leftBytes, SLICE_BYTES));
      if (bytes === null) return;
      this.leftBytes -= bytes.length;
      const problem = this.collectCommands(bytes);
      if (problem !== null || (this.hasWrites && !write(Buffer.concat(this.output.splice(0))))) end(problem);
      else this.copySoon();
    };
    this.copySoon = () => this.server.platform.timers.endOfTurn(copySlice);
    this.copySoon();
  }

  /** A copy that is running does not call back. */
  close(): void {
    if (!this.isClosed) this.cursor.close();
    this.isClosed = true;
  }

  /** Returns the reason why the tail cannot be copied, or null. */
  private collectCommands(bytes: Buffer): string | null {
    const { decoder, request } = this;
    decoder.feed(bytes);
    for (let decoded; (decoded = decoder.next(request)) === Decoded.Command || decoded === Decoded.Empty;) {
      const kind = decoded === Decoded.Empty ? 'other' : kindOfCommand(request);
      if (kind === 'other') continue;
      if (kind === 'write') {
        this.hasWrites = true;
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
}

/** `framing` is MULTI or EXEC: the writes need it, but it changes nothing by itself. */
function kindOfCommand(request: Request): 'write' | 'select' | 'framing' | 'other' {
  if (request.isWord(0, 'select')) return 'select';
  if (request.isWord(0, 'multi') || request.isWord(0, 'exec')) return 'framing';
  return WITHOUT_DATA.some((name) => request.isWord(0, name)) ? 'other' : 'write';
}
