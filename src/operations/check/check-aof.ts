/**
 * vedette-check-aof: checks an append-only log, or one file of it, without a server. Reports the last valid byte of a
 * file and the reason of the error after it, and can truncate the last file there. The output is that of
 * redis-check-aof, which knows neither checksums, the watermark nor the journal.
 */
import { dirname } from 'node:path';
import { CommandReader } from '../../engine/persistence/aof/command-reader.js';
import {
  filesToLoad,
  ManifestError,
  parseManifest,
  type Manifest,
} from '../../engine/persistence/aof/manifest.js';
import { presentSegments } from '../../engine/persistence/aof/journal/files.js';
import { describeWrongLength } from '../../engine/persistence/aof/corrupt-length-detection.js';
import type { Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { beginsWithSnapshot } from '../../data/rdb/magic.js';
import { isWord, textFromBytes } from '../../base/resp/ascii.js';
import { parseSafeInteger } from '../../base/resp/numbers.js';
import { AofCrashJournal } from './aof-crash-journal.js';
import { RdbCheck } from './check-rdb.js';
import { fileBlocks, truncateFile } from './file-block-io.js';
import { checksumLine, FileChecksums } from '../../engine/persistence/aof/file-checksums.js';
import { WatermarkFile } from '../../engine/persistence/aof/fsync-watermark.js';

/** Ends the check after an error that has already been printed. */
export class CheckFailed extends Error {
  override readonly name = 'CheckFailed';
}

export interface CheckOptions {
  /** Truncate a corrupt file after its last valid byte. */
  readonly fix: boolean;
  /** The log was edited on purpose: make its checksums and its watermark fit. */
  readonly acceptsEdits?: boolean;
  /** Truncate the log before its first timestamp later than this, in Unix seconds. Null: keep all commands. */
  readonly toTimestamp: number | null;
}

export interface CheckConsole {
  readonly print: (text: string) => void;
  /** Asks the user whether to continue. */
  readonly confirm: (prompt: string) => Promise<boolean>;
}

type Verdict = 'ok' | 'empty' | 'truncated' | 'truncated to timestamp';

interface Findings {
  /** The length of the valid part, which ends outside a transaction. */
  readonly validBytes: number;
  /** The line at which reading ended, counted from 1. */
  readonly line: number;
  /** The offset of the first annotation later than `toTimestamp`, or null. */
  readonly tooLateAt: number | null;
  /** The checksum that accepts the edits of the file; null if none is needed or wanted. */
  readonly newChecksum: number | null;
}

const OFFSET_WIDTH = 16;

export class AofCheck {
  constructor(
    private readonly platform: Platform,
    private readonly options: CheckOptions,
    private readonly console: CheckConsole,
  ) {}

  /**
   * Checks the file at a path. For a manifest it checks all files that the manifest names.
   * @throws CheckFailed
   */
  async check(path: string): Promise<void> {
    const beginning = await this.readStart(path);
    if (beginning.startsWith('file ') || (beginning.startsWith('#') && (await this.isManifest(path)))) {
      await this.checkManifest(path);
      return;
    }
    this.print('Start checking Old-Style AOF');
    await this.completeFromJournal(this.journalBeside(path));
    const verdict = await this.checkFile(path, path, true, beginsWithSnapshot(beginning));
    this.report(verdict, path, 'AOF');
  }

  private async checkManifest(path: string): Promise<void> {
    this.print('Start checking Multi Part AOF');
    const manifest = this.readManifest(path);
    await this.completeFromJournal(this.journalOf(path, manifest));
    const files = filesToLoad(manifest);
    let announcesIncrements = true;
    for (const file of files) {
      const name = textFromBytes(file.name);
      const filePath = `${dirname(path)}/${name}`;
      const isBase = file === manifest.base;
      const hasSnapshot = beginsWithSnapshot(await this.readStart(filePath));
      if (isBase) {
        this.print(`Start to check BASE AOF (${hasSnapshot ? 'RDB' : 'RESP'} format).`);
      } else if (announcesIncrements) {
        announcesIncrements = false;
        this.print('Start to check INCR files.');
      }
      const verdict = await this.checkFile(name, filePath, file === files.at(-1), hasSnapshot);
      this.report(verdict, name, isBase ? 'BASE AOF' : 'INCR AOF');
    }
    await this.checkWatermark(path, manifest);
    this.print('All AOF files and manifest are valid');
  }

  private async completeFromJournal(journal: AofCrashJournal | null): Promise<void> {
    if (journal === null) return;
    const error = await journal.completeLog(this.options.acceptsEdits === true, (reason, isLoss) =>
      this.consentToJournalRemoval(reason, isLoss),
    );
    if (error !== null) this.fail(`Cannot complete the AOF from its journal: ${systemErrorText(error)}`);
  }

  private async consentToJournalRemoval(reason: string, isLoss: boolean): Promise<boolean> {
    this.print(`${reason}.`);
    if (this.options.acceptsEdits === true) return true;
    if (!this.options.fix) {
      if (isLoss) this.fail('AOF is not valid. Use the --fix option to continue without these writes.');
      this.print('If no server uses these files, the --fix option removes the journal without a loss.');
      return false;
    }
    if (!(await this.console.confirm('Continue? [y/N]: '))) this.fail('Aborting...');
    return true;
  }

  private journalOf(manifestPath: string, manifest: Manifest): AofCrashJournal {
    return new AofCrashJournal(this.platform.disk, manifestPath, manifest, (text) => this.print(text));
  }

  /** Null unless the file is an increment with a manifest and a journal. */
  private journalBeside(path: string): AofCrashJournal | null {
    const { disk } = this.platform;
    const manifestPath = manifestPathOf(path);
    const hasJournal =
      manifestPath !== path &&
      disk.statusSync(manifestPath) !== null &&
      presentSegments(disk, manifestPath).length > 0;
    return hasJournal ? this.journalOf(manifestPath, this.readManifest(manifestPath)) : null;
  }

  private async checkWatermark(path: string, manifest: Manifest): Promise<void> {
    const loss = new WatermarkFile(this.platform.disk, () => path).findLoss(manifest);
    if (loss === null || loss.isAccepted || loss.isRestoredCopy) return;
    this.print(textFromBytes(loss.text));
    if (this.options.acceptsEdits !== true) {
      if (loss.isGap) this.fail('Later files depend on these writes. Restore them, or use --accept-edits.');
      if (!this.options.fix)
        this.fail('AOF is not valid. Use the --fix option to continue without these writes.');
      if (!(await this.console.confirm('Continue? [y/N]: '))) this.fail('Aborting...');
    }
    this.acceptLength(path);
  }

  private async truncate(path: string, sizeBytes: number): Promise<void> {
    const error = (await this.journalBeside(path)?.invalidate()) ?? null;
    if (error !== null) this.fail(`Cannot rename the AOF journal: ${systemErrorText(error)}`);
    await truncateFile(this.platform.disk, path, sizeBytes);
    this.acceptLength(manifestPathOf(path));
  }

  private acceptLength(manifestPath: string): void {
    const watermark = new WatermarkFile(this.platform.disk, () => manifestPath);
    try {
      watermark.acceptLoss();
    } catch (error) {
      this.fail(`Cannot write ${watermark.path}: ${systemErrorText(error)}`);
    }
  }

  private readManifest(path: string): Manifest {
    try {
      return parseManifest(this.platform.disk.readFileSync(path).latin1Slice());
    } catch (error) {
      if (!(error instanceof ManifestError)) throw error;
      for (const line of error.report) this.print(line);
      throw new CheckFailed();
    }
  }

  private async isManifest(path: string): Promise<boolean> {
    for await (const block of fileBlocks(this.platform.disk, path)) {
      return /^(#.*\n)*file /.test(block.latin1Slice());
    }
    return false;
  }

  private async checkFile(
    name: string,
    path: string,
    isLast: boolean,
    hasSnapshot: boolean,
  ): Promise<Verdict> {
    const { toTimestamp } = this.options;
    const size = this.platform.disk.statusSync(path)?.sizeBytes ?? 0;
    if (size === 0) return 'empty';
    const { validBytes, line, tooLateAt, newChecksum } = await this.read(name, path, hasSnapshot);
    if (tooLateAt !== null) {
      await this.cutToTimestamp(path, tooLateAt, isLast);
      return 'truncated to timestamp';
    }
    const surplus = size - validBytes;
    if (surplus === 0 && toTimestamp !== null) {
      this.print(`Truncate nothing in AOF ${name} to timestamp ${toTimestamp}`);
      return 'ok';
    }
    this.print(
      `AOF analyzed: filename=${name}, size=${size}, ok_up_to=${validBytes}, ok_up_to_line=${line}, diff=${surplus}`,
    );
    if (surplus === 0 && newChecksum !== null) {
      this.platform.disk.appendFileSync(path, checksumLine(newChecksum));
      this.print(`Accepted the edits of AOF ${name}`);
    }
    if (surplus === 0) return 'ok';
    if (!this.options.fix) this.fail(`AOF ${name} is not valid. Use the --fix option to try fixing it.`);
    if (!isLast) this.fail(`Failed to truncate AOF ${name} because it is not the last file`);
    this.print(
      `This will shrink the AOF ${name} from ${size} bytes, with ${surplus} bytes, to ${validBytes} bytes`,
    );
    if (!(await this.console.confirm('Continue? [y/N]: '))) this.fail('Aborting...');
    await this.truncate(path, validBytes);
    return 'truncated';
  }

  /** Reads the valid part of a file and prints the reason of the first error. */
  private async read(name: string, path: string, hasSnapshot: boolean): Promise<Findings> {
    const snapshot = hasSnapshot ? new RdbCheck(this.platform, name, (line) => this.print(line)) : null;
    let scan = hasSnapshot ? null : new CommandScan(path, 0, this.options.toTimestamp);
    for await (const block of fileBlocks(this.platform.disk, path)) {
      if (scan !== null) scan.push(block);
      else if (snapshot?.push(block) === false) this.fail(BAD_PREAMBLE);
      if (scan === null && snapshot?.isComplete === true) {
        this.print('RDB preamble is OK, proceeding with AOF tail...');
        scan = new CommandScan(path, snapshot.offset, this.options.toTimestamp);
        scan.push(snapshot.takeRest());
      }
      if (scan?.isOver === true) break;
    }
    if (scan === null) {
      snapshot?.end();
      return this.fail(BAD_PREAMBLE);
    }
    scan.end();
    if (scan.hasFormatError) this.print(`AOF ${name} format error`);
    if (scan.problem !== null) {
      const { offset, reason } = scan.problem;
      this.print(`0x${offset.toString(16).padStart(OFFSET_WIDTH)}: ${reason}`);
    }
    const { validBytes, line, tooLateAt, checksums } = scan;
    if (checksums.mismatch === null) return { validBytes, line, tooLateAt, newChecksum: null };
    if (this.options.acceptsEdits === true)
      return { validBytes, line, tooLateAt, newChecksum: scan.checksum };
    this.print(`${checksums.mismatch} of AOF ${name}. If you have edited it on purpose, use --accept-edits.`);
    return {
      validBytes: Math.min(validBytes, checksums.verifiedBytes),
      line: scan.verifiedLine,
      tooLateAt,
      newChecksum: null,
    };
  }

  private async cutToTimestamp(path: string, offset: number, isLast: boolean): Promise<void> {
    const timestamp = this.options.toTimestamp;
    if (offset === 0) this.fail(`AOF ${path} has nothing before timestamp ${timestamp}, aborting...`);
    if (!isLast) {
      this.print(
        `Failed to truncate AOF ${path} to timestamp ${timestamp} to offset ${offset} because it is not the last file.`,
      );
      this.fail(
        'If you insist, please delete all files after this file according to the manifest file and delete the ' +
          'corresponding records in manifest file manually. Then re-run vedette-check-aof.',
      );
    }
    await this.truncate(path, offset);
  }

  private report(verdict: Verdict, name: string, kind: string): void {
    switch (verdict) {
      case 'ok':
        return this.print(`${kind} ${name} is valid`);
      case 'empty':
        return this.print(`${kind} ${name} is empty`);
      case 'truncated':
        return this.print(`Successfully truncated AOF ${name}`);
      case 'truncated to timestamp':
        return this.print(`Successfully truncated AOF ${name} to timestamp ${this.options.toTimestamp}`);
    }
  }

  private async readStart(path: string): Promise<string> {
    try {
      for await (const block of fileBlocks(this.platform.disk, path))
        return block.subarray(0, 16).latin1Slice();
      return '';
    } catch (error) {
      return this.fail(`Cannot open file ${path}: ${systemErrorText(error)}, aborting...`);
    }
  }

  private print(line: string): void {
    this.console.print(`${line}\n`);
  }

  private fail(line: string): never {
    this.print(line);
    throw new CheckFailed(line);
  }
}

function manifestPathOf(incrementPath: string): string {
  return incrementPath.replace(/\.\d+\.incr\.aof$/, '.manifest');
}

const BAD_PREAMBLE = 'RDB preamble of AOF file is not sane, aborting.';

class CommandScan {
  validBytes: number;
  problem: { readonly offset: number; readonly reason: string } | null = null;
  /** The next bytes are neither a command nor an annotation. */
  hasFormatError = false;
  tooLateAt: number | null = null;
  readonly checksums: FileChecksums;
  /** The line after the last correct checksum. */
  verifiedLine = 1;
  private readonly reader: CommandReader;
  private isInTransaction = false;

  constructor(
    private readonly path: string,
    startOffset: number,
    private readonly toTimestamp: number | null,
  ) {
    this.reader = new CommandReader(startOffset);
    this.checksums = new FileChecksums(startOffset);
    this.validBytes = startOffset;
  }

  get checksum(): number {
    return this.reader.completeChecksum;
  }

  get isOver(): boolean {
    return this.problem !== null || this.hasFormatError || this.tooLateAt !== null;
  }

  get line(): number {
    return this.reader.lines + 1;
  }

  push(block: Buffer): void {
    const { reader } = this;
    reader.feed(block);
    while (!this.isOver) {
      const start = reader.completeBytes;
      const found = reader.next();
      if (found === 'more') return;
      if (found === 'malformed') {
        const { malformation } = reader;
        // Where a command should begin, redis-check-aof only reports a format error.
        this.hasFormatError = malformation?.offset === start;
        if (!this.hasFormatError) this.problem = malformation;
        return;
      }
      if (found === 'annotation') this.annotation(reader.annotation, start);
      else this.command(reader.request.text(0), start);
      if (!this.isInTransaction && !this.isOver) this.validBytes = reader.completeBytes;
    }
  }

  /** The file may end inside a command or a transaction. */
  end(): void {
    if (this.isOver) return;
    const { reader } = this;
    const { unfinishedString } = reader;
    if (unfinishedString !== null) {
      const { offset, length, rest } = unfinishedString;
      const missing = `Expected to read ${length + 2} bytes, got ${rest.length} bytes`;
      const corruption = describeWrongLength(unfinishedString);
      this.problem = { offset, reason: corruption === null ? missing : `${missing}\n${corruption}` };
    } else if (this.isInTransaction) {
      this.problem = { offset: reader.completeBytes, reason: 'Reached EOF before reading EXEC for MULTI' };
    }
  }

  private annotation(text: string, start: number): void {
    const { checksums, reader } = this;
    checksums.onAnnotation(text, reader.checksumAt(start), reader.completeBytes);
    if (checksums.verifiedBytes === reader.completeBytes) this.verifiedLine = this.line;
    if (this.toTimestamp === null || !text.startsWith('#TS:')) return;
    const seconds = parseSafeInteger(text.slice(4));
    if (Number.isNaN(seconds)) this.problem = { offset: start, reason: 'Invalid timestamp annotation' };
    else if (seconds > this.toTimestamp) this.tooLateAt = start;
  }

  private command(name: string, start: number): void {
    const isBegin = isWord(name, 'multi');
    if (isBegin === this.isInTransaction && (isBegin || isWord(name, 'exec'))) {
      const arg = isBegin ? 'MULTI' : 'EXEC';
      this.problem = { offset: start, reason: `Unexpected ${arg} in AOF ${this.path}` };
    } else if (isBegin) {
      this.isInTransaction = true;
    } else if (isWord(name, 'exec')) {
      this.isInTransaction = false;
    }
  }
}
