/**
 * The Disk of an embedded process on the machine's real disk. Paths are relative to the directory of the process,
 * callbacks wait while it is stopped, and its files are closed when it ends. Bytes that it has written stay, as after a
 * real crash.
 */
import type {
  Disk,
  FileHandle,
  FileIdentity,
  FileLock,
  FileStatus,
  FileTimes,
  NewContent,
  OpenMode,
} from '../platform.js';

export interface FileDiskOwner {
  readonly isAlive: boolean;
  run(code: () => void): void;
  /** Returns the absolute form of a path, relative to the directory of the process. */
  resolvePath(path: string): string;
}

type Failure = NodeJS.ErrnoException | null;
type Done = (error: Failure) => void;

export class FileDisk implements Disk {
  private readonly openFiles = new Set<FileHandle>();
  private readonly locks: FileLock[] = [];

  constructor(
    private readonly owner: FileDiskOwner,
    private readonly machine: Disk,
  ) {}

  open(path: string, mode: OpenMode, callback: (error: Failure, file: FileHandle | null) => void): void {
    this.machine.open(this.absolutePath(path), mode, (error, file) => {
      if (file !== null) this.openFiles.add(file);
      if (!this.owner.isAlive) this.closeAll();
      else this.owner.run(() => callback(error, file === null ? null : this.wrapFile(file)));
    });
  }

  readFile(path: string, callback: (error: Failure, bytes: Buffer) => void): void {
    this.machine.readFile(this.absolutePath(path), (error, bytes) =>
      this.owner.run(() => callback(error, bytes)),
    );
  }

  rename(from: string, to: string, callback: Done): void {
    this.machine.rename(this.absolutePath(from), this.absolutePath(to), this.inOwnerProcess(callback));
  }

  unlink(path: string, callback: Done): void {
    this.machine.unlink(this.absolutePath(path), this.inOwnerProcess(callback));
  }

  removeTree(path: string, callback: Done): void {
    this.machine.removeTree(this.absolutePath(path), this.inOwnerProcess(callback));
  }

  syncDirectory(path: string, callback: Done): void {
    this.machine.syncDirectory(this.absolutePath(path), this.inOwnerProcess(callback));
  }

  replaceFile(path: string, content: NewContent, mode: number, callback: Done): void {
    this.machine.replaceFile(this.absolutePath(path), content, mode, this.inOwnerProcess(callback));
  }

  openSync(path: string, mode: OpenMode, permissions?: number): FileHandle {
    const file = this.machine.openSync(this.absolutePath(path), mode, permissions);
    this.openFiles.add(file);
    return this.wrapFile(file);
  }

  readFileSync(path: string): Buffer {
    return this.machine.readFileSync(this.absolutePath(path));
  }

  readPartSync(path: string, offset: number, maxBytes: number): Buffer {
    return this.machine.readPartSync(this.absolutePath(path), offset, maxBytes);
  }

  replaceFileSync(path: string, content: NewContent, mode: number): void {
    this.machine.replaceFileSync(this.absolutePath(path), content, mode);
  }

  publishFileSync(temporaryPath: string, path: string): void {
    this.machine.publishFileSync(this.absolutePath(temporaryPath), this.absolutePath(path));
  }

  writeFileSync(path: string, bytes: Buffer): void {
    this.machine.writeFileSync(this.absolutePath(path), bytes);
  }

  appendFileSync(path: string, bytes: Buffer): void {
    this.machine.appendFileSync(this.absolutePath(path), bytes);
  }

  unlinkSync(path: string): void {
    this.machine.unlinkSync(this.absolutePath(path));
  }

  renameSync(from: string, to: string): void {
    this.machine.renameSync(this.absolutePath(from), this.absolutePath(to));
  }

  makeDirectorySync(path: string): void {
    this.machine.makeDirectorySync(this.absolutePath(path));
  }

  listDirectorySync(path: string): string[] {
    return this.machine.listDirectorySync(this.absolutePath(path));
  }

  removeTreeSync(path: string): void {
    this.machine.removeTreeSync(this.absolutePath(path));
  }

  statusSync(path: string): FileStatus | null {
    return this.machine.statusSync(this.absolutePath(path));
  }

  versionSync(path: string): string | null {
    return this.machine.versionSync(this.absolutePath(path));
  }

  identitySync(path: string): FileIdentity | null {
    return this.machine.identitySync(this.absolutePath(path));
  }

  timesSync(path: string): FileTimes | null {
    return this.machine.timesSync?.(this.absolutePath(path)) ?? null;
  }

  lockSync(path: string): FileLock | 'taken' | 'unsupported' {
    const outcome = this.machine.lockSync?.(this.absolutePath(path)) ?? 'unsupported';
    if (typeof outcome !== 'string') this.locks.push(outcome);
    return outcome;
  }

  isWritableSync(path: string): boolean {
    return this.machine.isWritableSync(this.absolutePath(path));
  }

  absolutePath(path: string): string {
    return this.owner.resolvePath(path);
  }

  /** Closes all files, because the process has ended. */
  closeAll(): void {
    for (const lock of this.locks.splice(0)) lock.release();
    for (const file of this.openFiles) file.close(() => undefined);
    this.openFiles.clear();
  }

  private inOwnerProcess(callback: Done): Done {
    return (error) => this.owner.run(() => callback(error));
  }

  private wrapFile(file: FileHandle): FileHandle {
    return {
      write: (bytes, callback) => file.write(bytes, this.inOwnerProcess(callback)),
      writeSync: (bytes, length) => file.writeSync(bytes, length),
      read: (maxBytes, callback) =>
        file.read(maxBytes, (error, bytes) => this.owner.run(() => callback(error, bytes))),
      seek: (position) => file.seek(position),
      sync: (callback) => file.sync(this.inOwnerProcess(callback)),
      truncate: (sizeBytes, callback) => file.truncate(sizeBytes, this.inOwnerProcess(callback)),
      close: (callback) => {
        this.openFiles.delete(file);
        file.close(this.inOwnerProcess(callback));
      },
    };
  }
}
