/** Finds the last position of an AOF that meets a condition, without loading the AOF. */
import { RdbError } from '../../../data/rdb/errors.js';
import type { Server } from '../../server/server.js';
import { RdbReader } from '../rdb/reader.js';
import { positionInFields, type StreamPosition } from '../snapshot/snapshot-frame.js';
import { EMPTY_CHECKSUM } from './checksum.js';
import type { CommandReader } from './command-reader.js';
import type { AofDirectory } from './aof-directory.js';
import { readBlocks, walkIncrements, type AofVisitor } from './aof-walk.js';
import { LoadedPosition, type AofEnd } from './replication-offset-marks.js';

const WITHOUT_DATA = ['replconf', 'select', 'multi', 'exec'];

/** The end of a mark, or the beginning of the first increment for the position of the base. */
export interface AofPoint {
  readonly position: StreamPosition;
  /** The index of the increment, its bytes up to the point, and their checksum. */
  readonly fileIndex: number;
  readonly bytes: number;
  readonly checksum: number;
}

export interface SearchGoal {
  readonly accepts: (position: StreamPosition) => boolean;
  /** Returns true if the rest of the AOF after this accepted position is of no interest. */
  readonly endsAt: (position: StreamPosition) => boolean;
}

export class AofPositionSearch implements AofVisitor {
  found: AofPoint | null = null;
  /** Whether commands follow the found point. If not, only marks follow it, so the dataset at the end of the AOF is the same. */
  hasLaterCommands = false;
  /** Whether some of the later commands change data, and are not only records. */
  hasLaterWrites = false;
  /** The position mark after the first later write. */
  firstLaterWrite: StreamPosition | null = null;
  private endsWithMark = true;
  private isTorn = false;
  private isEdited = false;
  private readonly position = new LoadedPosition();

  constructor(
    private readonly server: Server,
    private readonly directory: AofDirectory,
    private readonly goal: SearchGoal,
  ) {}

  get latest(): StreamPosition | null {
    return this.position.latest;
  }

  /** Whether the last write to the AOF is complete. */
  get isComplete(): boolean {
    return this.endsWithMark && !this.isTorn;
  }

  /** How the AOF ends after it is truncated at a point. A running server knows the forks of its history. */
  endAt({ position, fileIndex, bytes, checksum }: AofPoint): AofEnd {
    const { increments } = this.directory.manifest;
    const { sequence } = increments[fileIndex];
    const spans = (this.position.index?.spans ?? []).filter(
      (span) => (span.sequence - sequence || span.fileBytes - bytes) < 0,
    );
    return {
      isMarked: true,
      checksum: fileIndex === increments.length - 1 ? checksum : EMPTY_CHECKSUM,
      index: { position, spans, forks: [] },
    };
  }

  /** @param done gets the reason why the AOF cannot be trusted, or null */
  run(done: (problem: string | null) => void): void {
    const { server, directory } = this;
    const paths = directory.manifest.increments.map(({ name }) => directory.pathOf(name));
    this.readBase((problem) => {
      if (problem !== null || !this.consider(0, 0, null)) return done(problem);
      walkIncrements(server, paths, this, (walkProblem) =>
        done(walkProblem ?? (this.isEdited ? 'another program has changed the log' : null)),
      );
    });
  }

  onItem(kind: 'command' | 'annotation', reader: CommandReader, start: number, fileIndex: number): boolean {
    const { position } = this;
    if (kind === 'command') {
      this.hasLaterCommands = true;
      this.hasLaterWrites ||= !WITHOUT_DATA.some((name) => reader.request.isWord(0, name));
      this.endsWithMark = false;
      position.leave();
      return true;
    }
    if (!position.onAnnotation(reader.annotation, reader.checksumAt(start))) return true;
    this.endsWithMark = true;
    this.isEdited = position.edit !== null || this.isTorn;
    return !this.isEdited && this.consider(fileIndex, reader.completeBytes, reader);
  }

  onFileEnd(isTorn: boolean): void {
    this.isTorn ||= isTorn;
    this.position.nextFile(false);
  }

  /** Returns false if the search ends here. */
  private consider(fileIndex: number, bytes: number, reader: CommandReader | null): boolean {
    const position = this.position.current;
    if (this.hasLaterWrites) this.firstLaterWrite ??= position;
    if (position === null || !this.goal.accepts(position)) return true;
    this.found = { position, fileIndex, bytes, checksum: reader?.completeChecksum ?? EMPTY_CHECKSUM };
    this.hasLaterCommands = this.hasLaterWrites = false;
    this.firstLaterWrite = null;
    return !this.goal.endsAt(position);
  }

  /** A snapshot has its position in its first fields. A base of commands has it at its end, which is too far to read. */
  private readBase(done: (problem: string | null) => void): void {
    const { server, directory } = this;
    const { base } = directory.manifest;
    if (base?.name.endsWith('.rdb') !== true) return done(null);
    const fields = new Map<string, string>();
    const stop = (): void => reader.pause();
    const reader: RdbReader = new RdbReader(
      {
        onAux: (name, value) => void fields.set(name, value),
        onFunction: stop,
        onSelectDatabase: stop,
        onSizeHint: stop,
        onEntry: stop,
        onEmptyKey: stop,
        onModuleAux: stop,
        onEnd: stop,
      },
      { limits: server.keyspace.limits, verifyChecksum: false },
    );
    let corruption: string | null = null;
    const consumeBlock = (block: Buffer): boolean => {
      try {
        reader.push(block);
      } catch (error) {
        if (!(error instanceof RdbError)) throw error;
        corruption = `${base.name}: ${error.message}`;
      }
      return corruption === null && !reader.paused && !reader.isComplete;
    };
    readBlocks(server, directory.pathOf(base.name), consumeBlock, (problem) => {
      this.position.begin(positionInFields(fields));
      done(problem ?? corruption);
    });
  }
}
