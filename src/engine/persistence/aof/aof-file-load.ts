/**
 * Loads one file of an AOF in blocks, so that the server can reply -LOADING to clients in between. The file holds commands, sometimes after
 * a snapshot. The file is not changed: for an incomplete file the outcome says where to truncate it.
 *
 * A replica executes the commands of an incomplete write either all or not at all (commands-awaiting-offset.ts).
 */
import type { Timer } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { ReplayError } from '../../server/dispatch/replay-error-monitor.js';
import type { Server } from '../../server/server.js';
import type { Loading } from '../loading.js';
import { FileBlockReader } from '../loading/file-block-reader.js';
import type { KeyspaceLoader } from '../loading/keyspace-loader.js';
import { RdbError } from '../../../data/rdb/errors.js';
import { beginsWithSnapshot, SIGNATURE_BYTES } from '../../../data/rdb/magic.js';
import { PerKeyTestDelay } from '../snapshot/per-key-test-delay.js';
import { CommandReader } from './command-reader.js';
import type { LoadedPosition } from './replication-offset-marks.js';
import type { Replay } from './replay.js';
import { CommandsAwaitingOffset, type LoggedCommand } from './commands-awaiting-offset.js';
import { describeWrongLength } from './corrupt-length-detection.js';
import { EMPTY_CHECKSUM } from './checksum.js';
import { FileChecksums } from './file-checksums.js';

/** `checksum` covers the valid part of the file. */
export type FileOutcome =
  | { readonly kind: 'loaded'; readonly checksum: number }
  /** The file ends inside a command or a transaction. It is valid up to `completeBytes`. */
  | {
      readonly kind: 'torn';
      readonly completeBytes: number;
      readonly inTransaction: boolean;
      readonly checksum: number;
    }
  | { readonly kind: 'malformed'; readonly offset: number; readonly reason: string }
  | { readonly kind: 'unknown command'; readonly offset: number; readonly name: string }
  /** `offset` is the beginning of the command, or of its transaction. */
  | { readonly kind: 'failed command'; readonly offset: number; readonly error: ReplayError }
  | { readonly kind: 'corrupt'; readonly reason: string }
  | { readonly kind: 'bad snapshot'; readonly reason: string }
  | { readonly kind: 'unreadable'; readonly reason: string };

export interface AofFileLoadContext {
  readonly server: Pick<Server, 'config' | 'keyspace' | 'log' | 'platform' | 'role'>;
  readonly loading: Loading;
  readonly replay: Replay;
  readonly path: string;
  /** The position of the dataset in the replication stream. It is kept up to date. */
  readonly position: LoadedPosition;
  readonly onProgress: (bytes: number) => void;
  /** Called when a snapshot is complete. Returns why it cannot be used, or null. */
  readonly onSnapshot: (loader: KeyspaceLoader) => string | null;
}

const NOTHING = Buffer.alloc(0);

export class AofFileLoad {
  private blocks: FileBlockReader | null = null;
  private timer: Timer | null = null;
  private snapshot: KeyspaceLoader | null = null;
  private commands: CommandReader | null = null;
  /** The first bytes, kept until they show whether the file begins with a snapshot. */
  private beginning = NOTHING;
  /** Bytes of the file before the last command that was executed, or before its transaction. */
  private unitStart = 0;
  private unitChecksum = EMPTY_CHECKSUM;
  private readonly awaitingOffset = new CommandsAwaitingOffset();
  private readonly checksums = new FileChecksums();
  /**
   * Set while only zeros have followed the last valid byte. After a power failure some file systems leave zeros instead of the last bytes,
   * which were never durable. The zeros begin at a page boundary, so mostly inside a command. If they continue to the end, the file is
   * incomplete; otherwise it is corrupt.
   */
  private outcomeUnlessZeros: FileOutcome | null = null;
  private readonly delay: PerKeyTestDelay;

  /** @param done called once */
  constructor(
    private readonly context: AofFileLoadContext,
    private readonly done: (outcome: FileOutcome) => void,
  ) {
    const { server, path, replay } = context;
    this.delay = new PerKeyTestDelay(server.config.values['key-load-delay']);
    replay.beginFile();
    server.platform.disk.open(path, 'read', (error, handle) => {
      if (handle === null) return this.finish({ kind: 'unreadable', reason: systemErrorText(error) });
      const blockBytes = server.config.values['loading-process-events-interval-bytes'];
      this.blocks = new FileBlockReader(handle, server.platform.timers, blockBytes, true);
      this.readBlock(this.blocks);
    });
  }

  private readBlock(blocks: FileBlockReader): void {
    blocks.next((error, block) => {
      if (error !== null) return this.finish({ kind: 'unreadable', reason: systemErrorText(error) });
      this.advance(() => (block.length === 0 ? this.endOfFile() : this.handleBlock(block)));
    });
  }

  /** Does a piece of work, then continues: after a delay, with the next block, or at the end. */
  private advance(work: () => FileOutcome | null): void {
    let outcome: FileOutcome | null = null;
    this.context.replay.within(() => {
      outcome = this.attempt(work);
    });
    if (outcome !== null) return this.finish(outcome);
    const { snapshot, commands, blocks } = this;
    const { replay } = this.context;
    if (replay.isSuspended) return replay.afterwards(() => this.advance(() => this.loadCommands()));
    const readBytes = commands?.completeBytes ?? snapshot?.reader.offset ?? 0;
    this.context.onProgress(this.awaitingOffset.nextStart ?? readBytes);
    const isPaused = this.delay.isDue || replay.isSliceOver || snapshot?.reader.paused === true;
    if (!isPaused && blocks !== null) return this.readBlock(blocks);
    const delayMs = Math.max(1, this.delay.take() + (snapshot?.takeDelayMs() ?? 0));
    this.timer = this.context.server.platform.timers.after(delayMs, () => {
      this.advance(() => (commands === null ? this.loadSnapshotBlock(null) : this.loadCommands()));
    });
  }

  private attempt(work: () => FileOutcome | null): FileOutcome | null {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      return { kind: 'bad snapshot', reason: error.message };
    }
  }

  private handleBlock(block: Buffer): FileOutcome | null {
    if (this.snapshot !== null && this.commands === null) return this.loadSnapshotBlock(block);
    if (this.commands === null) {
      const beginning = Buffer.concat([this.beginning, block]);
      if (beginning.length < SIGNATURE_BYTES) {
        this.beginning = beginning;
        return null;
      }
      return this.begin(beginning);
    }
    if (this.outcomeUnlessZeros !== null)
      return block.every((byte) => byte === 0) ? null : this.outcomeUnlessZeros;
    this.commands.feed(block);
    return this.loadCommands();
  }

  private begin(bytes: Buffer): FileOutcome | null {
    const { loading, server } = this.context;
    if (beginsWithSnapshot(bytes.toString('latin1', 0, SIGNATURE_BYTES))) {
      // Expired keys are loaded too, because the commands that follow may need them.
      this.snapshot = loading.newLoader(server.keyspace, false);
      return this.loadSnapshotBlock(bytes);
    }
    this.commands = new CommandReader();
    this.commands.feed(bytes);
    return this.loadCommands();
  }

  /** @param block null to continue after a delay */
  private loadSnapshotBlock(block: Buffer | null): FileOutcome | null {
    const { snapshot, context } = this;
    if (snapshot === null) return null;
    const { reader } = snapshot;
    if (block === null) reader.resume();
    else reader.push(block);
    if (!reader.isComplete) return null;
    context.loading.recordResult(snapshot);
    const { replication, streamDatabase } = snapshot.facts;
    context.position.begin(
      replication === null
        ? null
        : { replid: replication.id, offset: replication.offset, streamDatabase, term: replication.term },
    );
    const problem = context.onSnapshot(snapshot);
    if (problem !== null) return { kind: 'bad snapshot', reason: problem };
    this.commands = new CommandReader(reader.offset);
    this.commands.feed(reader.takeRest());
    return this.loadCommands();
  }

  private loadCommands(): FileOutcome | null {
    const { commands, delay, awaitingOffset } = this;
    const { replay, position } = this.context;
    if (commands === null) return null;
    while (!delay.isDue && !replay.isSliceOver && !replay.isSuspended && replay.failure === null) {
      const waiting = awaitingOffset.next();
      if (waiting !== null) {
        this.execute(waiting);
        continue;
      }
      if (this.outcomeUnlessZeros !== null) return null;
      const start = commands.completeBytes;
      switch (commands.next()) {
        case 'more':
          return null;
        case 'malformed': {
          const { offset, reason } = commands.malformation ?? { offset: start, reason: 'malformed' };
          const outcome: FileOutcome = { kind: 'malformed', offset, reason };
          if (!commands.isRestZero) return outcome;
          this.outcomeUnlessZeros = outcome;
          return null;
        }
        case 'annotation': {
          const checksum = commands.checksumAt(start);
          this.checksums.onAnnotation(commands.annotation, checksum, commands.completeBytes);
          if (position.onAnnotation(commands.annotation, checksum)) awaitingOffset.release();
          break;
        }
        case 'command': {
          const { request } = commands;
          if (!replay.isKnown(request))
            return { kind: 'unknown command', offset: start, name: request.text(0) };
          const mayWait = this.context.server.role === 'replica' && position.current !== null;
          position.leave();
          const waits = mayWait || awaitingOffset.count > 0;
          // A file is truncated only before the first waiting command, or before a transaction.
          const mayBeCut = (waits && awaitingOffset.count === 0) || request.isWord(0, 'multi');
          const checksum = mayBeCut ? commands.checksumAt(start) : EMPTY_CHECKSUM;
          if (waits) awaitingOffset.add({ request: request.keep(), start, checksum });
          else this.execute({ request, start, checksum });
        }
      }
    }
    const error = replay.isSuspended ? null : replay.failure;
    return error === null ? null : { kind: 'failed command', offset: this.unitStart, error };
  }

  private execute({ request, start, checksum }: LoggedCommand): void {
    const { replay, position } = this.context;
    if (!replay.isInTransaction) {
      this.unitStart = start;
      this.unitChecksum = checksum;
    }
    replay.execute(request);
    if (!replay.isInTransaction) position.recordExecuted();
    this.delay.add();
  }

  private endOfFile(): FileOutcome | null {
    const { snapshot, beginning, context } = this;
    if (this.commands === null) {
      if (snapshot !== null) snapshot.reader.end();
      this.commands = new CommandReader();
      this.commands.feed(beginning);
      const outcome = this.loadCommands();
      if (outcome !== null) return outcome;
    }
    const { mismatch } = this.checksums;
    if (mismatch !== null && context.server.config.values['aof-checksum'])
      return { kind: 'corrupt', reason: mismatch };
    const { unfinishedString, completeBytes: offset } = this.commands;
    const reason = describeWrongLength(unfinishedString);
    if (reason !== null) return { kind: 'malformed', offset, reason };
    const { awaitingOffset } = this;
    if (awaitingOffset.count > 0) {
      if (this.commands.isInsideItem || awaitingOffset.endsInTransaction) return this.dropUnmarked();
      // Another program has written these commands. After them the file is read to its end again.
      awaitingOffset.release();
      return this.loadCommands();
    }
    if (context.replay.isInTransaction) {
      context.replay.discardTransaction();
      return {
        kind: 'torn',
        completeBytes: this.unitStart,
        inTransaction: true,
        checksum: this.unitChecksum,
      };
    }
    const { completeBytes, completeChecksum: checksum } = this.commands;
    return this.commands.isInsideItem
      ? { kind: 'torn', completeBytes, inTransaction: false, checksum }
      : { kind: 'loaded', checksum };
  }

  private dropUnmarked(): FileOutcome {
    const { awaitingOffset, context } = this;
    const { count, start: completeBytes, endsInTransaction: inTransaction, checksum } = awaitingOffset;
    context.server.log.notice(
      `The last write to the AOF is incomplete. Its first ${count} commands are skipped, because the master resends them.`,
    );
    awaitingOffset.clear();
    context.position.stayAtMark();
    return { kind: 'torn', completeBytes, inTransaction, checksum };
  }

  private finish(outcome: FileOutcome): void {
    this.timer?.cancel();
    this.blocks?.close();
    this.blocks = null;
    this.done(outcome);
  }
}
