/**
 * Records enough in the AOF to rebuild the replication stream from it, on a master and on a replica alike. At each position mark it
 * compares the new bytes of both, and adds their differences to the AOF (aof-to-replication-edits.ts). It also keeps the index
 * (engine/persistence/aof/backlog-index.ts).
 *
 * The spans cover the stream of this server's history without a gap. Wherever that cannot go on, the index restarts.
 */
import {
  indexLines,
  spanLine,
  type BacklogIndex,
  type Span,
} from '../../engine/persistence/aof/backlog-index.js';
import type { AofBacklog, AofSection } from '../../engine/persistence/aof/aof-backlog.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Knobs } from '../../base/platform/tuning-constants.js';
import type { BacklogCursor } from '../stream/backlog.js';
import type { History } from '../stream/history.js';
import { toOffset } from '../ids-and-offsets.js';
import { EditWriter, NO_EDITS } from './aof-to-replication-edits.js';

/**
 * The maximum size of the AOF between two marks. A reader buffers such a section until its mark has confirmed it, and a larger one would
 * cost too much memory and time.
 */
export const MAX_SECTION_BYTES = 32 * 1024 * 1024;

export class ReplicationStreamRecorder implements AofBacklog {
  /** The recorded spans, in the order of their offsets. */
  spans: Span[] = [];
  /** The AOF files have the stream up to this offset. */
  writtenOffset = 0;
  /** Each listener is called once, after the next write to the AOF. */
  readonly writeListeners: (() => void)[] = [];
  private readonly edits = new EditWriter();
  private isOpen = false;
  private isEnabled = true;
  /** The position up to which the stream is recorded. The cursor keeps the rest in memory. */
  private replid = '';
  private offset = 0;
  private cursor: BacklogCursor | null = null;
  private sequence = 0;
  /** The length that the incremental file must have for the last span to continue; -1 if it cannot. */
  private spanEndBytes = -1;
  private isIndexDue = false;

  constructor(
    private readonly history: History,
    private readonly knobs: Knobs,
  ) {}

  /** The bytes of the stream that wait for a mark. */
  get unrecordedBytes(): number {
    return this.cursor?.pendingBytes ?? 0;
  }

  setEnabled(isEnabled: boolean): void {
    if (isEnabled === this.isEnabled) return;
    this.isEnabled = isEnabled;
    this.restartIndex();
  }

  /** The index in {@link spans} of the span that has the byte after an offset; -1 without one. */
  spanIndexOf(offset: number): number {
    return this.spans.findLastIndex((span) => span.offset <= offset);
  }

  drop(count: number): void {
    this.spans.splice(0, count);
  }

  onOpened(index: BacklogIndex | null): void {
    this.isOpen = true;
    if (index === null || !this.isEnabled) return this.restartIndex();
    // The history adopts this position next, and then gets its backlog.
    this.replid = index.position.replid;
    this.offset = this.writtenOffset = index.position.offset;
    this.spans = [...index.spans];
    this.history.recordLoadedForks(this.replid, index.forks);
    if (this.isAtEndOfStream) this.openCursor();
  }

  onIncrement(sequence: number): void {
    this.sequence = sequence;
    this.spanEndBytes = -1;
    this.isIndexDue = this.isEnabled;
  }

  wantsMark(): boolean {
    const { unrecordedBytes } = this;
    if (unrecordedBytes > MAX_SECTION_BYTES) this.restartIndex();
    return unrecordedBytes > this.knobs.diskBacklogMarkBytes;
  }

  annotate(position: StreamPosition, section: AofSection, fileBytes: number, isAdvance: boolean): string {
    const { bytes, sectionStart, sectionBytes } = section;
    const { cursor } = this;
    const streamBytes = position.offset - this.offset;
    if (!this.isEnabled) return this.isIndexDue ? this.fullIndex(position) : '';
    const isReadable = Math.max(streamBytes, sectionBytes) <= MAX_SECTION_BYTES;
    if (!isReadable || !this.isInHistory || streamBytes < 0 || streamBytes > this.unrecordedBytes) {
      this.restartIndex();
      return indexLines([], []);
    }
    const index = this.extendIndex(position, section, fileBytes);
    this.replid = position.replid;
    this.offset = position.offset;
    const mayBeEqual =
      isAdvance && index === '' && streamBytes === sectionBytes && section.isSectionContiguous;
    if (mayBeEqual && cursor?.skipEqual(bytes, sectionStart, sectionStart + sectionBytes) === true) return '';
    return (
      index + (cursor === null ? NO_EDITS : this.edits.write(section.sectionRuns(), cursor, streamBytes))
    );
  }

  onMarked(fileBytes: number): void {
    this.spanEndBytes = fileBytes;
  }

  onWritten(): void {
    this.writtenOffset = this.offset;
    if (this.writeListeners.length > 0) for (const listener of this.writeListeners.splice(0)) listener();
  }

  onClosed(): void {
    this.isOpen = false;
    this.restartIndex();
  }

  /** Whether the stream goes on from the recorded position. */
  private get isInHistory(): boolean {
    return this.offset < (this.history.sharedEnd(this.replid) ?? 0);
  }

  private get isAtEndOfStream(): boolean {
    return this.isInHistory && this.history.stream.backlog?.offset === this.offset;
  }

  /** Returns the annotations for the changes of the index. */
  private extendIndex(position: StreamPosition, section: AofSection, fileBytes: number): string {
    const { spans, offset, sequence } = this;
    const last = spans.at(-1);
    let line = '';
    if (
      last === undefined ||
      fileBytes !== this.spanEndBytes ||
      Math.max(fileBytes - last.fileBytes, offset - last.offset) >= this.knobs.diskBacklogSpanBytes
    ) {
      const span = { offset, sequence, fileBytes, checksum: section.sectionChecksum };
      spans.push(span);
      line = spanLine(span);
    }
    return this.isIndexDue || position.replid !== this.replid ? this.fullIndex(position) : line;
  }

  private fullIndex({ replid }: StreamPosition): string {
    this.isIndexDue = false;
    return indexLines(this.spans, this.history.forksBefore(replid));
  }

  attach(): void {
    if (this.isAtEndOfStream) this.openCursor();
    else this.restartIndex();
  }

  private restartIndex(): void {
    this.isIndexDue ||= this.isEnabled || this.spans.length > 0;
    this.spans = [];
    this.replid = this.history.identity.replid;
    this.offset = this.history.offset;
    this.openCursor();
    this.onWritten();
  }

  private openCursor(): void {
    const { backlog } = this.history.stream;
    this.cursor?.close();
    this.cursor =
      this.isOpen && this.isEnabled && backlog !== null ? backlog.open(toOffset(this.offset + 1)) : null;
  }
}
