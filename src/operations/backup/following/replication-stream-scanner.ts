/** Collects the stream of one replication history in complete transactions, and records their times, flushes and restores. Pure. */
import { CommandScanner } from '../../../proxy/framing/command-scanner.js';
import { INCOMPLETE, INVALID } from '../../../proxy/framing/scanner.js';
import { MESSAGE_RECORD_PREFIX, SESSION_RECORD_PREFIX } from '../../../replication/replconf-records.js';
import { Request } from '../../../base/resp/request.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import type { Mark, Piece, RestoreMark } from '../format/types.js';

const FIRST_BYTES = 64 * 1024;
const ARRIVAL_STEP_MS = 10;

/** The stream has something that no restore could replay. */
export class InvalidStream extends Error {
  override readonly name = 'InvalidStream';
}

export interface Collected {
  readonly piece: Omit<Piece, 'sha256'>;
  readonly bytes: Buffer;
  readonly marks: readonly Mark[];
  readonly restores: readonly RestoreMark[];
}

export class ReplicationStreamScanner {
  private bytes = Buffer.allocUnsafe(FIRST_BYTES);
  private length = 0;
  /** The bytes up to here are complete transactions. */
  private completeEnd = 0;
  /** The start of the next command. */
  private at = 0;
  /** Finds the end of a command that arrives in several chunks. */
  private ends = new CommandScanner();
  private scannedBytes = 0;
  private readonly request = new Request();
  private isInTransaction = false;
  /** The selected database now, and at {@link completeEnd}. */
  private database: number | null = null;
  private completeDatabase: number | null = null;
  private flushes: Pick<Mark, 'command' | 'database'>[] = [];
  private marks: Mark[] = [];
  /** Whether the current transaction has set or deleted the key that marks an incomplete restore. */
  private markerChange: 'set' | 'deleted' | null = null;
  private restores: RestoreMark[] = [];
  private arrivals: [number, number][] = [];

  /** @param from the offset before the first byte */
  constructor(
    private readonly replid: string,
    private from: number,
    private readonly isReplayable: (request: Request) => boolean = () => true,
  ) {}

  /** The offset after the last complete transaction. */
  get offset(): number {
    return this.from + this.completeEnd;
  }

  get collectedBytes(): number {
    return this.completeEnd;
  }

  /**
   * The chunk is copied.
   * @throws InvalidStream
   */
  push(chunk: Buffer, nowMs: number): void {
    if (this.length + chunk.length > this.bytes.length) this.moveTo(0, 2 * this.length + chunk.length);
    this.length += chunk.copy(this.bytes, this.length);
    const before = this.completeEnd;
    while (this.scanCommand()) {
      this.recordCommand();
      if (!this.isInTransaction) this.endTransaction(nowMs);
    }
    if (this.completeEnd === before) return;
    const last = this.arrivals.at(-1);
    if (last !== undefined && Math.floor(last[0] / ARRIVAL_STEP_MS) === Math.floor(nowMs / ARRIVAL_STEP_MS))
      this.arrivals.pop();
    this.arrivals.push([nowMs, this.offset]);
  }

  /** Drops the incomplete transaction when the link has ended. The next link continues at {@link offset}. */
  dropIncomplete(): void {
    this.length = this.at = this.completeEnd;
    [this.ends, this.scannedBytes] = [new CommandScanner(), 0];
    this.isInTransaction = false;
    this.database = this.completeDatabase;
    this.flushes = [];
    this.markerChange = null;
  }

  /** Removes and returns the complete transactions. */
  take(): Collected | null {
    const { replid, from, completeEnd, marks, restores, arrivals } = this;
    if (completeEnd === 0) return null;
    const bytes = this.bytes.subarray(0, completeEnd);
    this.moveTo(completeEnd, Math.max(FIRST_BYTES, this.length));
    this.from += completeEnd;
    [this.marks, this.restores, this.arrivals] = [[], [], []];
    const piece = { replid, from, to: this.from, arrivals };
    return { piece, bytes, marks, restores };
  }

  private moveTo(start: number, capacity: number): void {
    const bytes = Buffer.allocUnsafe(capacity);
    this.length = this.bytes.copy(bytes, 0, start, this.length);
    this.bytes = bytes;
    this.completeEnd -= start;
    this.at -= start;
  }

  /** Returns false if the next command is incomplete. */
  private scanCommand(): boolean {
    const { bytes, at, length, request, ends } = this;
    if (this.scannedBytes > 0 || !request.locate(bytes, at, length)) {
      const end = ends.scan(bytes, at + this.scannedBytes, length);
      this.scannedBytes = end === INCOMPLETE ? ends.position - at : 0;
      if (end === INCOMPLETE) return false;
      if (end === INVALID || !request.locate(bytes, at, end))
        throw new InvalidStream(`its stream has no command at offset ${this.from + at}`);
    }
    this.at = request.end;
    return true;
  }

  private recordCommand(): void {
    const { request } = this;
    // The error does not name the command, because the new name of a renamed one is a secret.
    if (!this.isReplayable(request))
      throw new InvalidStream(
        `its stream has a command that a restore cannot replay, at offset ${this.offset}`,
      );
    if (request.count > 3) return;
    if (request.isWord(0, 'multi')) this.isInTransaction = true;
    else if (request.isWord(0, 'exec')) this.isInTransaction = false;
    else if (request.isWord(0, 'flushall')) this.flushes.push({ command: 'FLUSHALL', database: null });
    else if (request.isWord(0, 'flushdb')) this.flushes.push({ command: 'FLUSHDB', database: this.database });
    else if (request.count === 2 && request.isWord(0, 'select')) this.select(request.text(1));
    else if (request.count > 1 && request.is(1, MARKER_KEY)) this.recordMarker();
    // Proxy sessions and the message backlog are not data. They are replaced by spaces, which keeps the offsets.
    else if (
      request.count === 3 &&
      request.isWord(0, 'replconf') &&
      (request.startsWith(2, SESSION_RECORD_PREFIX) || request.startsWith(2, MESSAGE_RECORD_PREFIX))
    )
      this.bytes.fill(' ', request.startOf(2), request.endOf(2));
  }

  private recordMarker(): void {
    const { request } = this;
    if (request.isWord(0, 'set')) this.markerChange = 'set';
    else if (request.isWord(0, 'del') || request.isWord(0, 'unlink')) this.markerChange = 'deleted';
  }

  private select(text: string): void {
    this.database = /^\d{1,9}$/.test(text) ? Number(text) : null;
  }

  private endTransaction(atMs: number): void {
    if (this.flushes.length > 0) {
      const { replid, offset } = this;
      for (const flush of this.flushes) this.marks.push({ ...flush, replid, offset, atMs });
      this.flushes = [];
    }
    if (this.markerChange !== null) this.restores.push({ atMs, isEnd: this.markerChange === 'deleted' });
    this.markerChange = null;
    this.completeEnd = this.at;
    this.completeDatabase = this.database;
  }
}
