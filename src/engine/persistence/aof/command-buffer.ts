/**
 * Collects commands in the form that they have in the append-only file: with SELECT where the database changes, with
 * timestamps if they are configured, and with marks of the position in the replication stream.
 */
import type { FileHandle } from '../../../base/platform/platform.js';
import { writeAllSync } from '../../../base/platform/write-all.js';
import { allocateBytes, copyBytes } from '../../../base/resp/buffer-operations.js';
import { encodeCommands } from '../../../base/resp/command-writer.js';
import type { HeldRange, SharedBuffer } from '../../../base/resp/shared-buffer.js';
import { MAX_BUFFER_BYTES } from '../../../base/resp/string-limits.js';
import { NO_DATABASE } from '../../server/dispatch/propagation.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import { EMPTY_CHECKSUM, extendChecksum } from './checksum.js';
import type { PendingWrite } from './journal/records.js';
import type { ByteRun, AofSection } from './aof-backlog.js';
import { MAX_MARK_BYTES, termLine, writeMark, type AofEnd } from './replication-offset-marks.js';
import { CHECKSUM_LINE_BYTES, writeChecksumLine } from './file-checksums.js';

const INITIAL_BYTES = 64 * 1024;
const MAX_KEPT_BYTES = 1024 * 1024;
/** The idle checks for which a large buffer is kept. It must outlast the second between two fsyncs, during which it refills. */
const MAX_IDLE_CHECKS = 15;

/** A large command that stays in its buffer until it is written. */
interface HeldCommand extends HeldRange {
  /** The held command precedes the buffer's own byte at this position. */
  readonly at: number;
}

export class CommandBuffer implements AofSection, PendingWrite {
  bytes = allocateBytes(INITIAL_BYTES);
  sectionStart = 0;
  /** The length of the buffer. Reading it from a Buffer takes longer. */
  private capacity = INITIAL_BYTES;
  private used = 0;
  private held: HeldCommand[] = [];
  private heldBytes = 0;
  /** The held commands before the section, and their size. */
  private heldBeforeSection = 0;
  private heldBytesBeforeSection = 0;
  private idleChecks = 0;
  private selected = NO_DATABASE;
  private lastTimestamp = 0;
  /** The position of the last mark in the current file. */
  lastMark: StreamPosition | null = null;
  private endsWithMark = false;
  private isSealed = true;

  /** Whether the AOF has a mark with a position that no `#REPL:none` follows. */
  private namesPosition: boolean;
  /** The checksum of the current file up to `checkedBytes` of the buffer. */
  private checksum: number;
  /** The checksum of the current file without the buffer. */
  startChecksum: number;
  private checkedBytes = 0;
  private checkedHeld = 0;

  constructor({ isMarked, checksum }: AofEnd) {
    this.namesPosition = isMarked;
    this.checksum = this.startChecksum = checksum;
  }

  get length(): number {
    return this.used + this.heldBytes;
  }

  get sectionBytes(): number {
    return this.length - this.sectionStart - this.heldBytesBeforeSection;
  }

  get isSectionContiguous(): boolean {
    return this.heldBytes === this.heldBytesBeforeSection;
  }

  sectionRuns(): ByteRun[] {
    return this.runsFrom(this.sectionStart, this.heldBeforeSection);
  }

  get sectionChecksum(): number {
    return extendChecksum(this.checksum, this.bytes, this.checkedBytes, this.sectionStart);
  }

  /** The checksum after the buffer. Use it only when the buffer is about to be written. */
  get endChecksum(): number {
    this.updateChecksum();
    return this.checksum;
  }

  /** @param databaseIndex -1 for MULTI and EXEC, which need no SELECT */
  add(
    databaseIndex: number,
    bytes: Buffer,
    start = 0,
    end = bytes.length,
    shared: SharedBuffer | null = null,
  ): void {
    if (databaseIndex >= 0 && databaseIndex !== this.selected) this.select(databaseIndex);
    if (shared === null || !shared.isWorthHolding(end - start)) {
      this.addBytes(bytes, start, end);
    } else {
      this.held.push({ shared: shared.hold(), start, end, at: this.used });
      this.heldBytes += end - start;
    }
    this.endsWithMark = this.isSealed = false;
  }

  /** Adds a timestamp before the next command, at most one for each second. */
  addTimestamp(seconds: number): void {
    if (seconds <= this.lastTimestamp) return;
    this.lastTimestamp = seconds;
    this.addLine(timestampLine(seconds));
  }

  /** Whether the AOF already records that the dataset is at this position. */
  isMarked(position: StreamPosition | null): boolean {
    const { lastMark } = this;
    if (position === null) return !this.namesPosition;
    return (
      this.endsWithMark &&
      lastMark?.replid === position.replid &&
      lastMark.offset === position.offset &&
      lastMark.term === position.term
    );
  }

  /** Adds the position to which the commands up to here have brought the dataset; null if it has none any more. */
  mark(position: StreamPosition | null, annotations: string): void {
    const lines = annotations + termLine(position, this.lastMark);
    if (lines !== '') this.addLine(lines);
    this.updateChecksum();
    this.reserve(MAX_MARK_BYTES);
    this.used = writeMark(this.bytes, this.used, position, this.lastMark, this.checksum);
    this.sectionStart = this.used;
    this.heldBeforeSection = this.held.length;
    this.heldBytesBeforeSection = this.heldBytes;
    this.lastMark = position;
    this.namesPosition = position !== null;
    this.endsWithMark = true;
    this.isSealed ||= position !== null;
  }

  /** Adds a checksum, unless one follows the last command already. */
  seal(): void {
    if (this.isSealed) return;
    this.updateChecksum();
    this.reserve(CHECKSUM_LINE_BYTES);
    this.used = writeChecksumLine(this.bytes, this.used, this.checksum);
    this.isSealed = true;
  }

  /**
   * Called when another file begins, because no database is selected in it and it has no mark.
   * @param isBaseMarked the base that will precede this file names a position
   */
  beginFile(isBaseMarked: boolean): void {
    this.namesPosition ||= isBaseMarked;
    this.selected = NO_DATABASE;
    this.lastMark = null;
    this.checksum = this.startChecksum = EMPTY_CHECKSUM;
    this.endsWithMark = false;
  }

  /** @throws as {@link FileHandle.writeSync} */
  writeTo(file: FileHandle): void {
    if (this.heldBytes === 0) return file.writeSync(this.bytes, this.used);
    writeAllSync(
      file,
      this.runsFrom(0, 0).map(({ bytes, start, end }) => bytes.subarray(start, end)),
    );
  }

  copyTo(target: Buffer, targetStart: number): void {
    if (this.heldBytes === 0) return copyBytes(this.bytes, 0, target, targetStart, this.used);
    let at = targetStart;
    for (const { bytes, start, end } of this.runsFrom(0, 0)) at += bytes.copy(target, at, start, end);
  }

  clear(): void {
    if (this.used > this.capacity / 8) this.idleChecks = 0;
    this.startChecksum = this.endChecksum;
    this.used = 0;
    this.sectionStart = 0;
    this.checkedBytes = 0;
    if (this.heldBytes === 0) return;
    for (const { shared } of this.held) shared.release();
    this.held = [];
    this.heldBytes = this.heldBeforeSection = this.heldBytesBeforeSection = this.checkedHeld = 0;
  }

  /** Periodic work: releases a large buffer that is no longer needed. Releasing it after each use would leave much garbage. */
  shrink(): void {
    if (++this.idleChecks > MAX_IDLE_CHECKS && this.used === 0 && this.capacity > MAX_KEPT_BYTES)
      this.bytes = allocateBytes((this.capacity = INITIAL_BYTES));
  }

  private updateChecksum(): void {
    if (this.checkedHeld === this.held.length) {
      this.checksum = extendChecksum(this.checksum, this.bytes, this.checkedBytes, this.used);
    } else {
      for (const { bytes, start, end } of this.runsFrom(this.checkedBytes, this.checkedHeld))
        this.checksum = extendChecksum(this.checksum, bytes, start, end);
      this.checkedHeld = this.held.length;
    }
    this.checkedBytes = this.used;
  }

  /** The content in order, from a position in the buffer's own bytes and from a held command on. No run is empty. */
  private runsFrom(position: number, firstHeld: number): ByteRun[] {
    const { bytes, used } = this;
    const runs: ByteRun[] = [];
    let from = position;
    for (const { shared, start, end, at } of this.held.slice(firstHeld)) {
      if (at > from) runs.push({ bytes, start: from, end: at });
      runs.push({ bytes: shared.bytes, start, end });
      from = at;
    }
    if (used > from) runs.push({ bytes, start: from, end: used });
    return runs;
  }

  private addLine(line: string): void {
    this.reserve(line.length);
    this.used += this.bytes.latin1Write(line, this.used, line.length);
  }

  private select(databaseIndex: number): void {
    this.selected = databaseIndex;
    const command = encodeCommands([['SELECT', String(databaseIndex)]]);
    this.addBytes(command, 0, command.length);
  }

  private addBytes(bytes: Buffer, start: number, end: number): void {
    this.reserve(end - start);
    copyBytes(bytes, start, this.bytes, this.used, end - start);
    this.used += end - start;
  }

  private reserve(count: number): void {
    const needed = this.used + count;
    if (needed <= this.capacity) return;
    const doubled = Math.min(this.capacity * 2, MAX_BUFFER_BYTES);
    // The mark after a large command must not cause another copy.
    const padded = Math.min(needed + INITIAL_BYTES, MAX_BUFFER_BYTES);
    const larger = allocateBytes(Math.max(needed, padded, doubled));
    this.bytes.copy(larger, 0, 0, this.used);
    this.bytes = larger;
    this.capacity = larger.length;
  }
}

export function timestampLine(seconds: number): string {
  return `#TS:${seconds}\r\n`;
}
