/**
 * Owns the files in which a server keeps data that it would otherwise destroy: it names, admits, lists and deletes them.
 *
 * No file is written that would take the space of the server's own snapshots. Routine files (kinds.ts) are deleted at their limit, and when
 * the server or a newer file needs their space. Servers that share a directory share its files and their limits.
 */
import { isDiskFull, isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { formatBytes } from '../../../base/text/format.js';
import type { Server } from '../../server/server.js';
import { followFreeSpace } from '../free-space.js';
import { BacklogTailExport, type TailSource } from './backlog-tail-export.js';
import { DatasetWriter } from './dataset-writer.js';
import { endOfFile, writeExcerpt, type Excerpt } from './excerpt-writer.js';
import {
  listRescuedFiles,
  sizeOf,
  SNAPSHOT_STEMS,
  TAIL_STEMS,
  unusedSuffix,
  type RescuedFile,
  type SaveReason,
} from './kinds.js';
import { problemOf, type Written } from './save-problem.js';
import type { Snapshots } from '../snapshots.js';
import type { TemporaryFiles } from '../temporary-files.js';

/** Gets the reason why the data are in no file, or null. */
type Done = (problem: string | null, isDiskFull?: boolean) => void;
type TailReason = keyof typeof TAIL_STEMS;

/** The path of an excerpt is its stem, its number, and `-OFFSET.aof` if it has an offset. Without a number it gets the next one. */
interface ExcerptName {
  readonly stem: string;
  readonly number?: number;
  readonly offset?: number;
}

export class RescuedFiles {
  private readonly dataset: DatasetWriter;
  private tail: BacklogTailExport | null = null;
  /** At the last reading of the free space, or when the last file was added. */
  private aofPosition = Infinity;

  constructor(
    private readonly server: Server,
    snapshots: Snapshots,
    private readonly temporaries: TemporaryFiles,
    private readonly saving: () => { readonly path: string; readonly isBusy: boolean },
  ) {
    this.dataset = new DatasetWriter(server, snapshots, temporaries, () => saving().isBusy);
    server.closeListeners.push(() => this.tail?.close());
    server.config.follow(['dir'], () => void this.list());
    followFreeSpace(
      server,
      () => this.pathOf(''),
      () => server.persistenceStatus.rescuedFiles.length > 0,
      (bytes) => this.keepRoom(bytes),
    );
  }

  /** Saves the whole dataset. `done` is called in a later turn. */
  saveSnapshot(reason: SaveReason, done: Done): void {
    const { server, dataset } = this;
    const stem = this.pathOf(SNAPSHOT_STEMS[reason]);
    const end = this.concluding(
      "This server's keys are about to be replaced, and the master may lack some of their writes.",
      done,
    );
    // A dataset that is saved again keeps its file, unless that is a routine one of another kind.
    const fileOf = (identity: string): string | undefined =>
      this.list().find(
        (file) => file.path.endsWith(`-${identity}.rdb`) && (file.stem === stem || !file.kind.limit),
      )?.path;
    const pathOf = (identity: string): string =>
      fileOf(identity) ?? `${stem}${this.nextNumber(stem)}-${identity}.rdb`;
    dataset.whenIdle(() => {
      const path = dataset.identity === null ? undefined : fileOf(dataset.identity);
      if (path === undefined)
        return this.admitBeforeSync(reason, null, end, () => dataset.write(pathOf, end));
      // An earlier process may have ended before it synced the name.
      server.platform.disk.syncDirectory(this.pathOf(''), (error) => end(problemOf(error), path));
    });
  }

  /** As {@link saveSnapshot}, for the end of the replication stream. @param offset the last offset before the writes to save */
  saveTail(reason: TailReason, source: TailSource, offset: number, done: Done): void {
    const tail = (this.tail = new BacklogTailExport(this.server, source));
    const end = this.concluding("The master lacks this server's last writes.", (...outcome) => {
      tail.close();
      this.tail = null;
      done(...outcome);
    });
    const name = { stem: this.pathOf(TAIL_STEMS[reason]), offset };
    this.server.platform.timers.endOfTurn(() =>
      this.admitBeforeSync(reason, tail.sizeBytes, end, () => this.write(tail, name, end)),
    );
  }

  /** Saves the writes that a rewind cuts off the AOF. Lost ones need no reserve, because the cut frees their space. */
  saveRewoundWrites(
    reason: TailReason,
    tail: Excerpt,
    term: number,
    offset: number,
    cause: string,
    done: Done,
  ): void {
    const name = { stem: this.pathOf(TAIL_STEMS[reason]), number: term, offset };
    const end = this.concluding(cause, done);
    const reserveBytes = reason === 'lost' ? 0 : this.lastSnapshotBytes;
    this.admit(tail.sizeBytes + reserveBytes, end, () => this.write(tail, name, end));
  }

  /** Saves the bytes that a start cuts off a file of the AOF. */
  saveTruncatedEnd(path: string, offset: number, cause: string, done: Done): void {
    const end = this.concluding(cause, done);
    const bytes = endOfFile(this.server.platform.disk, path, offset);
    this.admit(bytes.sizeBytes, end, () =>
      this.write(bytes, { stem: `${path}.truncated-`, number: offset }, end),
    );
  }

  /**
   * Sets aside a snapshot or an AOF that the server has not loaded, and returns its new path.
   * @param move moves the data to that path
   * @throws the system's error
   */
  setAside(path: string, move: (newPath: string) => void): string {
    const stem = `${path}.unloaded-`;
    const newPath = `${stem}${this.nextNumber(stem)}`;
    move(newPath);
    this.applyLimit(newPath);
    return newPath;
  }

  /** Deletes all routine files if one of the server's own files has found the disk full. Returns whether there were any. */
  releaseAfter(error: unknown): boolean {
    return isDiskFull(error) && this.release(Infinity);
  }

  /** Reads the directories, and updates INFO. */
  list(): RescuedFile[] {
    const { config, platform, persistenceStatus } = this.server;
    const aofDirectory = this.pathOf(`${config.values.appenddirname}/`);
    const files = this.attempt('list', () => listRescuedFiles(platform.disk, this.pathOf(''), aofDirectory));
    return (persistenceStatus.rescuedFiles = files ?? []);
  }

  /**
   * Admits a file that precedes a full resynchronization. The master's snapshot is assumed to be as large as this server's.
   * @param tailBytes the size of the file; null for a snapshot
   */
  private admitBeforeSync(
    reason: SaveReason,
    tailBytes: number | null,
    refuse: Written,
    write: () => void,
  ): void {
    const { server, dataset } = this;
    const neededBytes = (snapshotBytes: number): number => {
      // A save after the resynchronization also needs room, beside own files that may have grown.
      const ownBytes = reason === 'lost' ? [] : this.ownFileBytes;
      const growthBytes = ownBytes.reduce((sum, bytes) => sum + Math.max(0, snapshotBytes - bytes), 0);
      return (tailBytes ?? snapshotBytes) + snapshotBytes + growthBytes;
    };
    // A snapshot is seldom larger than the data in memory but often much smaller, so nothing is refused or deleted without measuring it.
    this.readFreeBytes((freeBytes) => {
      if (freeBytes >= neededBytes(server.keyspace.memoryBytes)) write();
      else dataset.measure((snapshotBytes) => this.admit(neededBytes(snapshotBytes), refuse, write));
    });
  }

  private admit(neededBytes: number, refuse: Written, write: () => void): void {
    this.readFreeBytes((freeBytes) => {
      const routineBytes = this.list().reduce(
        (sum, { kind, sizeBytes }) => sum + (kind.limit ? sizeBytes : 0),
        0,
      );
      if (freeBytes + routineBytes < neededBytes)
        return refuse({
          text: `the disk has ${formatBytes(freeBytes)} free, and the file and the server's own snapshots need ${formatBytes(neededBytes)}`,
          isDiskFull: true,
        });
      this.release(neededBytes - freeBytes);
      write();
    });
  }

  private write(excerpt: Excerpt, { stem, number, offset }: ExcerptName, done: Written): void {
    const { disk } = this.server.platform;
    const extension = offset === undefined ? '' : '.aof';
    const baseOf = (each: number): string =>
      `${stem}${number ?? each}${offset === undefined ? '' : `-${offset}`}`;
    const namesakes = this.list().filter(
      (file) =>
        `${file.path}-`.startsWith(`${baseOf(file.number)}-`) ||
        file.path === baseOf(file.number) + extension,
    );
    const newPath = (): string => {
      const base = baseOf(this.nextNumber(stem));
      return base + unusedSuffix(disk, (suffix) => [base + suffix + extension]) + extension;
    };
    writeExcerpt(disk, this.temporaries, excerpt, namesakes, newPath, done);
  }

  /** The caller logs a failure, because it knows what follows. @param cause a sentence on the data that are discarded */
  private concluding(cause: string, done: Done): Written {
    return (problem, path) => {
      if (problem !== null)
        return done(`The data cannot be saved in ${this.pathOf('')}: ${problem.text}`, problem.isDiskFull);
      if (path !== undefined) {
        this.server.log.warning(`${cause} They are kept in ${path}.`);
        this.applyLimit(path);
      }
      done(null);
    };
  }

  /** The new file counts as the newest whatever its number is, and stays whatever its size is. */
  private applyLimit(newPath: string): void {
    this.aofPosition = this.server.aofPosition;
    const files = this.list();
    const added = files.find(({ path }) => path === newPath);
    if (added?.kind.limit === undefined) return;
    const { count, bytes = Infinity } = added.kind.limit;
    let totalBytes = added.sizeBytes;
    for (const [index, file] of files
      .filter((each) => each.stem === added.stem && each !== added)
      .entries()) {
      totalBytes += file.sizeBytes;
      if (index + 1 >= count) this.delete(file, `the limit for such files is ${count}`);
      else if (totalBytes > bytes) this.delete(file, `the limit for such files is ${formatBytes(bytes)}`);
    }
  }

  /** A full disk can end a server that appends to its AOF, so there must also be room for the writes until the next reading. */
  private keepRoom(freeBytes: number | null): void {
    const { server, temporaries } = this;
    const neededBytes = this.lastSnapshotBytes + Math.max(0, server.aofPosition - this.aofPosition);
    this.aofPosition = server.aofPosition;
    // A temporary file occupies the space that is kept for it.
    this.release(freeBytes === null || temporaries.exist ? 0 : neededBytes - freeBytes);
  }

  /** Deletes routine files, the least valuable first, until they have freed this much. Returns whether it has deleted any. */
  private release(missingBytes: number): boolean {
    let [freedBytes, hasDeleted] = [0, false];
    for (const file of this.list().toReversed()) {
      if (freedBytes >= missingBytes || !file.kind.limit || !this.delete(file, 'the disk is short of space'))
        continue;
      freedBytes += file.sizeBytes;
      hasDeleted = true;
    }
    return hasDeleted;
  }

  private delete(file: RescuedFile, reason: string): boolean {
    const { platform, log, persistenceStatus: status } = this.server;
    log.warning(`Deleting ${file.path} (${formatBytes(file.sizeBytes)}), because ${reason}.`);
    if (this.attempt('delete', () => platform.disk.removeTreeSync(file.path)) === null) return false;
    status.rescuedFiles = status.rescuedFiles.filter(({ path }) => path !== file.path);
    return true;
  }

  private nextNumber(stem: string): number {
    return (this.list().find((file) => file.stem === stem)?.number ?? 0) + 1;
  }

  /** The sizes of the snapshot file and of the AOF, if the server keeps them. */
  private get ownFileBytes(): number[] {
    const { config, platform, persistenceStatus } = this.server;
    const { save, appendonly } = config.values;
    const savedBytes = (): number =>
      this.attempt('list', () => sizeOf(platform.disk, this.saving().path)) ?? 0;
    return [
      ...(save.length > 0 ? [savedBytes()] : []),
      ...(appendonly ? [persistenceStatus.aofBaseSizeBytes] : []),
    ];
  }

  /** An estimate that costs a running server nothing. If it is too low, {@link releaseAfter} follows. */
  private get lastSnapshotBytes(): number {
    const fileBytes = this.ownFileBytes.reduce((a, b) => Math.max(a, b), 0);
    return this.dataset.measuredBytes ?? Math.min(this.server.keyspace.memoryBytes, fileBytes);
  }

  /** A disk that reports no free space counts as large enough. */
  private readFreeBytes(done: (freeBytes: number) => void): void {
    const { disk } = this.server.platform;
    if (disk.freeBytes === undefined) done(Infinity);
    else disk.freeBytes(this.pathOf(''), (bytes) => done(bytes ?? Infinity));
  }

  private attempt<Result>(verb: string, work: () => Result): Result | null {
    try {
      return work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.server.log.warning(`Cannot ${verb} files in ${this.pathOf('')}: ${systemErrorText(error)}`);
      return null;
    }
  }

  private pathOf(name: string): string {
    return textFromBytes(`${this.server.config.values.dir}/${name}`);
  }
}
