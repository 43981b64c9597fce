/**
 * vedette-check-rdb: checks a snapshot file with the server's reader, but without a server. Reports the contents and, for a corrupt file,
 * the offset and the reason of the error. The output is that of redis-check-rdb.
 */
import { encodingLimitsOf } from '../../engine/server/memory/encoding-limits.js';
import { ServerConfig } from '../../base/config/server-config.js';
import { RdbError } from '../../data/rdb/errors.js';
import {
  RdbReader,
  type RdbEntry,
  type RdbSink,
  type ReaderState,
} from '../../engine/persistence/rdb/reader.js';
import type { Platform } from '../../base/platform/platform.js';
import { quoteBytes } from '../../base/resp/ascii.js';

/** The names of redis-check-rdb for the states of the reader. */
const ACTIVITIES: Readonly<Record<ReaderState, string>> = {
  magic: 'start',
  opcode: 'read-type',
  key: 'read-key',
  value: 'read-object-value',
  'module data': 'read-module-aux',
  'hash template': 'read-hash-template',
  checksum: 'check-sum',
  complete: 'end',
  failed: 'end',
};

/** Checks a snapshot that arrives in blocks, and prints its contents. */
export class RdbCheck implements RdbSink {
  private readonly reader: RdbReader;
  private keys = 0;
  private expires = 0;
  private alreadyExpired = 0;
  private isOver = false;

  constructor(
    private readonly platform: Platform,
    path: string,
    private readonly print: (line: string) => void,
  ) {
    const limits = encodingLimitsOf(new ServerConfig(platform.processes), platform.random.secret());
    this.reader = new RdbReader(this, { limits, verifyChecksum: true });
    this.printWithOffset(`Checking RDB file ${path}`);
  }

  /** The snapshot is complete. {@link takeRest} returns the bytes after it. */
  get isComplete(): boolean {
    return this.reader.isComplete;
  }

  get offset(): number {
    return this.reader.offset;
  }

  takeRest(): Buffer {
    return this.reader.takeRest();
  }

  /** Returns false, after printing the error, if the snapshot is corrupt. */
  push(block: Buffer): boolean {
    return this.attempt(() => this.reader.push(block));
  }

  /** Returns false, after printing the error, if the snapshot is incomplete. */
  end(): boolean {
    return this.isOver || this.attempt(() => this.reader.end());
  }

  onAux(name: string, value: string): void {
    this.printWithOffset(`AUX FIELD ${name} = '${value}'`);
  }

  onFunction(): void {
    // The check covers the format of the file, not the source of libraries.
  }

  onSelectDatabase(index: number): void {
    this.printWithOffset(`Selecting DB ID ${index}`);
  }

  onSizeHint(): void {
    // The sizes are only hints for the hash tables of a server.
  }

  onEntry({ value, expireAtMs }: RdbEntry): void {
    value.free();
    this.keys++;
    if (expireAtMs === -1) return;
    this.expires++;
    if (expireAtMs < this.platform.clock.nowMs()) this.alreadyExpired++;
  }

  onEmptyKey(key: string): void {
    this.printWithOffset(`Empty key ${quoteBytes(key)}, which a server skips`);
  }

  onModuleAux(moduleName: string): void {
    this.printWithOffset(`MODULE AUX of ${moduleName}`);
  }

  onEnd(): void {
    this.isOver = true;
    this.printWithOffset('Checksum OK');
    this.printWithOffset('\\o/ RDB looks OK! \\o/');
    this.printSummary();
  }

  private attempt(work: () => void): boolean {
    try {
      work();
      return true;
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      this.isOver = true;
      const { state, key } = this.reader.activity;
      this.print('--- RDB ERROR DETECTED ---');
      this.print(`[offset ${error.offset}] ${error.reason}`);
      this.print(`[additional info] While doing: ${ACTIVITIES[state]}`);
      if (key !== null) this.print(`[additional info] Reading key ${quoteBytes(key)}`);
      this.printSummary();
      return false;
    }
  }

  private printWithOffset(text: string): void {
    this.print(`[offset ${this.reader.offset}] ${text}`);
  }

  private printSummary(): void {
    this.print(`[info] ${this.keys} keys read`);
    this.print(`[info] ${this.expires} expires`);
    this.print(`[info] ${this.alreadyExpired} already expired`);
  }
}
