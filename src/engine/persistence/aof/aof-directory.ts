/**
 * The directory of an AOF: the paths of its files, and the manifest. A new manifest replaces the old one in these steps: temporary file,
 * fsync, rename, fsync of the directory. Until the rename the old manifest is valid.
 *
 * Changes of the manifest are made one after the other, each from the result of the one before. So a change that is still in progress for
 * an aborted rewrite cannot undo a later one.
 */
import type { ServerConfig } from '../../../base/config/server-config.js';
import type { Disk, FileHandle } from '../../../base/platform/platform.js';
import { isSystemError } from '../../../base/platform/system-errors.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import type { FileLocks } from '../file-locks.js';
import type { RescuedFiles } from '../rescued-files/rescued-files.js';
import type { TemporaryFile, TemporaryFiles } from '../temporary-files.js';
import { deleteSegments } from './journal/files.js';
import {
  EMPTY_MANIFEST,
  filesToLoad,
  formatManifest,
  isEmptyManifest,
  ManifestError,
  mentionsJournal,
  parseManifest,
  withoutHistory,
  withoutJournal,
  type AofFile,
  type Manifest,
} from './manifest.js';
import { FailedFsyncs } from './recovery/failed-fsyncs.js';
import { WatermarkFile } from './fsync-watermark.js';

type Done = (error: Error | null) => void;

/** Makes the next manifest from the current one. Null leaves it as it is. @throws the system's error */
export type ManifestChange = (manifest: Manifest) => Manifest | null;

export interface AofDirectoryOwner {
  /** The replaced increments that must stay. */
  chooseKept(): readonly AofFile[];
  /** Called before a rewrite replaces files that this process has not loaded. */
  beforeReplacingEarlier(): void;
}

export class AofDirectory {
  readonly watermark: WatermarkFile;
  readonly failedSyncs: FailedFsyncs;
  private current: Manifest = EMPTY_MANIFEST;
  /** Whether the files are those of this process's dataset, or may be replaced. */
  mayReplaceFiles = false;
  private isLoaded = false;
  private journalRemovals = 0;
  /** The first change is in progress, and the others wait. */
  private readonly changes: {
    readonly change: ManifestChange;
    readonly done: Done;
    readonly onRenamed?: () => void;
  }[] = [];

  constructor(
    private readonly config: ServerConfig,
    private readonly disk: Disk,
    readonly temporaries: TemporaryFiles,
    private readonly locks: FileLocks,
    readonly rescuedFiles: RescuedFiles,
    private readonly owner: AofDirectoryOwner,
  ) {
    this.watermark = new WatermarkFile(disk, () => this.manifestPath);
    this.failedSyncs = new FailedFsyncs(disk, () => this.manifestPath);
  }

  get manifest(): Manifest {
    return this.current;
  }

  /** `appendfilename` */
  get baseName(): string {
    return this.config.values.appendfilename;
  }

  get path(): string {
    return this.inDataDirectory(this.config.values.appenddirname);
  }

  pathOf(name: string): string {
    return `${this.path}/${textFromBytes(name)}`;
  }

  inDataDirectory(name: string): string {
    return textFromBytes(`${this.config.values.dir}/${name}`);
  }

  get manifestPath(): string {
    return this.pathOf(`${this.baseName}.manifest`);
  }

  /** Null if the file does not exist. */
  sizeOf(name: string): number | null {
    return this.disk.statusSync(this.pathOf(name))?.sizeBytes ?? null;
  }

  /** Counts only the files that would be loaded. */
  sizeBytes(manifest: Manifest): number {
    return filesToLoad(manifest).reduce((sum, { name }) => sum + (this.sizeOf(name) ?? 0), 0);
  }

  make(): void {
    this.locks.acquire('appenddirname');
    this.disk.makeDirectorySync(this.path);
  }

  /**
   * Creates a file of the AOF that the manifest does not name yet. A file that a failed rewrite has left under this name is removed first,
   * because its writer may not have closed it yet.
   * @throws the system's error
   */
  create(name: string): FileHandle {
    const path = this.pathOf(name);
    if (this.sizeOf(name) !== null) this.disk.unlinkSync(path);
    return this.disk.openSync(path, 'create', this.temporaries.modeOf('increment'));
  }

  /**
   * Reads the manifest. Without one the AOF is empty.
   * @throws ManifestError, or the system's error
   */
  load(): void {
    const { disk, manifestPath } = this;
    const exists = disk.statusSync(manifestPath) !== null;
    this.current = exists ? parseManifest(disk.readFileSync(manifestPath).latin1Slice()) : EMPTY_MANIFEST;
    this.isLoaded = true;
  }

  /**
   * Reads the manifest of an earlier AOF, if the server has started without one. A rewrite must not take the names of its files, because a
   * crash could then leave a mixture of both AOFs.
   * @throws the system's error
   */
  loadEarlier(): void {
    if (!this.mayReplaceFiles) {
      this.owner.beforeReplacingEarlier();
      this.mayReplaceFiles = true;
      this.isLoaded = false;
    }
    try {
      if (!this.isLoaded) this.load();
    } catch (error) {
      // No start can load the files of a corrupt manifest, so they may be replaced.
      if (!(error instanceof ManifestError)) throw error;
      this.isLoaded = true;
    }
  }

  /**
   * Changes the manifest when the earlier changes have ended.
   * @param done called when the new manifest is durable. After an error {@link manifest} says which one the directory has.
   * @param onRenamed called when the new manifest is in place, before it is durable
   */
  update(change: ManifestChange, done: Done, onRenamed?: () => void): void {
    this.changes.push({ change, done, onRenamed });
    if (this.changes.length === 1) this.beginChange();
  }

  private beginChange(): void {
    const { change, done } = this.changes[0];
    const end: Done = (error) => {
      this.changes.shift();
      if (this.changes.length > 0) this.beginChange();
      done(error);
    };
    let manifest: Manifest | null;
    let file: TemporaryFile | null = null;
    try {
      manifest = change(this.current);
      if (manifest !== null) file = this.write(manifest);
    } catch (error) {
      return end(error as Error);
    }
    if (manifest === null || file === null) end(null);
    else this.publish(file, manifest, end);
  }

  private write(manifest: Manifest): TemporaryFile {
    const file = this.temporaries.create('manifest');
    try {
      file.handle.writeSync(Buffer.from(formatManifest(manifest), 'latin1'));
    } catch (error) {
      file.discard();
      throw error;
    }
    return file;
  }

  private publish(file: TemporaryFile, manifest: Manifest, done: Done): void {
    const rename: Done = (syncError) => {
      let problem: Error | null = syncError;
      try {
        if (problem === null) file.replace(this.manifestPath);
      } catch (error) {
        problem = error as Error;
      }
      file.discard();
      if (problem !== null) return done(problem);
      this.current = manifest;
      this.changes[0].onRenamed?.();
      this.disk.syncDirectory(this.path, done);
    };
    // A new increment's name is synced first, because a power failure may keep the rename and lose an earlier change of the directory.
    const namesNewFile = manifest.increments.some(({ name }) =>
      this.current.increments.every((known) => known.name !== name),
    );
    file.handle.sync((error) =>
      error === null && namesNewFile ? this.disk.syncDirectory(this.path, rename) : rename(error),
    );
  }

  /** Removes the journal and the markers of failed fsyncs. The files that the manifest names must be complete and durable without them. */
  removeCrashFiles(done: Done): void {
    try {
      for (const { markerPath } of this.failedSyncs.list()) this.disk.unlinkSync(markerPath);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return done(error);
    }
    this.removeJournal(done);
  }

  /** A new journal must wait while this is true, because its files would be deleted too. */
  get isRemovingJournal(): boolean {
    return this.journalRemovals > 0;
  }

  /** Deletes the journal durably. The manifest changes first, so that a crash in between does not look like a lost journal. */
  removeJournal(done: Done): void {
    const end: Done = (error) => {
      this.journalRemovals--;
      done(error);
    };
    this.journalRemovals++;
    this.unlistJournal((error) =>
      error === null ? deleteSegments(this.disk, this.manifestPath, end) : end(error),
    );
  }

  /** Removes the journal from the manifest, and leaves its files. */
  unlistJournal(done: Done): void {
    this.update((manifest) => (mentionsJournal(manifest) ? withoutJournal(manifest) : null), done);
  }

  /** Durably truncates a file that is not open. */
  truncate(path: string, sizeBytes: number, done: Done): void {
    const cut: Done = (error) => (error === null ? this.truncateFile(path, sizeBytes, done) : done(error));
    this.removeJournal((error) => (error === null ? this.watermark.remove(cut) : done(error)));
  }

  private truncateFile(path: string, sizeBytes: number, done: Done): void {
    const increment = this.current.increments.find(({ name }) => this.pathOf(name) === path);
    this.disk.open(path, 'append', (openError, handle) => {
      if (handle === null) return done(openError);
      let problem: Error | null = null;
      handle.truncate(sizeBytes, (error) => (problem = error));
      const close: Done = (error) => handle.close(() => done(problem ?? error));
      if (increment === undefined) handle.sync(close);
      else this.failedSyncs.sync(handle, increment.sequence, close);
    });
  }

  /**
   * Makes files durable that an earlier process wrote. That process may have been killed before its fsync, and the
   * commands that are logged from now on are useless without these files.
   */
  syncFiles(files: readonly AofFile[], done: Done): void {
    let remaining = files.length;
    let problem: Error | null = null;
    const finished = (error: Error | null): void => {
      problem ??= error;
      if (--remaining === 0) done(problem);
    };
    if (remaining === 0) return done(null);
    for (const { name, sequence } of files) {
      this.disk.open(this.pathOf(name), 'append', (openError, file) => {
        if (file === null) return finished(openError);
        this.failedSyncs.sync(file, sequence, (error) => file.close(() => finished(error)));
      });
    }
  }

  /**
   * Deletes the files that rewrites have replaced and removes them from the manifest. A failure does no harm, because
   * the next rewrite or start tries again.
   */
  deleteHistory(done: () => void): void {
    const kept = this.owner.chooseKept();
    const history = this.current.history.filter((file) => !kept.includes(file));
    if (history.length === 0 || this.config.values['aof-disable-auto-gc']) return done();
    // The manifest that lists these files as history may not be durable yet, if its last step has failed.
    this.disk.syncDirectory(this.path, (error) => {
      if (error !== null) return done();
      let remaining = history.length;
      for (const { name } of history) {
        this.disk.unlink(this.pathOf(name), () => {
          if (--remaining === 0) this.update((manifest) => withoutHistory(manifest, history), done);
        });
      }
    });
  }

  /**
   * Moves the single AOF file of a Redis before 7.0 into the directory. After a crash it can be repeated.
   * @returns false when there is no such file
   * @throws the system's error
   */
  upgrade(): boolean {
    const { manifest } = this;
    const oldPath = this.inDataDirectory(this.baseName);
    if (this.disk.statusSync(oldPath)?.isFile !== true) return false;
    const isHalfDone =
      manifest.increments.length === 0 &&
      manifest.base?.name === this.baseName &&
      this.sizeOf(this.baseName) === null;
    const isUnused = this.disk.statusSync(this.path) === null || isEmptyManifest(manifest);
    if (!isHalfDone && !isUnused) return false;
    const upgraded: Manifest = {
      ...EMPTY_MANIFEST,
      base: { name: this.baseName, sequence: 1 },
      baseSequence: 1,
    };
    this.make();
    const file = this.write(upgraded);
    try {
      file.publishSync(this.manifestPath);
    } finally {
      file.discard();
    }
    this.current = upgraded;
    this.disk.renameSync(oldPath, this.pathOf(this.baseName));
    return true;
  }
}
