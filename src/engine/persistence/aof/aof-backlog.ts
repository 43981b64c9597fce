/** The calls by which an AOF lets replication use it as a backlog (replication/disk-backlog/). */
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import type { BacklogIndex } from './backlog-index.js';

export interface ByteRun {
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

/** The unwritten bytes of an AOF since its last mark. */
export interface AofSection {
  readonly sectionBytes: number;
  /** The section is this range, unless it has large commands, which lie in other buffers. */
  readonly bytes: Buffer;
  readonly sectionStart: number;
  readonly isSectionContiguous: boolean;
  /** The section in pieces, each of whole commands and lines. */
  sectionRuns(): ByteRun[];
  /** The checksum of the file before the section. */
  readonly sectionChecksum: number;
}

export interface AofBacklog {
  /** @param index null for a new AOF, and for one that does not end with a mark */
  onOpened(index: BacklogIndex | null): void;
  onIncrement(sequence: number): void;
  /**
   * Called at the end of each turn. Returns true if so much of the replication stream lacks a position mark that the mark should not wait
   * for a write.
   */
  wantsMark(): boolean;
  /**
   * Returns the annotations that go between a section and its mark.
   * @param fileBytes the length of the file before the section
   * @param isAdvance the section follows a mark of the same history and term, so its own mark is a short one
   */
  annotate(position: StreamPosition, section: AofSection, fileBytes: number, isAdvance: boolean): string;
  /** @param fileBytes the length of the file at the end of the new mark */
  onMarked(fileBytes: number): void;
  /** Called when all marks have been written to the operating system. */
  onWritten(): void;
  onClosed(): void;
}
